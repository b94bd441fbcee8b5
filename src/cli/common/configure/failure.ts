import { messageOf } from '../../../shared/base/errors.ts';
import { AccessFileError } from '../access/options/load-options.ts';
import { SetupError } from '../access/options/options.ts';
import { InputError } from '../manifests/input-error.ts';
import { linesOf } from './change.ts';
import { printable, Stop } from './refusal.ts';

/** Prints why a command has failed, and returns its exit code. */
export function reportFailure(error: unknown, complain: (text: string) => void): number {
  // Editors and CI systems find FILE:LINE only at the start of a line.
  const isComplete = error instanceof AccessFileError || error instanceof Stop;
  complain(printable(linesOf(`${isComplete ? '' : 'kubernetes-vault: '}${messageOf(error)}`)));
  return error instanceof SetupError || error instanceof InputError ? 2 : 1;
}

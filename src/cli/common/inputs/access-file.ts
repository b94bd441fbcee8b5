/** Takes the layout and the pods' permissions from the file that `--access-file` specifies. */
import type { ReadFile } from '../../../shared/base/user-text.ts';
import { loadOptions } from '../access/options/load-options.ts';
import { SetupError } from '../access/options/options.ts';
import { accessIn } from '../access/plan.ts';
import { InputError } from '../manifests/input-error.ts';
import { Permissions } from '../model/permissions.ts';
import type { Input } from './inputs.ts';

/** @throws InputError */
export function withAccessFile<Command extends Input>(
  command: Command,
  readFile: ReadFile,
): Command {
  try {
    const options = loadOptions({ filename: command.accessFile }, readFile);
    return {
      ...command,
      folder: accessIn(options).folder,
      controllerNamespace: command.controllerNamespace ?? options.namespace,
      permissions: Permissions.ofAccessFile(options),
    };
  } catch (error) {
    throw error instanceof SetupError ? new InputError(error.message, { cause: error }) : error;
  }
}

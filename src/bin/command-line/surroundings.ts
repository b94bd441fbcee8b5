/** What a command gets from the process and from this machine. */
import { closeSync, openSync, readSync } from 'node:fs';
import { systemClock } from '../../shared/base/clock.ts';
import { decodeText, type Environment } from '../../shared/base/user-text.ts';
import { complain, print } from './output.ts';

export function surroundings(variables: Environment) {
  return {
    variables,
    print,
    complain,
    clock: systemClock,
    readFile: readSmallFile,
    isTerminal: Boolean(process.stdout.isTTY),
    showsProgress: Boolean(process.stderr.isTTY) && variables['TERM'] !== 'dumb',
  };
}

const MAX_FILE_BYTES = 1024 * 1024;

/** Stops at the limit, because a pipe has no size that could be checked first. */
function readSmallFile(path: string): string {
  using open = new DisposableStack();
  const file = open.adopt(openSync(path, 'r'), closeSync);
  const bytes = Buffer.alloc(MAX_FILE_BYTES + 1);
  for (let length = 0; length <= MAX_FILE_BYTES;) {
    const more = readSync(file, bytes, { offset: length });
    if (more === 0) return decodeText(bytes.subarray(0, length));
    length += more;
  }
  throw new RangeError('is larger than 1 MiB');
}

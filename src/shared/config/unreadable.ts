import { codeOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  EACCES: 'is not readable by this process',
  EPERM: 'is not readable by this process',
  EISDIR: 'is a directory',
  ENOTDIR: 'does not exist: a part of its path is a file',
  ERR_INVALID_ARG_VALUE: 'has an invalid name',
};

/** Continues "the file …". */
export function whyUnreadable(error: unknown): string {
  const code = codeOf(error);
  return REASONS[code] ?? `cannot be read (${sanitize(code)})`;
}

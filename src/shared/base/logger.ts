import type { Clock } from './clock.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** Extra fields of a log line. A `Secret` prints as `[secret]`, and an `Error` belongs under `error`. */
export type LogFields = Readonly<Record<string, unknown>>;

export type Logger = Readonly<Record<LogLevel, (fields: LogFields, message: string) => void>>;

/**
 * Logs JSON lines: `level`, `time` in RFC 3339 (UTC), the fields, `msg`. Text from outside must be
 * sanitised before it gets here.
 */
export function createLog(level: LogLevel, clock: Clock, write: (line: string) => void): Logger {
  const lowest = LOG_LEVELS.indexOf(level);
  const at = (own: LogLevel) =>
    LOG_LEVELS.indexOf(own) < lowest
      ? () => {}
      : (fields: LogFields, msg: string) => {
          const time = new Date(clock.wallClock()).toISOString();
          const error = describeError(fields['error']);
          write(`${JSON.stringify({ level: own, time, ...fields, error, msg })}\n`);
        };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/** Causes may be circular. */
const MAX_CHAIN_LENGTH = 8;

/**
 * Reduces an error to its type, message, code and causes. Libraries attach other properties,
 * sometimes whole requests. Other values are returned unchanged.
 */
function describeError(error: unknown, depth = 1): unknown {
  if (!(error instanceof Error)) return error;
  const { code } = error as NodeJS.ErrnoException;
  return {
    type: error.name,
    message: error.message,
    code: typeof code === 'string' ? code : undefined,
    // Only for unexpected errors, which are bugs.
    stack: isFault(error) ? error.stack : undefined,
    cause: depth < MAX_CHAIN_LENGTH ? describeError(error.cause, depth + 1) : undefined,
  };
}

const BUILT_IN = new Set(['Error', 'TypeError', 'RangeError', 'ReferenceError', 'SyntaxError']);

/** Expected errors have a class of ours or a code (as in Node). Their stack does not help. */
function isFault(error: Error): boolean {
  return BUILT_IN.has(error.name) && !('code' in error);
}

import pino from 'pino';
import type { Clock } from '../base/clock.ts';
import type { Logger, LogLevel } from '../base/logger.ts';

/**
 * Logs JSON lines: `level` as a word, `time` in RFC 3339 (UTC), the fields, `msg`. Writes are
 * synchronous, so that no line is lost when the process exits.
 */
export function createLogger(options: {
  readonly level: LogLevel;
  readonly clock: Clock;
  /** Receives each line with its newline. Standard output by default. */
  readonly sink?: pino.DestinationStream;
}): Logger {
  const { level, clock, sink = pino.destination({ fd: 1, sync: true }) } = options;
  return pino(
    {
      level,
      base: null,
      timestamp: () => `,"time":"${new Date(clock.wallClock()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: describeError },
    },
    sink,
  );
}

/** Causes may be circular. */
const LONGEST_CHAIN = 8;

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
    ...(typeof code === 'string' ? { code } : {}),
    // Only for unexpected errors, which are bugs.
    ...(isFault(error) && error.stack !== undefined ? { stack: error.stack } : {}),
    ...(error.cause !== undefined && depth < LONGEST_CHAIN
      ? { cause: describeError(error.cause, depth + 1) }
      : {}),
  };
}

const BUILT_IN = new Set(['Error', 'TypeError', 'RangeError', 'ReferenceError', 'SyntaxError']);

/** Expected errors have a class of ours or a code (as in Node). Their stack does not help. */
function isFault(error: Error): boolean {
  return BUILT_IN.has(error.name) && !('code' in error);
}

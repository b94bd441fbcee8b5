import type { Clock } from '../base/clock.ts';
import { LOG_LEVELS, type LogFields, type Logger, type LogLevel } from '../base/logger.ts';

/**
 * A log of JSON lines as the controller writes them: `level`, `time` in RFC 3339 (UTC), the fields,
 * `msg`. Text from outside must be sanitised before it gets here.
 */
export function createLog(level: LogLevel, clock: Clock, write: (line: string) => void): Logger {
  const lowest = LOG_LEVELS.indexOf(level);
  const at = (own: LogLevel) =>
    LOG_LEVELS.indexOf(own) < lowest
      ? () => {}
      : (fields: LogFields, msg: string) => {
          const time = new Date(clock.wallClock()).toISOString();
          write(`${JSON.stringify({ level: own, time, ...fields, msg })}\n`);
        };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

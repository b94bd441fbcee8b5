import type { Clock } from '../../../src/shared/base/clock.ts';
import { createLog, type LogFields, type Logger } from '../../../src/shared/base/logger.ts';
import { virtualClock } from '../virtual-clock.ts';

export interface RecordedLog {
  readonly logger: Logger;
  /** The log, each line as `level: message`. */
  readonly lines: string[];
  /** The same with all fields. */
  readonly written: string[];
}

export function recordedLog(clock: Clock = virtualClock()): RecordedLog {
  const lines: string[] = [];
  const written: string[] = [];
  const write = (line: string) => {
    const { level, msg } = JSON.parse(line) as { level: string; msg: string };
    written.push(line);
    lines.push(`${level}: ${msg}`);
  };
  return { logger: createLog('debug', clock, write), lines, written };
}

/** A logger that gives each line the name of the pattern that matches its `level: message`. */
export function namingLog(patterns: Readonly<Record<string, RegExp>>) {
  const reports: (LogFields & { readonly kind: string })[] = [];
  const at = (level: string) => (fields: LogFields, message: string) => {
    const line = `${level}: ${message}`;
    const kind = Object.keys(patterns).find((name) => patterns[name]?.test(line)) ?? line;
    reports.push({ kind, ...fields });
  };
  const logger = { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  return { logger, reports };
}

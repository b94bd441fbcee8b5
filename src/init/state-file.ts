import { join } from 'node:path';
import type { Clock } from '../base/clock.ts';
import { codeOf, messageOf } from '../base/errors.ts';
import { type Fields, fields } from '../base/json.ts';
import type { Logger } from '../base/logger.ts';
import type { ReadFile } from '../base/user-text.ts';
import type { Files } from './files.ts';
import type { Settings } from './settings.ts';

/** A file of another version counts as missing, which costs the pod only a new token. */
const VERSION = 1;

export interface StateFileParts {
  readonly settings: Pick<Settings, 'statePath'>;
  readonly files: Files;
  readonly readFile: ReadFile;
  readonly clock: Clock;
  readonly log: Logger;
}

/** A file in STATE_PATH, from which a restarted sidecar goes on. Without STATE_PATH, it stays empty. */
export interface StateFile {
  /** Undefined if there is no usable file. */
  read(reviver?: (name: string, value: unknown) => unknown): Fields | undefined;
  /** @param content is called only if there is a STATE_PATH */
  write(content: () => Fields): void;
  remove(): void;
}

/** The sidecar works without the file, so its errors are only logged. */
export function stateFile(parts: StateFileParts, name: string): StateFile {
  const { settings, files, readFile, log } = parts;
  const path = settings.statePath && join(settings.statePath, name);
  let reported = '';
  const attempt = <T>(warning: string, act: (path: string) => T): T | undefined => {
    try {
      return path ? act(path) : undefined;
    } catch (error) {
      // The error of a parser would quote the file.
      const reason = error instanceof SyntaxError ? 'it is damaged' : messageOf(error);
      if (reason !== reported) log.warn({ file: path, reason }, warning);
      reported = reason;
      return undefined;
    }
  };
  const readIfThere = (file: string) => {
    try {
      return readFile(file);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return '{}';
      throw error;
    }
  };
  return {
    read: (reviver) =>
      attempt(
        'could not read the state of the last run (STATE_PATH): starting without it',
        (file) => {
          const saved = fields(JSON.parse(readIfThere(file), reviver));
          return saved['version'] === VERSION ? saved : undefined;
        },
      ),
    write: (content) =>
      attempt(
        'could not save the state (STATE_PATH): a restart will need new credentials',
        (file) => {
          files.remove(`${file}.new`);
          files.create(`${file}.new`, JSON.stringify({ version: VERSION, ...content() }), 0o600);
          files.rename(`${file}.new`, file);
        },
      ),
    remove: () => attempt('could not remove a file from STATE_PATH', (file) => files.remove(file)),
  };
}

/** The monotonic clock starts again with each process, so times are saved as Unix time. JSON makes null of Infinity. */
export function toUnixTime(clock: Clock, at: number): number {
  return Math.round(at - clock.now() + clock.wallClock());
}

export function fromUnixTime(clock: Clock, saved: unknown): number {
  return typeof saved === 'number' ? saved - clock.wallClock() + clock.now() : Infinity;
}

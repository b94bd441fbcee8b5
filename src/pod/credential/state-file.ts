import { join } from 'node:path';
import type { Clock } from '../../shared/base/clock.ts';
import { codeOf, messageOf } from '../../shared/base/errors.ts';
import { type Fields, fields } from '../../shared/base/json.ts';
import type { Logger } from '../../shared/base/logger.ts';
import type { ReadFile } from '../../shared/base/user-text.ts';
import type { Files } from '../base/files.ts';
import { jsonPieces } from '../base/json-pieces.ts';
import type { Settings } from '../settings/settings.ts';

/** Every file in STATE_PATH, in the order in which another pod's are removed. */
export const STATE_FILES = [
  'token.json',
  'former-tokens.json',
  'trial.json',
  'expected-push.json',
  'secrets.json',
  'started.json',
  'owner.json',
] as const;

export interface StateFileDeps {
  readonly limitGarbage: () => void;
  readonly settings: Pick<Settings, 'statePath'>;
  readonly files: Files;
  readonly readFile: ReadFile;
  readonly log: Logger;
}

/** A JSON file in STATE_PATH that lets a restarted sidecar resume. Without STATE_PATH, nothing is read or written. */
export interface StateFile {
  /** Returns undefined if the file is missing, damaged, or of a later version. */
  read(reviver?: (name: string, value: unknown) => unknown): Fields | undefined;
  /** Replaces the file atomically. `content` is only called if STATE_PATH is set. */
  write(content: () => Fields): void;
  remove(): void;
}

/**
 * Opens the state file `name`. The sidecar can work without its state, so errors are only logged.
 * @param version of the format that is written. The caller must be able to read all earlier ones too.
 */
export function stateFile(
  deps: StateFileDeps,
  name: (typeof STATE_FILES)[number],
  version = 1,
): StateFile {
  const { settings, files, readFile, log, limitGarbage } = deps;
  const path = settings.statePath && join(settings.statePath, name);
  let lastReason = '';
  const tryOrWarn = <T>(warning: string, action: (path: string) => T): T | undefined => {
    try {
      return path ? action(path) : undefined;
    } catch (error) {
      // The message of a SyntaxError would quote the file, which holds secrets.
      const reason = error instanceof SyntaxError ? 'it is damaged' : messageOf(error);
      if (reason !== lastReason) log.warn({ file: path, reason }, warning);
      lastReason = reason;
      return undefined;
    }
  };
  const readOrEmpty = (file: string) => {
    try {
      return readFile(file);
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return '{}';
      throw error;
    }
  };
  return {
    read: (reviver) =>
      tryOrWarn(
        'could not read the state of the last run (STATE_PATH): starting without it',
        (file) => {
          limitGarbage();
          const saved = fields(JSON.parse(readOrEmpty(file), reviver));
          return Number(saved['version']) <= version ? saved : undefined;
        },
      ),
    write: (content) =>
      tryOrWarn(
        'could not save the state (STATE_PATH): a restart will need new credentials',
        (file) => {
          files.remove(`${file}.new`);
          files.create(`${file}.new`, jsonPieces({ version, ...content() }, limitGarbage), 0o600);
          files.rename(`${file}.new`, file);
        },
      ),
    remove: () =>
      tryOrWarn('could not remove a file from STATE_PATH', (file) => files.remove(file)),
  };
}

/** Converts a time on the monotonic clock to Unix time for saving, since that clock restarts with each process. */
export function toUnixTime(clock: Clock, at: number): number {
  return Math.round(at - clock.now() + clock.wallClock());
}

/**
 * Converts a saved time back to the monotonic clock. JSON stores Infinity as null, so any non-number means Infinity.
 */
export function fromUnixTime(clock: Clock, saved: unknown): number {
  return typeof saved === 'number' ? saved - clock.wallClock() + clock.now() : Infinity;
}

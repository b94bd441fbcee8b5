import { readFile } from 'node:fs/promises';
import { inBackground } from './background.ts';
import { type Backoff, backoffDelay } from './backoff.ts';
import { type Cancel, pause, type Timing } from './clock.ts';
import { messageOf } from './errors.ts';
import { decodeText } from './user-text.ts';

export interface FreshDeps<T> extends Timing {
  readonly load: () => Promise<T>;
  /** Returns in how many ms to load again. An exception counts as a failure. */
  readonly onLoaded: (value: T) => number;
  /** The value from before stays in use. */
  readonly onFailed: (error: unknown, retryInMs: number) => void;
  readonly backoff: Backoff;
}

/**
 * Loads a value now, reloads it when it is due, and retries after failures with backoff. Returns a
 * function that stops it.
 */
export function keepFresh<T>(deps: FreshDeps<T>): Cancel {
  const { load, onLoaded, onFailed, backoff, clock, random } = deps;
  const running = inBackground(async (signal) => {
    let failures = 0;
    while (!signal.aborted) {
      let waitMs: number;
      try {
        const value = await load();
        if (signal.aborted) return;
        waitMs = onLoaded(value);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        failures += 1;
        waitMs = backoffDelay(backoff, failures, random());
        onFailed(error, waitMs);
      }
      await pause(clock, waitMs, signal);
    }
  });
  return () => running[Symbol.dispose]();
}

/** Reads a text file; throws what Node throws. */
export type ReadTextFile = (path: string) => Promise<string>;

export const readText: ReadTextFile = async (path) => decodeText(await readFile(path));

export interface FileReading extends Timing {
  readonly read: ReadTextFile;
}

/** A text that is loaded again and again, to see its changes. */
export interface TextSource {
  readonly load: () => Promise<string>;
  readonly everyMs: number;
  readonly retry: Backoff;
}

interface TextListener {
  /**
   * Called with the first content, after each change, and after recovery from a failure. An
   * exception counts as a failure.
   */
  changed(text: string): void;
  /** Called once for each new error. */
  failed(error: unknown): void;
}

export interface FollowedText {
  /** Loads the text now instead of at the next interval. */
  look(): void;
  stop(): void;
}

/**
 * Files are polled. Watching would miss changes on network file systems, and the symlinks that the
 * kubelet swaps in mounted Secrets.
 */
const EVERY_MS = 2_000;
const RETRY: Backoff = { baseMs: EVERY_MS, capMs: EVERY_MS };

/** Polls a small file and reports changes. */
export function followFile(
  path: string,
  { read, ...timing }: FileReading,
  listener: TextListener,
): FollowedText {
  return followText({ load: () => read(path), everyMs: EVERY_MS, retry: RETRY }, timing, listener);
}

export function followText(
  { load, everyMs, retry: backoff }: TextSource,
  { clock, random }: Timing,
  { changed, failed }: TextListener,
): FollowedText {
  let last: string | undefined;
  let failure: string | undefined;
  const start = () =>
    keepFresh({
      load,
      onLoaded(text) {
        if (text === last) return everyMs;
        changed(text);
        last = text;
        failure = undefined;
        return everyMs;
      },
      onFailed(error) {
        const message = messageOf(error);
        if (message === failure) return;
        last = undefined;
        failure = message;
        failed(error);
      },
      backoff,
      clock,
      random,
    });
  let stop = start();
  let isStopped = false;
  return {
    look() {
      if (isStopped) return;
      stop();
      stop = start();
    },
    stop() {
      isStopped = true;
      stop();
    },
  };
}

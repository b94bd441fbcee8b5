import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Sleeper } from '../../../shared/base/background.ts';
import { every } from '../../../shared/base/clock.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { TokenBucket } from '../../../shared/base/token-bucket.ts';
import type { AnnotationName } from '../../../shared/wire/annotations.ts';
import { tryOr } from '../../base/files.ts';
import type { PodSecretsDeps } from '../../context/pod-secrets.ts';

const ANNOTATION: AnnotationName = 'vault-refresh-at';
/**
 * The file is polled, because a watch would take an inotify instance. Linux allows each user 128 of those on the whole
 * node by default, and all sidecars run as the same user, or share theirs with the apps. The kubelet needs up to a
 * second to write the file, so this time keeps a refresh within 5 s. At 2 s, an idle sidecar's CPU grew by about a tenth.
 */
const CHECK_MS = 3_000;
/** Someone who corrects a mistake may ask again at once. Further requests are served one per SECRETS_MIN_REFRESH. */
const BURST = 3;

/** Waits for `ms`, or until a refresh is requested. It returns at once if one was requested since it last returned. */
export type PauseUntilRequest = (ms: number) => Promise<void>;

/**
 * Notices when the pod's annotation `vault-refresh-at` gets a new value, which the kubelet writes to a file.
 * Create it before the secrets are first read. That read serves the value that the annotation already has, so nothing
 * needs to be saved for a restart.
 */
export class RefreshRequests {
  readonly #deps: PodSecretsDeps;
  readonly #file: string | undefined;
  readonly #limit: TokenBucket;
  readonly #listeners = new Set<() => void>();
  /** Undefined if there is no file, as in a pod that declares the sidecar itself. */
  #value: string | undefined;
  #isPending = false;

  constructor(deps: PodSecretsDeps) {
    const folder = deps.environment['ANNOTATIONS_PATH'];
    this.#deps = deps;
    this.#file = folder && join(folder, 'pod.boostport.com', ANNOTATION);
    this.#limit = new TokenBucket(1_000 / deps.settings.minRefreshMs, BURST);
    this.#value = this.#read();
  }

  /** Looks for requests until the signal aborts. */
  follow(signal: AbortSignal): void {
    if (this.#value === undefined || signal.aborted) return;
    const timer = every(this.#deps.clock, CHECK_MS, () => this.#check());
    signal.addEventListener('abort', () => timer[Symbol.dispose]());
  }

  /** Returns the pause for one loop of refreshes. The pause throws the signal's reason as soon as it aborts. */
  pauseFor(signal: AbortSignal): PauseUntilRequest {
    const { clock } = this.#deps;
    const sleeper = new Sleeper(clock);
    let isRequested = false;
    const listener = () => {
      isRequested = true;
      sleeper.wake();
    };
    this.#listeners.add(listener);
    signal.addEventListener('abort', () => this.#listeners.delete(listener));
    return async (ms) => {
      await sleeper.until(clock.now() + (isRequested ? 0 : ms), signal);
      isRequested = false;
    };
  }

  #check(): void {
    const value = this.#read() ?? this.#value;
    if (value === this.#value && !this.#isPending) return;
    const now = this.#deps.clock.now();
    const waitSeconds = Math.ceil((this.#limit.allowsAt(now) - now) / 1_000);
    // The file is empty without the annotation, and removing the annotation requests nothing.
    if (value && value !== this.#value) {
      const logFields = { value: sanitize(value), ...(waitSeconds > 0 && { waitSeconds }) };
      const when = waitSeconds > 0 ? 'after a wait, because it changes often' : 'now';
      this.#deps.log.info(logFields, `${ANNOTATION} has changed: refreshing the secrets ${when}`);
      this.#isPending = true;
    }
    this.#value = value;
    if (!this.#isPending || waitSeconds > 0) return;
    this.#isPending = false;
    this.#limit.take(now);
    for (const listener of this.#listeners) listener();
  }

  #read(): string | undefined {
    const file = this.#file;
    return file ? tryOr(undefined, () => readFileSync(file, 'utf8')) : undefined;
  }
}

/**
 * The writer keeps real Kubernetes Secrets up to date. It is the sidecar in the pod of the chart vault-secrets, so it
 * logs in and reports its problems like any other (docs/adr/0031-real-secrets.md).
 */
import { setMaxListeners } from 'node:events';
import type {
  PodSecrets,
  PodSecretsDeps,
  TokenState,
  VaultAccess,
} from '../pod/context/pod-secrets.ts';
import { SecretReader } from '../pod/secrets/read/reader.ts';
import { RefreshRequests } from '../pod/secrets/refresh/refresh-requests.ts';
import { pause } from '../shared/base/clock.ts';
import { type Api, connectToApi } from './api.ts';
import { EntryKeeper, type KeeperDeps } from './entry-keeper.ts';
import { type Entry, isReplaced } from './list.ts';
import { inOwnNamespace } from './restored-entry.ts';

/** Each entry that is refreshed at the same time takes a connection to Vault and one to the API server. */
const MAX_CONCURRENT_REFRESHES = 4;
const LIST_CHECK_MS = 10_000;

export class Writer implements PodSecrets {
  readonly #deps: KeeperDeps;
  readonly #listFile: string;
  readonly #requests: RefreshRequests;
  #listText = '';
  /** By the JSON of their entries, so that an unchanged entry keeps what it remembers. */
  #keepers = new Map<string, EntryKeeper>();

  /** @param listFile the chart's list of entries, in JSON */
  constructor(
    deps: PodSecretsDeps,
    listFile: string,
    api: Api = connectToApi(deps.environment, deps.readFile),
  ) {
    const isListReplaced = (entry: Entry) =>
      isReplaced(api, entry, { file: listFile, text: this.#listText });
    this.#deps = { ...deps, api, isListReplaced };
    this.#listFile = listFile;
    this.#requests = new RefreshRequests(deps);
    this.#useList(deps.readFile(listFile));
  }

  /** The sidecar starts without waiting for any Secret, because the leader hears only of a started sidecar's problems. */
  readonly write: PodSecrets['write'] = async (access) => ({
    keepFresh: (token, signal) => {
      this.#requests.follow(signal);
      this.#followList(access, token, signal).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
      const all = () => [...this.#keepers.values()].map(({ problems }) => problems);
      return {
        problems: () => all().flatMap((problems) => problems.all()),
        realSecrets: () =>
          new Map([...this.#keepers.values()].flatMap(({ changes }) => [...changes])),
        overdueExpiresInMs() {
          const overdue = all().flatMap((problems) => problems.overdueMs());
          return overdue.length === 0 ? undefined : Math.min(...overdue);
        },
      };
    },
  });

  /** The readiness probe of the chart's own container asks this, so that `helm --wait` waits for the Secrets. */
  readonly answerProbe = async (): Promise<string | undefined> => {
    const unwritten = [...this.#keepers.values()].flatMap((keeper) => keeper.unwritten());
    return unwritten.length === 0 ? undefined : `not written yet: ${unwritten.join(', ')}`;
  };

  /**
   * Keeps the Secrets of whichever list the file holds. An old pod outlives a failed upgrade and its rollback, and must
   * end up with the right list even if it has restarted in between.
   */
  async #followList(access: VaultAccess, token: TokenState, stop: AbortSignal): Promise<never> {
    for (;;) {
      const replaced = new AbortController();
      const signal = AbortSignal.any([stop, replaced.signal]);
      setMaxListeners(0, signal);
      const inTurn = concurrencyLimit(MAX_CONCURRENT_REFRESHES);
      const loops = [...this.#keepers.values()].map((keeper) =>
        this.#keep(keeper, { access, token, inTurn, signal }),
      );
      const text = await Promise.race([this.#nextList(stop), ...loops]);
      replaced.abort();
      // No refresh may outlast its list, or `isListReplaced` would answer for the new one.
      await Promise.allSettled(loops);
      stop.throwIfAborted();
      this.#deps.log.info({}, 'the list of Secrets has changed');
      this.#useList(text);
    }
  }

  async #keep(keeper: EntryKeeper, { access, token, inTurn, signal }: Loop): Promise<never> {
    const { clock, settings } = this.#deps;
    const { serviceAccountLogin } = settings;
    const reader = new SecretReader(this.#deps, { ...access, serviceAccountLogin });
    reader.onAccepted = () => token.onAccepted();
    const reading = { reader, seen: new Map() };
    const pauseUntilRequest = this.#requests.pauseFor(signal);
    for (;;) {
      const nextAt = await inTurn(() => {
        signal.throwIfAborted();
        return keeper.refresh(reading);
      });
      // The token may have been revoked. If it is valid, one entry's denial is no reason to restart the writer.
      if (keeper.problems.all().some(({ reason }) => reason === 'denied'))
        await token.onDenial(async () => false);
      await pauseUntilRequest(nextAt - clock.now());
    }
  }

  async #nextList(signal: AbortSignal): Promise<string> {
    for (;;) {
      await pause(this.#deps.clock, LIST_CHECK_MS, signal);
      try {
        const text = this.#deps.readFile(this.#listFile);
        if (text !== this.#listText && Array.isArray(JSON.parse(text))) return text;
      } catch {
        // The ConfigMap is gone or damaged. The last list is better than none.
      }
    }
  }

  #useList(text: string): void {
    const entries: readonly Entry[] = JSON.parse(text);
    const keepers = entries.map((listed): [string, EntryKeeper] => {
      const entry = inOwnNamespace(listed, this.#deps.environment['POD_NAMESPACE']);
      const json = JSON.stringify(entry);
      return [json, this.#keepers.get(json) ?? new EntryKeeper(this.#deps, entry)];
    });
    [this.#listText, this.#keepers] = [text, new Map(keepers)];
  }
}

/** What the loops of all entries share, until the signal aborts because the token or the list is replaced. */
interface Loop {
  readonly access: VaultAccess;
  readonly token: TokenState;
  readonly inTurn: ReturnType<typeof concurrencyLimit>;
  readonly signal: AbortSignal;
}

function concurrencyLimit(max: number): <T>(work: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let pending = 0;
  return async (work) => {
    if (++pending > max) await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      pending -= 1;
      waiting.shift()?.();
    }
  };
}

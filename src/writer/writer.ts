/**
 * The writer keeps real Kubernetes Secrets up to date. It is the sidecar in the pod of the chart vault-secrets, so it
 * logs in and reports its problems like any other (docs/adr/0031-real-secrets.md).
 */
import type {
  PodSecrets,
  PodSecretsDeps,
  TokenState,
  VaultAccess,
} from '../pod/context/pod-secrets.ts';
import { ownFolderOf } from '../pod/secrets/plan/own-folder.ts';
import { SecretReader } from '../pod/secrets/read/reader.ts';
import { RefreshRequests } from '../pod/secrets/refresh/refresh-requests.ts';
import { pause } from '../shared/base/clock.ts';
import { type Api, connectToApi } from './api.ts';
import { EntryKeeper, type KeeperDeps } from './entry-keeper.ts';
import type { Entry } from './list.ts';
import { type Freshness, ListCheck } from './list-check.ts';
import { whySharedUnready, whyUnready } from './readiness.ts';
import { inOwnNamespace } from './restored-entry.ts';
import { Schedule } from './schedule.ts';

const LIST_CHECK_MS = 10_000;

export class Writer implements PodSecrets {
  readonly #deps: KeeperDeps & PodSecretsDeps;
  readonly #listFile: string;
  readonly #requests: RefreshRequests;
  /** By the ConfigMap that an entry names, which differs between entries only after a restore. */
  readonly #listChecks = new Map<string, ListCheck>();
  #listText = '';
  #startedAt = Infinity;
  #wasReady = false;
  /** By the JSON of their entries, so that an unchanged entry keeps what it remembers. */
  #keepers = new Map<string, EntryKeeper>();

  /** @param listFile the chart's list of entries, in JSON */
  constructor(
    deps: PodSecretsDeps,
    listFile: string,
    api: Api = connectToApi(deps.environment, deps.readFile, deps.clock),
  ) {
    this.#deps = { ...deps, api, isReplaced: this.#isListReplaced.bind(this) };
    this.#listFile = listFile;
    this.#requests = new RefreshRequests(deps);
    this.#useList(deps.readFile(listFile));
  }

  /** The sidecar starts without waiting for any Secret, because the leader hears only of a started sidecar's problems. */
  readonly write: PodSecrets['write'] = async (access) => ({
    keepFresh: (token, signal) => {
      this.#startedAt = Math.min(this.#startedAt, this.#deps.clock.now());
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

  /** Answers the readiness probe of the chart's own container. A shared writer of 2.0.0 asks for `/livez/shared`, and gets this image if it is evicted. */
  readonly answerProbe = async (name: string): Promise<string | undefined> => {
    const keepers = [...this.#keepers.values()];
    if (name !== 'shared') return whyUnready(keepers);
    // The old writer gets an upgrade's list too. If that made it unready, Kubernetes could stop it.
    if (this.#wasReady) return undefined;
    const reason = whySharedUnready(keepers, this.#deps.clock.now() - this.#startedAt);
    this.#wasReady = reason === undefined;
    return reason;
  };

  /**
   * Keeps the Secrets of whichever list the file holds. An old pod outlives a failed upgrade and its rollback, and must
   * end up with the right list even if it has restarted in between.
   */
  async #followList(access: VaultAccess, token: TokenState, stop: AbortSignal): Promise<never> {
    for (;;) {
      const replaced = new AbortController();
      const signal = AbortSignal.any([stop, replaced.signal]);
      const schedule = new Schedule(this.#deps, () => this.#keepers.size, signal);
      const loops = [...this.#keepers.values()].map((keeper) =>
        this.#keep(keeper, { access, token, schedule }),
      );
      const text = await Promise.race([this.#nextList(stop), ...loops]);
      replaced.abort();
      // No refresh may outlast its list, or `isReplaced` would answer for the new one.
      await Promise.allSettled(loops);
      stop.throwIfAborted();
      this.#deps.log.info({}, 'the list of Secrets has changed');
      this.#useList(text);
    }
  }

  async #keep(keeper: EntryKeeper, { access, token, schedule }: Loop): Promise<never> {
    const { clock, settings } = this.#deps;
    const { serviceAccountLogin } = settings;
    const reader = new SecretReader(this.#deps, { ...access, serviceAccountLogin });
    reader.onAccepted = () => token.onAccepted();
    const reading = { reader, seen: new Map() };
    const { inTurn, signal } = schedule.laneOf(keeper.namespaces);
    const pauseUntilRequest = this.#requests.pauseFor(signal);
    for (;;) {
      const nextAt = schedule.nextAt(await inTurn(() => keeper.refresh(reading)));
      // The token may have been revoked. If it is valid, one entry's denial is no reason to restart the writer.
      const isDenied = keeper.problems.all().some(({ reason }) => reason === 'denied');
      if (isDenied && schedule.claimTokenCheck()) await token.onDenial(async () => false);
      await pauseUntilRequest(nextAt - clock.now());
    }
  }

  async #isListReplaced({ list }: Entry, freshness: Freshness): Promise<boolean> {
    if (list === undefined) return false;
    const own = { file: this.#listFile, text: this.#listText };
    const check = this.#listChecks.get(list) ?? new ListCheck(this.#deps, list, own);
    this.#listChecks.set(list, check);
    return await check.isReplaced(freshness);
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
    const folder = ownFolderOf(this.#deps.environment);
    const keepers = entries.map((listed): [string, EntryKeeper] => {
      const entry = inOwnNamespace(listed, this.#deps.environment['POD_NAMESPACE'], entries);
      const json = JSON.stringify(entry);
      return [json, this.#keepers.get(json) ?? new EntryKeeper(this.#deps, entry, folder)];
    });
    [this.#listText, this.#keepers] = [text, new Map(keepers)];
    this.#listChecks.clear();
  }
}

/** What the loops of all entries share, until the token or the list is replaced. */
interface Loop {
  readonly access: VaultAccess;
  readonly token: TokenState;
  readonly schedule: Schedule;
}

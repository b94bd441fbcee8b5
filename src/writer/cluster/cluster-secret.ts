/** Keeps the Secrets of one entry under `secrets` in the access file, in however many namespaces it stands for. */
import type { Cancel } from '../../shared/base/clock.ts';
import { concurrencyLimit } from '../../shared/base/concurrency-limit.ts';
import { fieldsIn } from '../../shared/base/json.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { ClusterSecret } from '../../shared/wire/vault-secret.ts';
import { unusable } from '../entry-error.ts';
import { EntryKeeper, type KeeperDeps, type Outcome } from '../entry-keeper.ts';
import { entryOfAccessFile } from '../entry-spec.ts';
import type { WorkDeps } from './deps.ts';
import type { HeldLogin } from './held-login.ts';
import { Readings } from './reading.ts';

/** More than one, so that a namespace whose admission webhook hangs doesn't hold up the others. */
const MAX_RUNNING = 8;

export interface ClusterSecretDeps extends WorkDeps, Pick<KeeperDeps, 'isReplaced'> {
  readonly own: HeldLogin;
  readonly ownRole: string;
}

/**
 * Each namespace has a keeper of its own. A team can edit its copy and that copy's note, and with one keeper for all,
 * that would decide what the other teams get. The keepers are refreshed in rounds, which don't wait for each other: a
 * regular one for all of them, one for new namespaces, and one for those that another round has left undone.
 */
export class KeptClusterSecret {
  readonly spec: ClusterSecret;
  /** By namespace. */
  readonly keepers = new Map<string, EntryKeeper>();
  readonly #deps: ClusterSecretDeps;
  readonly #key: string;
  readonly #readings: Readings;
  readonly #busy = new Set<EntryKeeper>();
  /** A secret with a lease is refused, and never read again, because each read could create a database user. */
  readonly #leased = new Map<string, Promise<string>>();
  readonly #added: string[] = [];
  #regular: { readonly at: number; readonly cancel: Cancel } | undefined;

  constructor(deps: ClusterSecretDeps, key: string, spec: ClusterSecret) {
    this.spec = spec;
    this.#deps = deps;
    this.#key = key;
    this.#readings = new Readings(deps, deps.own, { vault: deps.vault, role: deps.ownRole });
    this.#planRegular(Infinity);
  }

  add(namespace: string): void {
    if (this.keepers.has(namespace)) return;
    const { clock, vaultAddress } = this.#deps;
    const entry = entryOfAccessFile(this.#key, this.spec, [namespace]);
    const environment = { POD_NAMESPACE: namespace, VAULT_ADDR: vaultAddress };
    this.keepers.set(namespace, new EntryKeeper({ ...this.#deps, environment }, entry, undefined));
    // The namespaces that arrive together share a round.
    if (this.#added.push(namespace) === 1)
      clock.callAt(clock.now(), () => this.#start(this.#added.splice(0)));
  }

  remove(namespace: string): void {
    this.keepers.delete(namespace);
  }

  /** @param dueAt when a value must be replaced, which can be before the end of the interval */
  #planRegular(dueAt: number): void {
    const { clock, schedules } = this.#deps;
    const at = schedules.routine.nextAt({ startedAt: clock.now(), dueAt, failures: 0 });
    if (this.#regular && this.#regular.at <= at) return;
    this.#regular?.cancel();
    const cancel = clock.callAt(at, () => {
      this.#regular = undefined;
      if (this.#deps.signal.aborted) return;
      this.#planRegular(Infinity);
      this.#start([...this.keepers.keys()]);
    });
    this.#regular = { at, cancel };
  }

  #start(namespaces: readonly string[]): void {
    const keepers = [...new Set(namespaces)]
      .flatMap((namespace) => this.keepers.get(namespace) ?? [])
      .filter((keeper) => !this.#busy.has(keeper));
    if (keepers.length === 0 || this.#deps.signal.aborted) return;
    this.#round(keepers).then(
      (outcomes) => this.#planAfter(outcomes),
      (error: unknown) => {
        for (const keeper of keepers) this.#busy.delete(keeper);
        this.#deps.log.error(
          { entry: this.#key, error },
          'could not refresh an entry of the access file',
        );
      },
    );
  }

  #planAfter(outcomes: readonly (readonly [EntryKeeper, Outcome])[]): void {
    const { clock, schedules } = this.#deps;
    const dueAt = outcomes.reduce((first, [, one]) => Math.min(first, one.dueAt), Infinity);
    if (dueAt < Infinity) this.#planRegular(dueAt);
    const undone = outcomes
      .filter(([, { failures }]) => failures > 0)
      .sort(([, a], [, b]) => a.failures - b.failures);
    if (undone[0] === undefined) return;
    const retryAt = schedules.routine.nextAt(undone[0][1]);
    if (retryAt < (this.#regular?.at ?? 0))
      clock.callAt(retryAt, () => this.#start(undone.flatMap(([{ namespaces }]) => namespaces)));
  }

  /** Gets all Secrets first, so that one answer from Vault is newer than each of them. */
  async #round(keepers: readonly EntryKeeper[]): Promise<(readonly [EntryKeeper, Outcome])[]> {
    for (const keeper of keepers) this.#busy.add(keeper);
    const inTurn = concurrencyLimit(MAX_RUNNING);
    const begun = await Promise.all(
      keepers.map(async (keeper) => [keeper, await inTurn(() => keeper.beginRefresh())] as const),
    );
    const vault = this.#askingOnce();
    return await Promise.all(
      begun.map(async ([keeper, finish]) => {
        const outcome = await inTurn(() => finish(this.#readings.create(vault)));
        this.#busy.delete(keeper);
        return [keeper, outcome] as const;
      }),
    );
  }

  /** Returns a client that repeats Vault's first answer to each request. It keeps the entry from the writer's rights to log in. */
  #askingOnce(): VaultClient {
    const { vault } = this.#deps;
    const answers = new Map(this.#leased);
    const send: VaultClient['send'] = async (request, options) => {
      const { method, path, query = '' } = request;
      if (method !== 'GET' || path.startsWith('auth/'))
        throw unusable('not-for-all', 'an entry of the access file can only read a stored secret');
      const key = `${path}?${query}`;
      return await answers.getOrInsertComputed(key, async () => {
        const answer = await vault.send(request, options);
        if (fieldsIn(answer)['lease_id']) this.#leased.set(key, Promise.resolve(answer));
        return answer;
      });
    };
    return { ...vault, send };
  }
}

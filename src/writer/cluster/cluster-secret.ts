/** Keeps the Secrets of one entry under `secrets` in the access file, in however many namespaces it stands for. */
import { concurrencyLimit } from '../../shared/base/concurrency-limit.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { ClusterSecret } from '../../shared/wire/vault-secret.ts';
import { unusable } from '../entry-error.ts';
import { EntryKeeper, type KeeperDeps, type Outcome } from '../entry-keeper.ts';
import { entryOfAccessFile } from '../entry-spec.ts';
import type { Urgency } from './deps.ts';
import type { HeldLogin } from './held-login.ts';
import { Readings } from './reading.ts';
import { RefreshLoop } from './refresh-loop.ts';
import type { TenantDeps } from './tenant.ts';

/** More than one, so that a namespace whose admission webhook hangs doesn't hold up the others. */
const MAX_RUNNING = 8;

export interface ClusterSecretDeps extends TenantDeps, Pick<KeeperDeps, 'isReplaced'> {
  readonly own: HeldLogin;
  readonly ownRole: string;
}

/**
 * Each namespace has a keeper of its own. A team can edit its copy and that copy's note, and with one keeper for all,
 * that would decide what the other teams get.
 */
export class KeptClusterSecret {
  readonly spec: ClusterSecret;
  /** By namespace. */
  readonly keepers = new Map<string, EntryKeeper>();
  readonly #deps: ClusterSecretDeps;
  readonly #key: string;
  readonly #loop: RefreshLoop;
  readonly #readings: Readings;
  /** The keepers that are new or failing, and so don't wait for the next regular refresh. */
  readonly #pending = new Set<EntryKeeper>();
  #regularAt = -Infinity;

  constructor(deps: ClusterSecretDeps, key: string, spec: ClusterSecret) {
    this.spec = spec;
    this.#deps = deps;
    this.#key = key;
    this.#readings = new Readings(deps, deps.own, { vault: deps.vault, role: deps.ownRole });
    this.#loop = new RefreshLoop(deps.clock, this);
  }

  add(namespace: string): void {
    if (this.keepers.has(namespace)) return;
    const entry = entryOfAccessFile(this.#key, this.spec, [namespace]);
    const environment = { POD_NAMESPACE: namespace, VAULT_ADDR: this.#deps.vaultAddress };
    const keeper = new EntryKeeper({ ...this.#deps, environment }, entry, undefined);
    this.keepers.set(namespace, keeper);
    this.#pending.add(keeper);
    this.#loop.start('urgent');
  }

  remove(namespace: string): void {
    const keeper = this.keepers.get(namespace);
    if (keeper) this.#pending.delete(keeper);
    this.keepers.delete(namespace);
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  inTurn(urgency: Urgency, work: () => Promise<void>): Promise<void> {
    return this.#deps.schedules[urgency].inTurn(work, this.#deps.signal);
  }

  async refresh(): Promise<number> {
    const { clock, log, schedules } = this.#deps;
    const startedAt = clock.now();
    const isRegular = startedAt >= this.#regularAt;
    const keepers = [...(isRegular ? this.keepers.values() : this.#pending)];
    const outcomes = await this.#refreshAll(keepers).catch((error: unknown): Outcome[] => {
      log.error({ entry: this.#key, error }, 'could not refresh an entry of the access file');
      return [];
    });
    const dueAt = outcomes.reduce((first, one) => Math.min(first, one.dueAt), Infinity);
    if (isRegular) this.#regularAt = schedules.routine.nextAt({ startedAt, dueAt, failures: 0 });
    const failures = outcomes.reduce(
      (least, one) => Math.min(least, one.failures || least),
      Infinity,
    );
    if (failures === Infinity) return this.#regularAt;
    return Math.min(this.#regularAt, schedules.routine.nextAt({ startedAt, dueAt, failures }));
  }

  /** Gets all Secrets first, so that one answer from Vault is newer than each of them. */
  async #refreshAll(keepers: readonly EntryKeeper[]): Promise<Outcome[]> {
    const inTurn = concurrencyLimit(MAX_RUNNING);
    const begun = await Promise.all(
      keepers.map(async (keeper) => [keeper, await inTurn(() => keeper.beginRefresh())] as const),
    );
    const vault = askingOnce(this.#deps.vault);
    return await Promise.all(
      begun.map(async ([keeper, finish]) => {
        const outcome = await inTurn(() => finish(this.#readings.create(vault)));
        if (outcome.failures === 0) this.#pending.delete(keeper);
        else if (this.keepers.get(keeper.namespaces[0] ?? '') === keeper) this.#pending.add(keeper);
        return outcome;
      }),
    );
  }
}

/** Returns a client that repeats Vault's first answer to each request. It never shows or uses the writer's own rights to log in. */
function askingOnce(vault: VaultClient): VaultClient {
  const answers = new Map<string, Promise<string>>();
  return {
    ...vault,
    async send(request, options) {
      const { method, path, query = '' } = request;
      if (method !== 'GET' || path.startsWith('auth/')) {
        const text = 'an entry of the access file can only read a stored secret';
        throw unusable('not-for-all', text);
      }
      return await answers.getOrInsertComputed(`${path}?${query}`, () =>
        vault.send(request, options),
      );
    },
  };
}

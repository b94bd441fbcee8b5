import type { Clock } from '../../../src/shared/base/clock.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../src/shared/vault/client/vault-error.ts';
import { type KvVersion, NO_VERSION } from '../../../src/shared/wire/versions.ts';

interface StoredVersion extends KvVersion {
  readonly value: string;
  isDeleted?: boolean;
}

export const CREDS = 'database/creds/web';

/** The versions of the engine `secret/`, and the leases of `CREDS`, on virtual time. test/integration/rollout-versions.test.ts has the real one. */
export class ModelKv {
  isDown = false;
  isDatabaseDown = false;
  /** When each lease ends, by the last part of its ID. To revoke a lease, delete it. */
  readonly leases = new Map<string, number>();
  /** By name, such as `apps/shop/api`. */
  readonly latest = new Map<string, StoredVersion>();
  /** The values that no longer work at their source. */
  readonly revoked = new Set<string>();
  readonly denied = new Set<string>();
  readonly requests: { readonly path: string; readonly at: number }[] = [];
  readonly #clock: Clock;
  readonly #written = new Map<string, StoredVersion>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly client: VaultClient = {
    send: async (request) => JSON.stringify({ data: this.#answer(request) }),
    close() {},
  };

  put(name: string, value = 'good'): void {
    const version = (this.latest.get(name)?.version ?? 0) + 1;
    const stored = { version, createdAt: this.#clock.wallClock(), value };
    this.latest.set(name, stored);
    this.#written.set(`${name} ${version}`, stored);
  }

  /** `vault kv delete` */
  delete(name: string): void {
    const latest = this.latest.get(name);
    if (latest) latest.isDeleted = true;
  }

  /** `vault kv destroy` of all versions but the latest, which is also what `max_versions=1` leads to. */
  destroyEarlier(name: string): void {
    for (const one of this.versionsOf(name)) one.isDeleted ||= one !== this.latest.get(name);
  }

  versionsOf(name: string): StoredVersion[] {
    const length = this.latest.get(name)?.version ?? 0;
    return Array.from({ length }, (_, at) => this.#written.get(`${name} ${at + 1}`) ?? []).flat();
  }

  /** What an init container gets: the pinned version if Vault still has it, and otherwise the latest. */
  read(name: string, pin?: KvVersion): StoredVersion {
    const pinned = this.#written.get(`${name} ${pin?.version}`);
    if (pinned && pinned.createdAt === pin?.createdAt && !pinned.isDeleted) return pinned;
    const latest = pin?.version === 0 ? undefined : this.latest.get(name);
    return latest === undefined || latest.isDeleted ? { ...NO_VERSION, value: 'missing' } : latest;
  }

  hasLease(key: string): boolean {
    return this.#clock.wallClock() < (this.leases.get(key) ?? 0);
  }

  #answer({ name, path }: VaultRequest): object {
    this.requests.push({ path, at: this.#clock.now() });
    if (this.isDown) throw new RetryableVaultError('unavailable', name, 'Vault is sealed');
    if (path === 'auth/token/lookup-self') return { policies: [], ttl: 60, creation_ttl: 60 };
    if (this.denied.has(path)) throw new FinalVaultError('denied', name, 'permission denied');
    const keys = path.endsWith(`/${CREDS}/`)
      ? [...this.leases.keys()].filter((key) => this.hasLease(key))
      : [];
    if (keys.length > 0) return { keys };
    const secret = path.replace(/^.*?secret\/metadata\//, '');
    const latest = this.latest.get(secret);
    if (latest === undefined) throw new FinalVaultError('missing', name, 'HTTP 404');
    const versions = [...this.versionsOf(secret), latest].map(
      ({ version, createdAt, isDeleted }) => {
        const created_time = new Date(createdAt).toISOString();
        return [version, { created_time, deletion_time: isDeleted ? created_time : '' }];
      },
    );
    return { current_version: latest.version, versions: Object.fromEntries(versions) };
  }
}

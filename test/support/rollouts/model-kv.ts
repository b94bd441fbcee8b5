import type { Clock } from '../../../src/shared/base/clock.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../src/shared/vault/client/vault-error.ts';
import { type KvVersion, leaseListPath, NO_VERSION } from '../../../src/shared/wire/versions.ts';

interface StoredVersion extends KvVersion {
  readonly value: string;
  isDeleted?: boolean;
}

export const CREDS = 'database/creds/web';
/** A second lease, which an app holds but hardly uses. */
export const SPARE_CREDS = 'aws/creds/web';

/** The versions of the engine `secret/`, and the leases of `CREDS`, on virtual time. test/integration/rollout-versions.test.ts has the real one. */
export class ModelKv {
  isDown = false;
  /** Vault denies each request of the controllers. Pods still get their secrets. */
  isTokenExpired = false;
  /** Vault can't create users. Those that exist still work. */
  isDatabaseDown = false;
  /** When the user of each lease ends, by the last part of its ID. To revoke a lease, delete it. */
  readonly leases = new Map<string, number>();
  /** The leases that a restore has removed from Vault, and not from the database. */
  readonly forgotten = new Set<string>();
  /** The leases of `SPARE_CREDS`. Undefined while its engine is disabled. */
  spareLeases: Set<string> | undefined = new Set();
  /** By name, such as `apps/shop/api`. */
  readonly latest = new Map<string, StoredVersion>();
  /** The values that no longer work at their source. */
  readonly revoked = new Set<string>();
  readonly denied = new Set<string>();
  readonly requests: { readonly path: string; readonly at: number }[] = [];
  readonly #clock: Clock;
  readonly #written = new Map<string, StoredVersion>();
  /** What the controllers' standby knew when its replication stalled. Pods reach the active node. */
  #stalled: { readonly leases: Record<string, string[]>; readonly at: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly client: VaultClient = {
    send: async (request, options) => {
      const data = this.#answer(request);
      if (!request.wrappingTtlSeconds) return JSON.stringify({ data });
      options?.onIndex?.('the latest');
      return JSON.stringify({ wrap_info: { token: 'marker' } });
    },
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

  readNumber(name: string, version: number): StoredVersion {
    const stored = this.#written.get(`${name} ${version}`);
    return stored && !stored.isDeleted ? stored : { ...NO_VERSION, value: 'missing' };
  }

  hasLease(key: string): boolean {
    return this.#clock.wallClock() < (this.leases.get(key) ?? 0);
  }

  restore(): void {
    for (const key of this.leases.keys()) this.forgotten.add(key);
    this.spareLeases?.clear();
  }

  /** What a restore does to a version that was written after the snapshot. The next write reuses its number. */
  takeBack(name: string): void {
    const version = this.latest.get(name)?.version ?? 0;
    const earlier = this.#written.get(`${name} ${version - 1}`);
    if (earlier === undefined) return;
    this.#written.delete(`${name} ${version}`);
    this.latest.set(name, earlier);
  }

  get isStalled(): boolean {
    return this.#stalled !== undefined;
  }

  set isStalled(isStalled: boolean) {
    const known = this.#stalled ?? { leases: this.#listedLeases(), at: this.#clock.wallClock() };
    this.#stalled = isStalled ? known : undefined;
  }

  #listedLeases(): Record<string, string[]> {
    const isListed = (key: string) => this.hasLease(key) && !this.forgotten.has(key);
    return {
      [leaseListPath(CREDS)]: [...this.leases.keys()].filter(isListed),
      [leaseListPath(SPARE_CREDS)]: [...(this.spareLeases ?? [])],
    };
  }

  #answer({ name, path, index }: VaultRequest): object {
    const stalled = this.#stalled;
    this.requests.push({ path, at: this.#clock.now() });
    if (this.isDown) throw new RetryableVaultError('unavailable', name, 'Vault is sealed');
    if (this.isTokenExpired) throw new FinalVaultError('denied', name, 'permission denied');
    if (stalled && index)
      throw new RetryableVaultError('unavailable', name, 'HTTP 429', { status: 429 });
    if (/^sys\/(internal|wrapping)\//.test(path)) return {};
    if (path === 'auth/token/lookup-self') return { policies: [], ttl: 60, creation_ttl: 60 };
    if (this.denied.has(path)) throw new FinalVaultError('denied', name, 'permission denied');
    const keys = (stalled?.leases ?? this.#listedLeases())[path] ?? [];
    if (keys.length > 0) return { keys };
    const secret = path.replace(/^.*?secret\/metadata\//, '');
    const isKnown = ({ createdAt }: KvVersion) => createdAt <= (stalled?.at ?? Infinity);
    const known = this.versionsOf(secret).filter(isKnown);
    const latest = stalled ? known.at(-1) : this.latest.get(secret);
    if (latest === undefined) throw new FinalVaultError('missing', name, 'HTTP 404');
    const versions = [...known, latest].map(({ version, createdAt, isDeleted }) => {
      const created_time = new Date(createdAt).toISOString();
      return [version, { created_time, deletion_time: isDeleted ? created_time : '' }];
    });
    return { current_version: latest.version, versions: Object.fromEntries(versions) };
  }
}

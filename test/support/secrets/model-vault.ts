import { type Clock, pause } from '../../../src/shared/base/clock.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../src/shared/vault/client/vault-error.ts';
import type { ClientToken } from '../../../src/shared/vault/token.ts';

/** All times are in seconds. */
export interface Lifetimes {
  readonly lease: number;
  readonly maxLease: number;
  readonly token: number;
  readonly maxToken: number;
}

interface Life {
  endsAt: number;
  readonly lastAt: number;
}

/** Tokens, KV secrets below `secret/data/`, certificates, and database users below `database/creds/`, on virtual time. */
export class ModelVault {
  isAway = false;
  lacksDefaultPolicy = false;
  /** Whether its tokens cannot be renewed, and have no accessor. */
  issuesBatchTokens = false;
  /** The only service account token that can log in. */
  acceptedJwt = 'first-jwt';
  /** The paths that the policy denies. */
  readonly denied = new Set<string>();
  /** The paths of database roles that don't exist. */
  readonly missingRoles = new Set<string>();
  /** The paths that get a 504, which doesn't tell the client whether the request was carried out. */
  readonly failing = new Set<string>();
  /** How long the database takes to create a user. */
  createsUserInMs = 0;
  /** The path prefixes that are denied to tokens created from now on. Earlier tokens keep their own list. */
  roleLacks: readonly string[] = [];
  readonly #lacks = new Map<Life, readonly string[]>();
  readonly kv = new Map<string, Readonly<Record<string, string | null>>>();
  /** Added to the metadata of every KV secret. */
  kvMetadata: object = {};
  readonly tokens = new Map<string, Life>();
  /** The leases, keyed by the name of their database user. */
  readonly leases = new Map<string, Life & { readonly token: Life; readonly path: string }>();
  readonly requests: string[] = [];
  /** Gives each new user its password. */
  passwordOf = (user: string) => `password-of-${user}`;
  #certificates = 0;
  readonly #clock: Clock;
  readonly #lifetimes: Lifetimes;

  constructor(clock: Clock, lifetimes: Partial<Lifetimes> = {}) {
    this.#clock = clock;
    this.#lifetimes = {
      lease: 3_600,
      maxLease: 86_400,
      token: 3_600,
      maxToken: Infinity,
      ...lifetimes,
    };
  }

  readonly client: VaultClient = {
    send: async (request) => {
      if (this.createsUserInMs > 0 && request.path.startsWith('database/creds/'))
        await pause(this.#clock, this.createsUserInMs);
      return JSON.stringify(this.#answer(request));
    },
    close() {},
  };

  logIn(): ClientToken {
    const { token: leaseDurationSeconds, maxToken } = this.#lifetimes;
    const name = `hvs.token-${this.tokens.size + 1}`;
    const life = this.#life(leaseDurationSeconds, maxToken);
    this.tokens.set(name, life);
    this.#lacks.set(life, this.roleLacks);
    const accessor = this.issuesBatchTokens ? '' : `accessor-${this.tokens.size}`;
    const { lacksDefaultPolicy } = this;
    return {
      token: new Secret(name),
      accessor,
      leaseDurationSeconds,
      renewable: !this.issuesBatchTokens,
      uses: 0,
      lacksDefaultPolicy,
    };
  }

  /** Whether the database knows this user. */
  hasUser(user: string): boolean {
    const lease = this.leases.get(user);
    return this.#isAlive(lease) && this.#isAlive(lease?.token);
  }

  users(): string[] {
    return [...this.leases.keys()].filter((user) => this.hasUser(user));
  }

  /** Deletes the policy that lets the existing tokens use a mount. */
  deletePolicyOf(mount: string): void {
    for (const [token, lacks] of this.#lacks) this.#lacks.set(token, [...lacks, mount]);
  }

  validTokens(): string[] {
    return [...this.tokens].filter(([, life]) => this.#isAlive(life)).map(([name]) => name);
  }

  revokeAll(what: 'leases' | 'tokens'): void {
    for (const life of this[what].values()) life.endsAt = Math.min(life.endsAt, this.#clock.now());
  }

  #answer({ name, path, token: sent, body = {} }: VaultRequest): object {
    const { lease: leaseTtl, maxLease, token: tokenTtl, maxToken } = this.#lifetimes;
    this.requests.push(path);
    if (this.isAway) throw new RetryableVaultError('unreachable', name, 'no answer');
    if (this.failing.has(path))
      throw new RetryableVaultError('unavailable', name, 'HTTP 504', {
        maybeDone: true,
        status: 504,
      });
    if (path === 'auth/kubernetes/login') return this.#answerLogin(name, body);
    // Vault ignores the token on this path.
    if (path === 'pki/cert/ca') return { data: { certificate: 'public' } };
    const token = this.tokens.get(sent instanceof Secret ? sent.reveal() : '');
    const lacks = (at: string) =>
      token && this.#lacks.get(token)?.some((one) => at.startsWith(one));
    const isDenied = (at: string) => this.denied.has(at) || lacks(at);
    if (!token || !this.#isAlive(token) || isDenied(path)) {
      throw new FinalVaultError('denied', name, 'HTTP 403: permission denied');
    }
    if (lacks(path.replace('sys/internal/ui/mounts/', ''))) {
      throw new FinalVaultError(
        'denied',
        name,
        'HTTP 403: preflight capability check returned 403',
        { reason: 'mount-denied' },
      );
    }
    if (path === 'sys/capabilities-self') {
      const rights = (at: string) => [at, isDenied(at) ? ['deny'] : ['read', 'update']];
      return { data: Object.fromEntries((body['paths'] as string[]).map(rights)) };
    }
    const period = maxToken === Infinity ? tokenTtl : 0;
    if (path === 'auth/token/lookup-self') {
      const id = (sent as Secret).reveal();
      return {
        data: { id, policies: ['default'], ttl: this.#ttl(token), creation_ttl: tokenTtl, period },
      };
    }
    if (path === 'auth/token/renew-self') {
      const ttl = this.#renew(token, period || Number(body['increment'] ?? tokenTtl));
      return { auth: { lease_duration: ttl, renewable: true } };
    }
    if (path === 'auth/token/revoke-self') return { ttl: this.#renew(token, 0) };
    if (path === 'auth/token/create') {
      const child = this.logIn().token.reveal();
      return { auth: { client_token: child, lease_duration: tokenTtl, policies: ['default'] } };
    }
    if (path.startsWith('sys/internal/ui/mounts/auth/'))
      return { data: { type: 'token', path: 'auth/token/' } };
    if (path.startsWith('sys/leases/')) return this.#answerForLease(name, path, body);
    if (path.startsWith('sys/internal/ui/mounts/database/'))
      return { data: { type: 'database', path: 'database/' } };
    if (path.startsWith('sys/internal/ui/mounts/pki/'))
      return { data: { type: 'pki', path: 'pki/' } };
    if (path.startsWith('sys/internal/ui/mounts/')) {
      return { data: { type: 'kv', path: 'secret/', options: { version: '2' } } };
    }
    if (this.missingRoles.has(path))
      throw new FinalVaultError('rejected', name, 'HTTP 400: unknown role', {
        reason: 'role-missing',
      });
    if (path.startsWith('pki/issue/')) {
      this.#certificates += 1;
      const expiration = Math.floor(this.#clock.wallClock() / 1_000) + leaseTtl;
      return { data: { serial_number: String(this.#certificates), expiration } };
    }
    if (path.startsWith('database/creds/')) {
      const username = `user-${this.leases.size + 1}`;
      this.leases.set(username, { ...this.#life(leaseTtl, maxLease), token, path });
      const data = { username, password: this.passwordOf(username), host: 'db' };
      return { lease_id: `${path}/${username}`, lease_duration: leaseTtl, renewable: true, data };
    }
    const data = this.kv.get(path.replace('secret/data/', ''));
    if (data === undefined) throw new FinalVaultError('missing', name, 'HTTP 404');
    return { data: { data, metadata: { version: 1, ...this.kvMetadata } } };
  }

  #answerLogin(name: string, { jwt }: Readonly<Record<string, unknown>>): object {
    if (!(jwt instanceof Secret) || jwt.reveal() !== this.acceptedJwt) {
      throw new FinalVaultError('denied', name, 'HTTP 403: token is expired', {
        reason: 'wrong-time',
      });
    }
    const { token, leaseDurationSeconds: ttl, accessor, renewable } = this.logIn();
    return { auth: { client_token: token.reveal(), lease_duration: ttl, accessor, renewable } };
  }

  #answerForLease(name: string, path: string, body: Readonly<Record<string, unknown>>): object {
    const user = String(body['lease_id']).split('/').at(-1) ?? '';
    const lease = this.hasUser(user) ? this.leases.get(user) : undefined;
    const isLookup = path.endsWith('/lookup');
    if (!lease)
      throw new FinalVaultError('rejected', name, isLookup ? 'invalid lease' : 'lease not found', {
        reason: 'lease-gone',
      });
    if (isLookup) return { data: { ttl: this.#ttl(lease) } };
    return { lease_duration: this.#renew(lease, Number(body['increment'])) };
  }

  #life(ttl: number, maxTtl: number): Life {
    const now = this.#clock.now();
    return { endsAt: now + ttl * 1_000, lastAt: now + maxTtl * 1_000 };
  }

  #renew(life: Life, seconds: number): number {
    life.endsAt = Math.min(life.lastAt, this.#clock.now() + seconds * 1_000);
    return this.#ttl(life);
  }

  #ttl({ endsAt }: Life): number {
    return Math.floor((endsAt - this.#clock.now()) / 1_000);
  }

  #isAlive(life: Life | undefined): boolean {
    return life !== undefined && life.endsAt > this.#clock.now();
  }
}

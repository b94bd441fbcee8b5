/** The cluster's writer on virtual time. Its Vault lets each role read its own folder, and what `grants` adds. */

import { type Clock, stoppable } from '../../../src/shared/base/clock.ts';
import { createLog } from '../../../src/shared/base/logger.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../src/shared/vault/client/vault-error.ts';
import {
  type ClusterSecret,
  type EntrySpec,
  REFRESH_AT,
  type VaultSecret,
} from '../../../src/shared/wire/vault-secret.ts';
import { ClusterWriter } from '../../../src/writer/cluster/cluster-writer.ts';
import { HeldLogin } from '../../../src/writer/cluster/held-login.ts';
import { decodeObject, type ObjectsApi } from '../../../src/writer/cluster/objects-api.ts';
import { seededRandom } from '../seeded-random.ts';
import { WriterWorld } from './writer-world.ts';

const PREVIEWS = {
  name: 'previews',
  namespaces: ['pr-*'],
  folder: 'secret/previews',
  read: [],
  write: [],
};

interface Options {
  readonly secrets?: Record<string, ClusterSecret>;
  readonly ownNamespace?: string;
  readonly clock?: Clock;
  readonly isServed?: (namespace: string) => boolean;
}

export class ClusterWorld extends WriterWorld {
  /** By `NAMESPACE/NAME`. */
  readonly objects = new Map<string, VaultSecret>();
  readonly namespaces = new Set<string>();
  /** The policies of each role that exists. */
  readonly roles = new Map([['group_previews', 'own-folder']]);
  /** By policy, the prefixes of the paths that it allows. */
  readonly grants = new Map<string, string[]>([['writer', ['secret/data/shared/']]]);
  /** Each request to Vault as `ROLE PATH`. */
  readonly audit: string[] = [];
  /** Each as `NAMESPACE/NAME REASON`. */
  readonly events: string[] = [];
  readonly logLines: string[] = [];
  statusWrites = 0;
  /** How many of the next secret_ids fail in Vault's storage. */
  conflicts = 0;
  /** The writers see no change of an object until `catchUp`. */
  isWatchStalled = false;
  readonly #writers = new Set<ClusterWriter>();
  readonly #holders = new Map<string, { role: string; policies: string }>();
  #uids = 0;

  /** Starts a writer, and lets it list the objects. Its refresh is a minute. */
  async startWriter(options: Options = {}) {
    const clock = stoppable(this.clock);
    const timing = { clock, random: seededRandom(1) };
    const vault: VaultClient = { send: (request) => this.#ask(request), close() {} };
    const own = new HeldLogin(timing, vault, async () => this.#logIn('writer', 'writer'));
    const writer = new ClusterWriter({
      ...timing,
      log: createLog('debug', clock, (line) => this.logLines.push(line)),
      settings: { refreshMs: 60_000 },
      api: (...request) => this.api.send(...request),
      objects: this.#objectsApi,
      vault,
      vaultAddress: 'https://vault.test',
      own,
      ownRole: 'writer',
      ownNamespace: 'kubernetes-vault',
      roles: { mount: 'pods', policy: 'own-folder' },
      access: { folder: 'secret/apps', grants: [], groups: [PREVIEWS] },
      isServed: (namespace) => namespace !== 'unlisted',
      isReplaced: async () => false,
      secrets: {},
      ...options,
    });
    this.#writers.add(writer);
    for (const namespace of this.namespaces) writer.addNamespace(namespace);
    this.catchUp();
    await this.advanceSeconds(0);
    const kill = () => {
      this.#writers.delete(writer);
      clock.stop();
    };
    return Object.assign(writer, { kill });
  }

  catchUp(): void {
    this.isWatchStalled = false;
    for (const object of this.objects.values()) this.#notify(object);
  }

  /** Creates or changes an object. No time passes. */
  apply(id: string, spec: EntrySpec, refreshAt?: string): void {
    const [namespace, name] = id.split('/') as [string, string];
    const old = this.objects.get(id);
    const isSame = JSON.stringify(old?.spec) === JSON.stringify(spec);
    const metadata = {
      namespace,
      name,
      uid: old?.metadata.uid ?? `object-${++this.#uids}`,
      generation: (old?.metadata.generation ?? 0) + Number(!isSame),
      annotations: refreshAt === undefined ? {} : { [REFRESH_AT]: refreshAt },
    };
    const object = { metadata, spec, status: old?.status ?? { observedGeneration: -1 } };
    this.objects.set(id, object);
    this.#notify(object);
  }

  remove(id: string): void {
    const object = this.objects.get(id);
    this.objects.delete(id);
    if (object && !this.isWatchStalled)
      for (const writer of this.#writers) writer.deleteObject(decodeObject(object));
  }

  addNamespace(namespace: string): void {
    this.namespaces.add(namespace);
    for (const writer of this.#writers) writer.addNamespace(namespace);
  }

  /** As `STATUS REASON`, or undefined unless the condition is about the current spec. */
  stateOf(id: string): string | undefined {
    const { metadata, status } = this.objects.get(id) ?? {};
    const [ready] = status?.conditions ?? [];
    const isCurrent = ready && status?.observedGeneration === metadata?.generation;
    return isCurrent ? `${ready.status} ${ready.reason}` : undefined;
  }

  messageOf(id: string): string {
    return this.objects.get(id)?.status?.conditions?.[0]?.message ?? '';
  }

  dataOf(id: string): Record<string, string> | undefined {
    return this.api.secrets.get(id)?.values;
  }

  /** The roles of the tokens that are valid, without the writer's own. */
  loggedIn(): string[] {
    const roles = this.vault.validTokens().map((token) => this.#holders.get(token)?.role ?? '');
    return roles.filter((role) => role !== 'writer').sort();
  }

  #notify(object: VaultSecret): void {
    if (this.isWatchStalled) return;
    for (const writer of this.#writers) writer.setObject(decodeObject(structuredClone(object)));
  }

  readonly #objectsApi: ObjectsApi = {
    isReplaced: async ({ namespace, name, uid, generation }) => {
      const { metadata } = this.objects.get(`${namespace}/${name}`) ?? {};
      return metadata?.uid !== uid || metadata.generation !== generation;
    },
    writeStatus: async ({ namespace, name, uid }, status) => {
      const old = this.objects.get(`${namespace}/${name}`);
      if (old?.metadata.uid !== uid) return;
      this.statusWrites += 1;
      this.objects.set(`${namespace}/${name}`, { ...old, status });
      this.#notify({ ...old, status });
    },
    writeEvent: async ({ namespace, name }, { reason }) => {
      this.events.push(`${namespace}/${name} ${reason}`);
    },
  };

  #logIn(role: string, policies: string) {
    const login = this.vault.logIn();
    this.#holders.set(login.token.reveal(), { role, policies });
    return login;
  }

  async #ask(request: VaultRequest): Promise<string> {
    const { name, path, token, body = {} } = request;
    const sent = token instanceof Secret ? token.reveal() : '';
    const { role = 'nobody', policies = '' } = this.#holders.get(sent) ?? {};
    this.audit.push(`${role} ${path}`);
    if (this.vault.isAway || /^(?:sys|auth\/token)\//.test(path))
      return await this.askVault(request);
    if (path === 'auth/pods/login') {
      const wanted = (body['role_id'] as Secret).reveal();
      const login = this.#logIn(wanted, this.roles.get(wanted) ?? '');
      const auth = { client_token: login.token.reveal(), lease_duration: 86_400, renewable: true };
      return JSON.stringify({ auth });
    }
    const folder = role === 'group_previews' ? 'previews' : `apps/${role}`;
    const allowed = policies.split(',').flatMap((policy) => this.grants.get(policy) ?? []);
    allowed.push(role === 'writer' ? 'auth/pods/role/' : `secret/data/${folder}/`);
    const isValid = this.vault.validTokens().includes(sent);
    if (!isValid || this.vault.denied.has(path) || !allowed.some((one) => path.startsWith(one)))
      throw new FinalVaultError('denied', name, 'HTTP 403: permission denied');
    return role === 'writer' && path.startsWith('auth/')
      ? JSON.stringify(this.#aboutRole(request))
      : await this.askVault(request);
  }

  #aboutRole({ name, path }: VaultRequest): object {
    const [role = '', endpoint] = path.split('/').slice(3);
    if (endpoint === undefined) this.roles.set(role, 'own-folder');
    if (endpoint === 'secret-id' && this.conflicts-- > 0)
      throw new RetryableVaultError('unavailable', name, 'transaction commit failed', {
        status: 500,
      });
    const policies = this.roles.get(role);
    if (policies === undefined) throw new FinalVaultError('missing', name, 'HTTP 404');
    return { data: { role_id: role, secret_id: 'secret-id', token_policies: policies.split(',') } };
  }
}

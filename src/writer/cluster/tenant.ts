/** What the VaultSecrets of one namespace share. No token, answer or queue of one namespace ever serves another. */
import { concurrencyLimit, type InTurn } from '../../shared/base/concurrency-limit.ts';
import type { TokenBucket } from '../../shared/base/token-bucket.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { PodAccess } from '../../shared/wire/access.ts';
import { unusable } from '../entry-error.ts';
import type { KeeperDeps, Reading } from '../entry-keeper.ts';
import { MAX_SPEC_BYTES } from '../entry-spec.ts';
import { MAX_RUNNING_IN_LANE, retryBudget, type Schedule } from '../schedule.ts';
import type { CpuShare } from './cpu-share.ts';
import type { ClusterDeps, Urgency } from './deps.ts';
import { HeldLogin } from './held-login.ts';
import { logInAs } from './namespace-login.ts';
import { Readings } from './reading.ts';

const MIB = 2 ** 20;
/** Larger Secrets follow Vault all the same, but can't be restored while it is unavailable. */
const MAX_REMEMBERED_BYTES = 4 * MIB;
/** For one refresh. A template can read a hundred secrets, and a Secret can't hold more than 1 MiB of them. */
const MAX_READ_BYTES = 4 * MIB;
/** Each namespace has its own, so that one team's broken objects don't use up the others' retries. */
const RETRIES_PER_SECOND = 0.2;

/** An amount of memory, of which each object holds a part. */
export class Allowance {
  #left: number;

  constructor(bytes: number) {
    this.#left = bytes;
  }

  /** Returns what the caller holds afterwards: `wanted`, or 0 if that doesn't fit. */
  exchange(held: number, wanted: number): number {
    const granted = wanted <= this.#left + held ? wanted : 0;
    this.#left += held - granted;
    return granted;
  }
}

export interface TenantDeps extends ClusterDeps {
  readonly schedules: Readonly<Record<Urgency, Schedule>>;
  /** Has the writer's own token. */
  readonly writer: VaultClient;
  readonly signal: AbortSignal;
}

export interface LimitedReading extends Reading {
  /** Call this before each refresh. */
  restartCount(): void;
}

export class Tenant {
  readonly namespace: string;
  readonly specs: Allowance = new Allowance(MAX_SPEC_BYTES);
  readonly remembered: Allowance = new Allowance(MAX_REMEMBERED_BYTES);
  readonly retries: TokenBucket = retryBudget(RETRIES_PER_SECOND);
  readonly deps: TenantDeps;
  /** Shared by the namespaces of a group, because their team can create more of them. */
  readonly cpu: CpuShare;
  readonly environment: KeeperDeps['environment'];
  /** Undefined if the namespace isn't served. */
  readonly #access: PodAccess | undefined;
  readonly #lanes = { routine: newLane(), urgent: newLane() };
  #session: { readonly login: HeldLogin; readonly readings: Readings } | undefined;

  constructor(deps: TenantDeps, namespace: string, access: PodAccess | undefined, cpu: CpuShare) {
    this.deps = deps;
    this.namespace = namespace;
    this.cpu = cpu;
    this.#access = access;
    this.environment = { POD_NAMESPACE: namespace, VAULT_ADDR: deps.vaultAddress };
  }

  get folder(): string | undefined {
    return this.#access?.folder;
  }

  get isServed(): boolean {
    return this.#access !== undefined;
  }

  inTurn(urgency: Urgency, work: () => Promise<void>): Promise<void> {
    const { schedules, signal } = this.deps;
    return this.#lanes[urgency](async () => {
      // A team that has used up its share waits here, where it holds no place in the queue of all teams.
      await this.cpu.inTurn(() => {});
      await schedules[urgency].inTurn(work, signal);
    });
  }

  newReading(): LimitedReading {
    const { deps, cpu } = this;
    this.#session ??= this.#newSession();
    let bytes = 0;
    const send: VaultClient['send'] = async (request, options) => {
      const answer = await deps.vault.send(request, options);
      cpu.countAnswer(answer.length);
      bytes += answer.length;
      if (bytes <= MAX_READ_BYTES) return answer;
      throw unusable('reads-too-much', 'the entry reads more than 4 MiB from Vault');
    };
    const reading = this.#session.readings.create({ ...deps.vault, send });
    const restartCount = () => {
      bytes = 0;
    };
    return { ...reading, inCpuTurn: cpu.inTurn, restartCount };
  }

  /** Call this when the namespace's last object is gone, so that a preview leaves no token behind. */
  async logOut(): Promise<void> {
    await this.#session?.login.revoke();
  }

  #newSession(): { login: HeldLogin; readings: Readings } {
    const { deps, namespace } = this;
    if (this.#access === undefined) throw new Error(`the namespace ${namespace} isn't served`);
    const { vault, writer, roles } = deps;
    const { role, folder } = this.#access;
    const login = new HeldLogin(deps, vault, () => logInAs(writer, roles, namespace, role));
    // A denial then comes with the grant that the namespace needs.
    const serviceAccountLogin = { gets: 'role-id', namespace, folder: `${folder}/` } as const;
    return { login, readings: new Readings(deps, login, { vault, role, serviceAccountLogin }) };
  }
}

function newLane(): InTurn {
  return concurrencyLimit(MAX_RUNNING_IN_LANE);
}

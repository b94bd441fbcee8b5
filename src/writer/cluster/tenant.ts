/** What the VaultSecrets of one namespace share. No token or answer of one namespace ever serves another. */
import type { Environment } from '../../shared/base/user-text.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { PodAccess } from '../../shared/wire/access.ts';
import { unusable } from '../entry-error.ts';
import type { Reading } from '../entry-keeper.ts';
import type { WorkDeps } from './deps.ts';
import { HeldLogin } from './held-login.ts';
import { logInAs } from './namespace-login.ts';
import { Readings } from './reading.ts';
import type { Team } from './team.ts';

/** For one refresh. A template can read a hundred secrets, and a Secret can't hold more than 1 MiB of them. */
const MAX_READ_BYTES = 4 * 2 ** 20;

export interface LimitedReading extends Reading {
  /** Call this before each refresh. */
  begin(): Promise<void>;
}

interface Session {
  readonly login: HeldLogin;
  readonly readings: Readings;
}

export class Tenant {
  readonly deps: WorkDeps;
  readonly team: Team;
  readonly environment: Environment;
  readonly #namespace: string;
  /** Undefined if the namespace isn't served. */
  readonly #access: PodAccess | undefined;
  #session: Session | undefined;

  constructor(deps: WorkDeps, team: Team, namespace: string, access: PodAccess | undefined) {
    this.deps = deps;
    this.team = team;
    this.environment = { POD_NAMESPACE: namespace, VAULT_ADDR: deps.vaultAddress };
    this.#namespace = namespace;
    this.#access = access;
  }

  get folder(): string | undefined {
    return this.#access?.folder;
  }

  get isServed(): boolean {
    return this.#access !== undefined;
  }

  /** Whether an entry has put the namespace's token into a Secret, where an app may be using it. */
  get hasSharedToken(): boolean {
    return this.#session?.readings.hasReadOwnToken === true;
  }

  newReading(): LimitedReading {
    const { vault } = this.deps;
    const { cpu } = this.team;
    this.#session ??= this.#newSession();
    const { readings } = this.#session;
    let bytes = 0;
    const send: VaultClient['send'] = async (request, options) => {
      const answer = await vault.send(request, options);
      cpu.countAnswer(answer.length);
      bytes += answer.length;
      if (bytes <= MAX_READ_BYTES) return answer;
      throw unusable('reads-too-much', 'the entry reads more than 4 MiB from Vault');
    };
    const reading = readings.create({ ...vault, send });
    const meter = cpu.newMeter();
    return {
      ...reading,
      guard: (requested) => meter.without(() => reading.guard(requested)),
      inCpuTurn: (compute) => meter.without(() => cpu.inTurn(compute)),
      begin() {
        bytes = 0;
        meter.reset();
        return readings.forgetReplacedToken(reading);
      },
    };
  }

  async logOut(): Promise<void> {
    await this.#session?.login.revoke();
  }

  #newSession(): Session {
    const [deps, namespace] = [this.deps, this.#namespace];
    if (this.#access === undefined) throw new Error(`the namespace ${namespace} isn't served`);
    const { vault, writer, roles } = deps;
    const { role, folder } = this.#access;
    const login = new HeldLogin(deps, vault, () => logInAs(writer, roles, namespace, role));
    // A denial then comes with the grant that the namespace needs.
    const serviceAccountLogin = { gets: 'role-id', namespace, folder: `${folder}/` } as const;
    return { login, readings: new Readings(deps, login, { vault, role, serviceAccountLogin }) };
  }
}

import type { Clock, Random } from '../../../src/shared/base/clock.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import { checkAnswer, RetryableVaultError } from '../../../src/shared/vault/client/vault-error.ts';
import type { Handler } from '../../embedded/exchange.ts';
import { type FaultPlan, faultPlan, withFaults } from '../../embedded/faults.ts';
import { askWhole, type WholeAnswer } from '../../embedded/in-memory.ts';
import { vaultHandler } from '../../embedded/vault-server/handler.ts';
import { createVaultServer, type VaultServer } from '../../embedded/vault-server/vault-server.ts';
import { vaultRequest } from '../../support/sim-requests.ts';
import { type SimProcess, toProcess } from '../sim-process.ts';

export const ROLES = ['web', 'db', 'queue'];
export const ROLE_ID = (role: string) => `role-id-of-${role}`;
const ROOT = 'root-token-of-the-simulation';
export const CONTROLLERS_TOKEN = new Secret(ROOT);
const ADDRESS = 'https://vault:8200';
const DEADLINE_MS = 10_000;
/** The delay in one direction. */
const LATENCY_MS = { least: 1, spread: 4 };

/** An embedded Vault behind a simulated network. */
export class SimVault {
  readonly server: VaultServer;
  readonly faults: FaultPlan;
  /** Connections are refused. */
  isAway = false;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #handler: Handler;

  constructor(clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
    this.server = createVaultServer(clock, random, ROOT);
    this.faults = faultPlan(random);
    this.#handler = withFaults(vaultHandler(this.server), this.faults, clock);
    const post = (path: string, body: Record<string, unknown>) =>
      this.server.call({ method: 'POST', path, token: ROOT, body });
    post('sys/auth/approle', { type: 'approle' });
    for (const role of ROLES) {
      post(`auth/approle/role/${role}`, { token_policies: ['default'], token_ttl: '1h' });
      post(`auth/approle/role/${role}/role-id`, { role_id: ROLE_ID(role) });
    }
  }

  /** The accessors of all existing secret_ids. */
  accessors(): string[] {
    return ROLES.flatMap((role) => {
      const path = `auth/approle/role/${role}/secret-id`;
      const { body } = this.server.call({ method: 'LIST', path, token: ROOT });
      return (body as { data?: { keys: string[] } }).data?.keys ?? [];
    });
  }

  /** A client over that network. Without a process, it never stops. While `isCutOff`, its packets are dropped. */
  client(own: Secret | undefined, process?: SimProcess, isCutOff = () => false): VaultClient {
    const send: VaultClient['send'] = async (request, { deadlineMs = DEADLINE_MS } = {}) => {
      const token = request.token === 'none' ? undefined : (request.token ?? own);
      const work = this.#roundTrip(request, token, deadlineMs, isCutOff());
      const { status, body } = await (process === undefined ? work : toProcess(process, work));
      const answer = { origin: ADDRESS, status, location: undefined, body };
      return checkAnswer(request.name, answer, token === undefined ? [] : [token], request.path);
    };
    return { send, close: () => {} };
  }

  #roundTrip(
    request: VaultRequest,
    token: Secret | undefined,
    deadlineMs: number,
    isDropped: boolean,
  ) {
    const { promise, resolve, reject } = Promise.withResolvers<WholeAnswer>();
    const fail = (detail: string, maybeDone: boolean) =>
      reject(new RetryableVaultError('unreachable', request.name, detail, { maybeDone }));
    const late = () => fail('timed out waiting for an answer', true);
    const cancelDeadline = this.#clock.callAt(this.#clock.now() + deadlineMs, late);
    this.#later(() => {
      if (isDropped) return;
      if (this.isAway) return fail('ECONNREFUSED', false);
      askWhole(this.#handler, vaultRequest(request, token)).then(
        (answer) => this.#later(() => resolve(answer)),
        () => this.#later(() => fail('ECONNRESET', true)),
      );
    });
    return promise.finally(cancelDeadline);
  }

  #later(run: () => void): void {
    const { least, spread } = LATENCY_MS;
    this.#clock.callAt(this.#clock.now() + least + this.#random() * spread, run);
  }
}

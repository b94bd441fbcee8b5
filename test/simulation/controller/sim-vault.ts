import type { Clock } from '../../../src/base/clock.ts';
import type { Random } from '../../../src/base/random.ts';
import { Secret } from '../../../src/base/secret.ts';
import type { VaultClient, VaultRequest } from '../../../src/vault/client/vault-client.ts';
import { checkAnswer, RetryableVaultError } from '../../../src/vault/client/vault-error.ts';
import { type FaultPlan, faultPlan, withFaults } from '../../embedded/faults.ts';
import { askWhole, type WholeAnswer } from '../../embedded/in-memory.ts';
import { vaultHandler } from '../../embedded/vault-server/handler.ts';
import { createVaultServer, type VaultServer } from '../../embedded/vault-server/vault-server.ts';
import { vaultRequest } from '../../support/sim-requests.ts';
import { type SimProcess, toProcess } from '../sim-process.ts';

/** An embedded Vault behind a simulated network. */
export interface SimVault {
  readonly server: VaultServer;
  readonly faults: FaultPlan;
  /** Connections are refused. */
  isAway: boolean;
  /** The number of requests. */
  readonly requests: () => number;
  /** The accessors of all existing secret_ids. */
  accessors(): string[];
  /** A client over that network. Without a process, it never stops. */
  client(token: Secret | undefined, process?: SimProcess): VaultClient;
}

export const ROLES = ['web', 'db', 'queue'];
export const ROLE_ID = (role: string) => `role-id-of-${role}`;
const ROOT = 'root-token-of-the-simulation';
const ADDRESS = 'https://vault:8200';
const DEADLINE_MS = 10_000;
/** The delay in one direction. */
const LATENCY_MS = { least: 1, spread: 4 };

export function simVault(clock: Clock, random: Random): SimVault {
  const server = createVaultServer(clock, random, ROOT);
  const faults = faultPlan(random);
  const handler = withFaults(vaultHandler(server), faults, clock);
  const call = (path: string, body: Record<string, unknown>) =>
    server.call({ method: 'POST', path, token: ROOT, wrapTtl: undefined, body, peer: '10.0.0.1' });
  call('sys/auth/approle', { type: 'approle' });
  for (const role of ROLES) {
    call(`auth/approle/role/${role}`, { token_policies: ['default'], token_ttl: '1h' });
    call(`auth/approle/role/${role}/role-id`, { role_id: ROLE_ID(role) });
  }
  let requests = 0;
  const later = (run: () => void) =>
    clock.callAt(clock.now() + LATENCY_MS.least + random() * LATENCY_MS.spread, run);

  const roundTrip = (request: VaultRequest, token: Secret | undefined, deadlineMs: number) =>
    new Promise<WholeAnswer>((resolve, reject) => {
      const cancelDeadline = clock.callAt(clock.now() + deadlineMs, () =>
        fail('timed out waiting for an answer', true),
      );
      const fail = (detail: string, maybeDone: boolean) =>
        reject(new RetryableVaultError('unreachable', request.name, detail, { maybeDone }));
      later(() => {
        if (vault.isAway) return fail('ECONNREFUSED', false);
        requests += 1;
        askWhole(handler, vaultRequest(request, token)).then(
          (answer) =>
            later(() => {
              cancelDeadline();
              resolve(answer);
            }),
          () => later(() => fail('ECONNRESET', true)),
        );
      });
    });

  const vault: SimVault = {
    server,
    faults,
    isAway: false,
    requests: () => requests,
    accessors: () =>
      ROLES.flatMap((role) => {
        const path = `auth/approle/role/${role}/secret-id`;
        const { body } = server.call({ ...LISTING, path });
        const { data } = JSON.parse(JSON.stringify(body)) as { data?: { keys: string[] } };
        return data?.keys ?? [];
      }),
    client: (own, process) => ({
      async send(request, { deadlineMs = DEADLINE_MS } = {}) {
        const token = request.token === 'none' ? undefined : (request.token ?? own);
        const work = roundTrip(request, token, deadlineMs);
        const { status, body } = await (process === undefined ? work : toProcess(process, work));
        const secrets = token === undefined ? [] : [token];
        return checkAnswer(
          request.name,
          { origin: ADDRESS, status, location: undefined, body },
          secrets,
        );
      },
      close: () => {},
    }),
  };
  return vault;
}

const LISTING = {
  method: 'LIST',
  token: ROOT,
  wrapTtl: undefined,
  body: {},
  peer: '10.0.0.1',
} as const;

export const CONTROLLERS_TOKEN = new Secret(ROOT);

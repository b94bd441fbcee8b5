import type { Clock } from '../../../src/shared/base/clock.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import type {
  CallOptions,
  VaultClient,
  VaultRequest,
} from '../../../src/shared/vault/client/vault-client.ts';
import { checkAnswer, RetryableVaultError } from '../../../src/shared/vault/client/vault-error.ts';
import type { Handler } from '../../embedded/exchange.ts';
import { faultPlan, withFaults } from '../../embedded/faults.ts';
import { ask } from '../../embedded/in-memory.ts';
import type { Fields } from '../../embedded/vault-server/call.ts';
import { vaultHandler } from '../../embedded/vault-server/handler.ts';
import { createVaultServer } from '../../embedded/vault-server/vault-server.ts';
import { seededRandom } from '../seeded-random.ts';
import { vaultRequest } from '../sim-requests.ts';

const ORIGIN = 'https://vault.test:8200';
const ROOT = 'root-of-the-test';
const DEADLINE_MS = 10_000;

export type InMemoryVault = ReturnType<typeof inMemoryVault>;

/** The embedded Vault without a network, on virtual time. */
export function inMemoryVault(clock: Clock) {
  const random = seededRandom(1);
  const server = createVaultServer(clock, random, ROOT);
  const faults = faultPlan(random);
  const handler = withFaults(vaultHandler(server), faults, clock);
  const requests: { at: number; path: string }[] = [];
  const client: VaultClient = {
    send(request, options) {
      requests.push({ at: clock.now(), path: request.path });
      return send(handler, clock, request, options);
    },
    close: () => {},
  };
  const asRoot = (method: 'GET' | 'POST', path: string, body: object = {}): Fields => {
    const reply = server.call({ method, path, token: ROOT, body: { ...body } });
    if (reply.status > 299) throw new Error(`${method} ${path}: ${JSON.stringify(reply)}`);
    return typeof reply.body === 'object' ? reply.body : {};
  };
  return {
    client,
    faults,
    server,
    /** The requests through `client`, with their times. */
    requests,
    askedAt: (path: string) => requests.filter((one) => one.path === path).map(({ at }) => at),
    /** A request with the root token and without faults. Returns the answer's body. */
    asRoot,
    accepts: (token: string) =>
      server.call({ method: 'GET', path: 'auth/token/lookup-self', token }).status === 200,
    revoke: (token: string) => void asRoot('POST', 'auth/token/revoke', { token }),
  };
}

export function send(
  handler: Handler,
  clock: Clock,
  request: VaultRequest,
  { deadlineMs = DEADLINE_MS, signal }: CallOptions = {},
): Promise<string> {
  const { name, token } = request;
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const unreachable = (words: string) =>
    reject(new RetryableVaultError('unreachable', name, words, { maybeDone: true }));
  const chunks: Buffer[] = [];
  let status = 0;
  const sent = token instanceof Secret ? token : undefined;
  const hangUp = ask(handler, vaultRequest(request, sent), {
    head: (answered) => {
      status = answered;
    },
    bytes: (bytes) => chunks.push(bytes),
    end: () => {
      const text = Buffer.concat(chunks).toString();
      try {
        resolve(
          checkAnswer(
            name,
            { origin: ORIGIN, status, location: undefined, body: text },
            [],
            request.path,
          ),
        );
      } catch (error) {
        reject(error);
      }
    },
    lost: () => unreachable('the connection was lost'),
  });
  const cancel = clock.callAt(clock.now() + deadlineMs, () => {
    unreachable('timed out waiting for an answer');
    hangUp();
  });
  signal?.addEventListener('abort', () => reject(signal.reason), { once: true });
  return promise.finally(cancel);
}

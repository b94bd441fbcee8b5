import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { type Files, nodeFiles } from '../../../src/pod/base/files.ts';
import type { Machine } from '../../../src/pod/context/pod.ts';
import { run } from '../../../src/pod/init-container.ts';
import type { LogIn } from '../../../src/pod/login/login.ts';
import { planPodSecrets } from '../../../src/pod/secrets/secret-files.ts';
import { type Endpoint, type HttpReply, pathOf } from '../../../src/pod/server/server.ts';
import { asksForSecrets } from '../../../src/pod/settings/settings.ts';
import type { Clock } from '../../../src/shared/base/clock.ts';
import { Secret } from '../../../src/shared/base/secret.ts';
import { type Environment, readTextSync } from '../../../src/shared/base/user-text.ts';
import type { VaultClient } from '../../../src/shared/vault/client/vault-client.ts';
import type { ClientToken } from '../../../src/shared/vault/token.ts';
import { seededRandom } from '../seeded-random.ts';
import type { InMemoryVault } from '../vault/in-memory-vault.ts';

interface VirtualPodOptions {
  readonly clock: Clock;
  readonly vault: VaultClient;
  readonly environment: Environment;
  readonly files?: Files;
  readonly address?: string;
  /** The CA that comes with the push. */
  readonly ca?: string;
  readonly memoryLimit?: Machine['memoryLimit'] | undefined;
  readonly onExit?: () => void;
  /** Replaces the code for files and variables. */
  readonly planPodSecrets?: Machine['planPodSecrets'];
  /** If this is set, it supplies the token, and the test does not need to call `logIn`. */
  readonly newToken?: (timeoutAt: number) => Promise<ClientToken>;
  /** Whether the container exchanges the pushes that it gets, so that the test supplies no token. */
  readonly exchangesPushes?: boolean;
}

/**
 * Runs the whole init container once on virtual time. Without VAULT_ROLE, the test supplies a token instead of a push.
 */
export function virtualPod(options: VirtualPodOptions) {
  const { clock, vault, environment, files = nodeFiles, newToken } = options;
  const lines: { level: string; msg: string }[] = [];
  const terminations: string[] = [];
  const endpoints = new Map<string, Endpoint>();
  const sigterm = Promise.withResolvers<number>();
  const token = Promise.withResolvers<ClientToken>();
  const machine: Machine = {
    clock,
    random: seededRandom(3),
    environment: {
      VAULT_ROLE_ID: environment['VAULT_ROLE'] ? '' : 'role-id',
      VAULT_ADDR: 'https://vault:8200',
      ...environment,
    },
    files,
    readFile: readTextSync,
    ownAddresses: () => [options.address ?? '127.0.0.1'],
    startServer: async ({ port }) => ({
      address: { address: '127.0.0.1', port },
      serve: (path, endpoint) => void endpoints.set(path, endpoint),
      accept() {},
      drained: async () => {},
      [Symbol.dispose]: () => endpoints.clear(),
    }),
    writeLine: (line) => void lines.push(JSON.parse(line)),
    catchStopSignal: () => sigterm.promise,
    keepMemorySmall() {},
    limitGarbage() {},
    memoryLimit: options.memoryLimit ?? (() => Infinity),
    connect: () => vault,
    planPodSecrets:
      options.planPodSecrets ?? (asksForSecrets(environment) ? planPodSecrets : undefined),
    writeTermination: (message) => void terminations.push(message),
  };
  const logIn: LogIn = async ({ timeoutAt }) => ({
    credential: { kind: 'token', token: await (newToken?.(timeoutAt) ?? token.promise) },
    vault,
    address: 'https://vault:8200',
    ca: () => options.ca,
    role: 'shop',
    accessors: {},
    loggedInAt: clock.now(),
    reportSuccess: async () => {},
    reportFailure: async () => {},
    [Symbol.dispose]() {},
  });
  let exitCode: number | undefined;
  const hasRealLogin = environment['VAULT_ROLE'] || options.exchangesPushes;
  void run(machine, hasRealLogin ? undefined : logIn).then((code) => {
    exitCode = code;
    options.onExit?.();
  });
  const get = async (url: string, headers = {}): Promise<HttpReply> => {
    const request = Object.assign(new IncomingMessage(new Socket()), {
      method: 'GET',
      url,
      headers,
    });
    const endpoint = endpoints.get(pathOf(request).replace(/^\/livez\/.*/, '/livez/*'));
    if (endpoint === undefined) return { status: 502, type: '', body: 'connection refused' };
    return await endpoint(request, Buffer.alloc(0));
  };
  return {
    logIn: token.resolve,
    get,
    lines,
    /** Sends a push and returns its result, or 404 if no endpoint accepts pushes. */
    async push() {
      const body = Buffer.from('{"token":"hvs.wrapping","ttl":60,"vaultAddr":"https://vault"}');
      const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST' });
      const reply = await endpoints.get('/')?.(request, body);
      return reply === undefined ? 404 : JSON.parse(reply.body).result;
    },
    termination: () => terminations.at(-1),
    /** Simulates SIGTERM. */
    stop: () => sigterm.resolve(143),
    /** Returns the exit code, or undefined while the container is running. */
    end: () => exitCode,
    saidAt: (level: string) =>
      lines
        .filter((line) => line.level === level && !/no probe/.test(line.msg))
        .map(({ msg }) => msg),
    /** Why the readiness probe fails; undefined if it succeeds. */
    async unready() {
      const { status, body } = await get('/readyz');
      return status < 400 ? undefined : body;
    },
    expiry: async () => JSON.parse((await get('/expiry')).body),
  };
}

/** A token of the embedded Vault, created with these parameters. */
export function aToken({ asRoot }: InMemoryVault, parameters: object): ClientToken {
  const made = asRoot('POST', 'auth/token/create', { policies: ['default'], ...parameters });
  const { auth } = made as {
    auth: { client_token: string; lease_duration: number; renewable: boolean };
  };
  return {
    token: new Secret(auth.client_token),
    accessor: 'accessor',
    leaseDurationSeconds: auth.lease_duration,
    renewable: auth.renewable,
    uses: 0,
  };
}

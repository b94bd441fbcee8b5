import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ConfigChange, configText } from '../test/support/installation/config.ts';
import { Controller, type LogLine } from '../test/support/installation/controller.ts';
import { type ServicePod, serviceEndpoints } from '../test/support/kubelet/service-endpoints.ts';
import { freePort } from '../test/support/real/process/free-port.ts';
import { until } from '../test/support/until.ts';
import { NAMESPACES } from './cast.ts';
import type { Cluster } from './cluster.ts';
import { type Kill, type Member, members } from './leadership.ts';
import { PATIENCE_MS } from './patience.ts';
import { NAMESPACE_ROLES } from './secrets.ts';

/** Several controllers, each the program that `make build` made, in a process of its own. */
export interface Controllers {
  /** What all of them have logged so far, in the order of its times. */
  log(): LogLine[];
  members(): Member[];
  /** Where each serves its status. */
  readonly statusUrls: readonly string[];
  /**
   * Kills the leader (SIGKILL).
   * @throws if there is no leader
   */
  killLeader(): void;
  stop(): Promise<void>;
}

type ElectionConfig = NonNullable<ConfigChange['election']>;

/** The value of `election` in the configuration. */
export type Engine = 'lease' | 'raft';

interface Started {
  readonly name: string;
  readonly controller: Controller;
  readonly readyUrl: string;
  readonly statusUrl: string;
}

const COUNT = 3;
const PROBE_TIMEOUT_MS = 10_000;

/** Starts the controllers at the same moment, and waits until one leads and the others are ready. */
export async function startControllers(
  cluster: Cluster,
  engine: Engine,
  folder: string,
): Promise<Controllers> {
  const pods = Array.from({ length: COUNT }, (_, at) => ({
    name: `kubernetes-vault-${at}`,
    // Controllers that elect by Raft all use the same port, so each needs its own address.
    address: engine === 'raft' ? `127.0.0.${21 + at}` : '127.0.0.1',
  }));
  await serviceEndpoints(cluster.api, cluster.home)(pods);
  const election = await electionBy(engine, folder);
  const all = await Promise.all(
    pods.map((pod) => start(pod, election, cluster, join(folder, pod.name))),
  );
  let kill: Kill | undefined;
  const whole = {
    statusUrls: all.map(({ statusUrl }) => statusUrl),
    log: () => all.flatMap(({ controller }) => controller.said()).sort(byTime),
    members: () =>
      members(
        all.map(({ name, controller }) => ({ name, log: controller.said() })),
        kill,
      ),
    killLeader() {
      const leader = whole.members().find(({ state }) => state === 'leads');
      const found = all.find(({ name }) => name === leader?.name);
      if (found === undefined) throw new Error('there is no leader to kill');
      kill = { name: found.name, at: Date.now() };
      found.controller.signal('SIGKILL');
    },
    async stop() {
      await Promise.all(all.map(({ controller }) => controller.stop()));
    },
  };
  const hasLeader = (): boolean => whole.members().some(({ state }) => state === 'leads');
  try {
    await Promise.all(all.map((one) => waitUntilReady(one)));
    await until('waiting for a controller to become the leader', hasLeader, PATIENCE_MS);
  } catch (error) {
    for (const { controller } of all) controller.signal('SIGKILL');
    throw error;
  }
  return whole;
}

/** The configuration of the election. The controllers find each other by their addresses. */
async function electionBy(engine: Engine, folder: string): Promise<ElectionConfig> {
  if (engine === 'lease') return { election: 'lease' };
  const keyFile = join(folder, 'cluster.key');
  writeFileSync(keyFile, `${randomBytes(32).toString('base64')}\n`, { mode: 0o600 });
  const ports = { gossipPort: await freePort(), raftPort: await freePort() };
  return { election: 'raft', cluster: { keyFile, ...ports } };
}

async function start(
  { name, address }: ServicePod,
  election: ElectionConfig,
  cluster: Cluster,
  folder: string,
): Promise<Started> {
  mkdirSync(folder, { recursive: true });
  const config = join(folder, 'kubernetes-vault.yml');
  const ports = { metrics: await freePort(), health: await freePort(), peer: await freePort() };
  const input = {
    vaultAddr: cluster.vaultAddr,
    vaultCaFile: cluster.vaultCaFile,
    token: cluster.controllersToken,
    home: cluster.home,
    podNamespaces: NAMESPACES,
    roles: [],
    ports,
    raftDir: join(folder, 'raft'),
  };
  const status = { port: await freePort() };
  const text = configText(input, {
    election,
    status,
    vault: { skipTokenRoleNameValidation: true },
    authorization: { rules: [] },
    namespaceRoles: NAMESPACE_ROLES,
    rollouts: { enabled: true, interval: '5s' },
  });
  writeFileSync(config, text, { mode: 0o600 });
  const own = { HOSTNAME: name, POD_IP: address };
  const controller = new Controller({ ...cluster.controllerEnvironment, ...own }, config);
  return {
    name,
    controller,
    readyUrl: `http://127.0.0.1:${ports.health}/readyz`,
    statusUrl: `http://127.0.0.1:${status.port}`,
  };
}

/** @throws Error in one sentence: at once if the controller has ended, and otherwise after `withinMs` milliseconds */
export async function waitUntilReady(
  { name, controller, readyUrl }: Omit<Started, 'statusUrl'>,
  withinMs: number = PATIENCE_MS,
): Promise<void> {
  let exitCode: number | undefined;
  void controller.ended.then((code) => {
    exitCode = code;
  });
  // A controller that hangs may accept the connection, and never answer.
  const isReady = async (): Promise<boolean> =>
    (await fetch(readyUrl, { signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) })).ok;
  const hasSettled = await until(name, () => exitCode !== undefined || isReady(), withinMs).catch(
    () => false,
  );
  if (hasSettled && exitCode === undefined) return;
  const problem =
    exitCode === undefined
      ? `was not ready within ${withinMs / 1_000} s`
      : `ended with exit code ${exitCode} before it was ready`;
  const lastLine = controller.printed.trimEnd().split('\n').at(-1);
  const output = lastLine ? `its last line was: ${lastLine}` : 'it printed nothing';
  throw new Error(`the controller ${name} ${problem}, and ${output}`);
}

/** Times are written alike, so their order is that of their texts. */
function byTime(one: LogLine, other: LogLine): number {
  const [a, b] = [String(one['time']), String(other['time'])];
  return a < b ? -1 : Number(a > b);
}

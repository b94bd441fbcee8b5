import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import type { PodMaker } from '../../bench/mix/objects.ts';
import { likeSetup } from '../../bench/mix/settings.ts';
import { standIns } from '../../bench/mix/stand-ins.ts';
import { createDelivery, keepTokensAlive } from '../../src/bin/controller/delivery.ts';
import { podReadiness, watchPods } from '../../src/bin/controller/pod-watch.ts';
import type { ControllerVault } from '../../src/bin/controller/vault.ts';
import { watchState } from '../../src/bin/controller/watch-state.ts';
import { ReverseConnections } from '../../src/controller/delivery/reverse-connections.ts';
import { createLog } from '../../src/shared/base/logger.ts';
import { loadSettings } from '../../src/shared/config/load-settings.ts';
import { kubeletVersions } from '../../src/shared/kube/kubelet-versions.ts';
import { PolicyProbe } from '../../src/shared/kube/policy-probe.ts';
import { createMetrics } from '../../src/shared/telemetry/metrics/metrics.ts';
import type { VaultClient } from '../../src/shared/vault/client/vault-client.ts';
import { ask } from '../embedded/in-memory.ts';
import { simKubeClient } from './kube/sim-kube-client.ts';
import { aLeader } from './leader.ts';
import { seededRandom } from './seeded-random.ts';
import { send } from './vault/in-memory-vault.ts';
import { virtualClock } from './virtual-clock.ts';

const ignore = () => {};
const NO_USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };

/** The parts of a leader that keep something for each pod, among the benchmark's usual mix and on virtual time. */
export function largeCluster(pods: number, makePod: PodMaker) {
  const [virtual, startedAt] = [virtualClock(), Date.now()];
  const clock = { ...virtual, wallClock: () => startedAt + Math.round(virtual.now()) };
  const servers = standIns(pods, makePod, clock);
  const kube = simKubeClient(
    { clock, receive: (run) => run() },
    { ask: (request, receiver) => ask(servers.kube, request, receiver) },
    ignore,
  );
  const client: VaultClient = {
    send: (request) => send(servers.vault, clock, request),
    close: ignore,
  };
  const throttle: ControllerVault['throttle'] = { takePermit: () => true };
  const vault = { client, throttle } as ControllerVault;

  const variables = { KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS: 'true' };
  const config = { ...likeSetup(45_681), vault: { addr: 'https://vault.test', token: 'test' } };
  const loaded = loadSettings(stringify(config), variables, () => '');
  if (!loaded.ok) assert.fail(JSON.stringify(loaded.problems));
  const basics = {
    settings: loaded.settings,
    variables,
    logger: createLog('error', clock, assert.fail),
    metrics: createMetrics({ version: '', runtime: '' }, NO_USAGE),
    kube,
    clock,
    random: seededRandom(1),
  };
  const context = { ...basics, ...watchState(basics) };

  const versionOf = kubeletVersions(kube, clock);
  const policy = new PolicyProbe({ ...context, client: kube });
  const tokens = keepTokensAlive(context, vault);
  const { pods: store, leader } = aLeader({
    ...context,
    policy,
    tokens,
    vault: client,
    kubeletVersionOf: versionOf,
    ask: async () => ({ at: clock.wallClock() }),
  });
  const reports = { report: ignore, policy, pods: store };
  const delivery = createDelivery(
    context,
    vault,
    reports,
    versionOf,
    new ReverseConnections(clock),
  );
  const term = { signal: new AbortController().signal, isValid: () => true };
  for (const worker of [delivery, tokens, leader]) worker?.lead(term);

  return {
    hasCheckedAll: () => leader.work?.reconciler.hasCheckedAll(),
    workloads: () => leader.work?.reconciler.workloads(),
    start(): void {
      watchPods(context, podReadiness(), (event) => {
        for (const stored of store.take(event))
          for (const queue of [delivery, tokens]) queue?.take(stored);
      });
    },
    advanceSeconds: (seconds: number) => virtual.advanceAsync(seconds * 1_000),
    /** The pods of a workload change far apart from each other, as they do over time. */
    async changeAllPods(): Promise<void> {
      for (let turn = 0; turn < pods; turn += 1)
        await servers.report((turn * 997) % pods, 'running');
    },
  };
}

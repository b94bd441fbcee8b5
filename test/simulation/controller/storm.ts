import type { Fault } from '../../embedded/faults.ts';
import { pick } from '../../support/seeded-random.ts';
import type { SimCluster } from './sim-cluster.ts';
import type { SimController } from './sim-controller.ts';

const ANY_FAULT: readonly Fault[] = [
  { kind: 'drop' },
  { kind: 'lose' },
  { kind: 'hang' },
  { kind: 'delay', ms: 2_000 },
  { kind: 'answer', status: 429, body: '{"errors":["slow down"]}' },
  { kind: 'answer', status: 500, body: '{"errors":["internal error"]}' },
  { kind: 'answer', status: 503, body: '{"errors":["Vault is sealed"]}' },
  { kind: 'answer', status: 502, body: '<html>bad gateway</html>' },
];

/** The possible events, and how likely each is in a round of about a second. */
const EVENTS: readonly [chance: number, happen: (cluster: SimCluster) => void][] = [
  [0.4, (cluster) => cluster.createPod()],
  [0.02, (cluster) => cluster.podAt.size > 0 && cluster.pick(cluster.pods).delete()],
  [0.02, (cluster) => cluster.podAt.size > 0 && cluster.pick(cluster.pods).reboot()],
  [0.02, ({ api }) => api.expireHistory()],
  [0.03, (cluster) => cluster.endWatches()],
  [0.02, (cluster) => (cluster.apiWeather.faults = cluster.random() * 0.4)],
  [0.01, (cluster) => (cluster.apiWeather.away = true)],
  [0.06, (cluster) => (cluster.apiWeather.away = false)],
  [0.02, ({ vault }) => (vault.isAway = true)],
  [0.15, ({ vault }) => (vault.isAway = false)],
  [0.01, ({ vault }) => vault.server.seal()],
  [0.1, ({ vault }) => vault.server.unseal()],
  [0.04, disturbVault],
  [0.03, ({ vault }) => vault.faults.clear()],
  [0.04, disturbPushes],
  [0.03, (cluster) => Object.assign(cluster.podWeather, { dropped: 0, reset: 0, lost: 0 })],
];

function disturbVault({ vault, random }: SimCluster): void {
  vault.faults.order({ fault: pick(ANY_FAULT, random()), probability: random() * 0.4 });
}

function disturbPushes({ podWeather, random }: SimCluster): void {
  podWeather.dropped = random() * 0.3;
  podWeather.reset = random() * 0.2;
  podWeather.lost = random() * 0.2;
}

/** Some seconds with many faults, while pods come and go. */
export async function storm(cluster: SimCluster, seconds: number): Promise<void> {
  const end = cluster.clock.now() + seconds * 1_000;
  while (cluster.clock.now() < end) {
    await cluster.clock.advanceAsync(cluster.random() * 2_000);
    for (const [chance, happen] of EVENTS) if (cluster.random() < chance) happen(cluster);
  }
}

/** A storm in which the controller is killed or stopped and replaced at random times. Returns the last one. */
export async function stormOfControllers(
  cluster: SimCluster,
  seconds: number,
): Promise<SimController> {
  const end = cluster.clock.now() + seconds * 1_000;
  let controller = cluster.startController();
  while (cluster.clock.now() < end) {
    await storm(cluster, cluster.random() * 20);
    const { process } = controller;
    if (cluster.random() < 0.7) process.kill();
    else void controller.drain().then(() => process.kill());
    await storm(cluster, cluster.random() * 5);
    controller = cluster.startController();
  }
  return controller;
}

/** Rollouts and healing together, on a workload with leases that has one trouble after another. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API, RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { pick, seededRandom } from '../support/seeded-random.ts';
import { forEachSeed } from './seeds.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 40);
const LIFE = 3_600;
/** How long after a revocation or an outage the pods may take to be replaced, and the leader to report a dead lease. */
const [RECOVERY_SECONDS, REPORT_SECONDS] = [420, 180];

for (const [kind, share] of Object.entries({ Deployment: 1, StatefulSet: 0.25, DaemonSet: 0.25 })) {
  test(`in a storm, no pod of a ${kind} that could be replaced outlives its lease, and no dead lease goes unreported`, () =>
    forEachSeed(Math.ceil(SEEDS * share), (seed) => play(kind, seed)));
}

async function play(kind: string, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const any = <T>(items: readonly T[]) => pick(items, random());
  const world = new RolloutWorld(60, { heals: true });
  const { kv } = world;
  const web = world.add({
    kind,
    leaseSeconds: LIFE,
    replicas: any([1, 2, 4]),
    probesDatabase: any([true, false]),
  });
  await world.advanceSeconds(100);
  const pause = kind === 'Deployment' ? { paused: true } : { updateStrategy: { type: 'OnDelete' } };
  const story: string[] = [];
  const troubles = Object.entries({
    'a broken release': () => web.deploy(`broken-${story.length}`),
    'a good release': () => web.deploy(`good-${story.length}`),
    'a wrong value': () => kv.put(API, 'bad'),
    'a good value': () => kv.put(API, `good-${story.length}`),
    'an undo': () => web.history.length > 0 && web.undo(),
    'a pause begins or ends': () =>
      Object.assign(web.spec, { spec: web.spec.spec ? undefined : pause }),
    'the nodes fill up': () => Object.assign(web, { room: web.spec.replicas }),
    'the nodes have room': () => Object.assign(web, { room: Infinity }),
    'one revocation': () => kv.leases.delete(any(web.pods).name),
    'a revocation by prefix': () => kv.leases.clear(),
    'Vault is down': () => Object.assign(kv, { isDown: true }),
    'the database is down': () => Object.assign(kv, { isDatabaseDown: true }),
    'a new leader': () => world.newLeader(),
  });
  let [second, excusedAt, blindAt] = [0, -Infinity, -Infinity];
  while (second < 3 * LIFE) {
    Object.assign(kv, { isDown: false, isDatabaseDown: false });
    const [name, cause] = any(troubles);
    story.push(`${second}: ${name}`);
    cause();
    if (name.includes('revocation')) excusedAt = second;
    if (/revocation|leader/.test(name)) blindAt = second;
    for (const end = second + any([10, 200, 600, 1_500]); second < end; second += 10) {
      await world.advanceSeconds(10);
      // A pod is replaced only while its replacement would get a user, and a node that a failing pod doesn't take.
      const isCrowdedOut =
        web.pods.some(({ state }) => state === 'pending') &&
        web.pods.some(({ state }) => state === 'crashing');
      // Only a Deployment recreates a pod with its own template, rather than one that differs or fails.
      const wouldDiffer =
        kind !== 'Deployment' &&
        web.pods.some(
          ({ template, state }) =>
            state === 'crashing' || template.release !== web.template.release,
        );
      if (kv.isDown || kv.isDatabaseDown || isCrowdedOut || wouldDiffer) excusedAt = second;
      if (kv.isDown) blindAt = second;
      story.push(...world.events().map((event) => `  ${second}: ${event.slice(0, 160)}`));
      for (const pod of web.pods.filter((one) => one.init && !kv.hasLease(one.name))) {
        const problem = world.problemOf(web, pod);
        const isLate = pod.state !== 'crashing' && second > excusedAt + RECOVERY_SECONDS;
        const isUnreported = problem?.impact !== 'broken' && second > blindAt + REPORT_SECONDS;
        if (!isLate && !isUnreported) continue;
        const pods = web.pods.map(
          (one) => `${one.name} ${one.state} ${web.hashOf(one.template)} ${one.init?.values}`,
        );
        assert.fail(
          [
            ...story,
            ...pods,
            `${second}: ${pod.name} has a dead lease: ${String(problem?.remedy)}`,
          ].join('\n'),
        );
      }
    }
  }
}

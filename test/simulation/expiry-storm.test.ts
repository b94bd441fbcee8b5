/**
 * Rollouts and healing together, on a workload with leases that has one trouble after another. Each history also runs
 * in a twin world where nothing acts on leases, to measure what the replacements cost.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { RolloutWorld } from '../support/rollouts/rollout-world.ts';
import { pick, seededRandom } from '../support/seeded-random.ts';
import { LIFE } from './expiry/leased-workload.ts';
import { HarmMeter, LeaseWatch, type Side } from './expiry/rules.ts';
import { EVERYDAY_TROUBLES, repair, TREACHEROUS_TROUBLES } from './expiry/troubles.ts';
import { forEachSeed } from './seeds.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 40);

for (const [kind, share] of Object.entries({ Deployment: 1, StatefulSet: 0.5, DaemonSet: 0.25 })) {
  test(`in a storm, a ${kind} is no worse off than its twin, no pod that could be replaced outlives its lease, and no dead lease goes unreported`, () =>
    forEachSeed(Math.ceil(SEEDS * share), (seed) => play(kind, seed)));
}

async function play(kind: string, seed: number): Promise<void> {
  const random = seededRandom(seed);
  const any = <T>(items: readonly T[]) => pick(items, random());
  const replicas = any([1, 2, 3, 4]);
  const spec = {
    ...{ kind, replicas, leaseSeconds: LIFE, hasSpareLease: true },
    probesDatabase: any([true, false]),
    maxUnavailable: kind === 'Deployment' ? any([0, 0, 1, Math.ceil(replicas / 2)]) : 0,
  };
  const sides = [await begin(spec, true), await begin(spec, false)] as const;
  const [ours, twin] = sides;
  const story = [JSON.stringify(spec)];
  const [meter, watch] = [new HarmMeter(), new LeaseWatch(ours)];
  const isTreacherous = seed % 3 !== 0;

  for (let second = 0; second < 3 * LIFE; ) {
    // Some troubles last until the next one is over too, so that they overlap, and outlast the leases.
    if (!isTreacherous || random() < 0.6) for (const { web, world } of sides) repair(web, world);
    const troubles = isTreacherous && random() < 0.5 ? TREACHEROUS_TROUBLES : EVERYDAY_TROUBLES;
    const [name, cause] = any(Object.entries(troubles));
    const id = Math.floor(random() * 1e6);
    story.push(`${second}: ${name}`);
    for (const { web, world } of sides) cause(web, world, id);
    watch.note(name, second);

    for (const end = second + any([10, 200, 600, 1_500, 4_000]); second < end; second += 1) {
      for (const { world } of sides) await world.advanceSeconds(1);
      story.push(...ours.world.events().map((event) => `  ${second}: ${event.slice(0, 160)}`));
      const failure = meter.measure(ours, twin) ?? watch.check(second);
      if (failure)
        assert.fail([...story, ...sides.map(podsOf), `${second}: ${failure}`].join('\n'));
    }
  }
}

/** Beside the workload, a tenant with the same role has a pod that never gets its secrets. */
async function begin(spec: Partial<WorkloadSpec>, acts: boolean): Promise<Side> {
  const world = new RolloutWorld(60, { heals: acts, rotates: acts });
  const web = world.add(spec);
  const secrets = ['apps/tenant/key'];
  const tenant = world.add({ namespace: 'tenant', name: 'failing', replicas: 1, secrets });
  tenant.spec = { ...tenant.spec, leaseSeconds: LIFE, readsAfterMs: Infinity };
  tenant.evict();
  await world.advanceSeconds(100);
  return { world, web };
}

function podsOf({ web }: Side): string {
  return web.pods
    .map((one) => `${one.name} ${one.state} ${web.hashOf(one.template)} ${one.init?.values}`)
    .join(', ');
}

import assert from 'node:assert/strict';
import { adviceFor } from '../../support/messages.ts';
import type { ModelWorkload, WorkloadSpec } from '../../support/rollouts/model-workload.ts';
import { RolloutWorld } from '../../support/rollouts/rollout-world.ts';

/** In seconds. */
export const LIFE = 3_600;
export const PAUSED = { spec: { paused: true } };
export const ON_DELETE = { spec: { updateStrategy: { type: 'OnDelete' } } };
export const RECREATE = { spec: { strategy: { type: 'Recreate' } } };

export type Trouble = (web: ModelWorkload, world: RolloutWorld) => unknown;

export const ofMissed = (hold: string) => adviceFor('VaultSecretFailed', `healing-${hold}`);
export const ofExpiring = (hold: string) => adviceFor('VaultSecretStale', `healing-${hold}`);

/** A world with healing, in which a workload whose pods hold leases has run for 100 seconds. */
export async function aLeasedWorkload(spec: Partial<WorkloadSpec> = {}) {
  const world = new RolloutWorld(60, { heals: true });
  const web = world.add({ replicas: 2, leaseSeconds: LIFE, ...spec });
  await world.advanceSeconds(100);
  const working = () =>
    web.pods.filter(({ name, state }) => state === 'ready' && world.kv.hasLease(name));
  /** No ready pod has a dead lease, and at most one pod is out of service. */
  const servesFor = async (seconds: number, atLeast = web.spec.replicas - 1) => {
    for (let second = 0; second < seconds; second += 4) {
      await world.advanceSeconds(4);
      assert.equal(working().length, web.serving().length, 'a lease has ended under its pod');
      assert.ok(working().length >= atLeast, `only ${working().length} pods serve`);
    }
  };
  const assertStranded = (advice: RegExp) => {
    const problem = world.problemOf(web, working()[0]);
    assert.deepEqual([problem?.obstacle !== undefined, problem?.impact], [true, 'at-risk']);
    assert.match(String(problem?.remedy), advice);
  };
  return { world, web, kv: world.kv, working, servesFor, assertStranded };
}

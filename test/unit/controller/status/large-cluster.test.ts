import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { listOldestChecks } from '../../../../src/controller/status/collect/oldest-checks.ts';
import {
  groupWorkloads,
  listRotations,
} from '../../../../src/controller/status/collect/workloads.ts';
import { parseFilter, type Status, timeText } from '../../../../src/controller/status/status.ts';
import { RolloutWorld } from '../../../support/rollouts/rollout-world.ts';
import { aStatus, NOW } from '../../../support/status.ts';

const printed = (more: Partial<Status>) =>
  renderStatus(aStatus('a', 'a', more), { isFiltered: false, colours: false });

test('an overdue check is in the headline, and its section comes before the healthy ones', () => {
  const withLeases = (isOverdue: boolean) => {
    const checks = {
      leases: { ageMs: 400_000, isOverdue },
      sidecars: { ageMs: 7_500_000, isOverdue: false },
    };
    return printed({
      oldestChecks: listOldestChecks(checks, Date.parse(NOW)),
      rotations: { count: 20, healthy: 20, workloads: [] },
    });
  };
  assert.match(withLeases(false), /^✓ No pod is stuck\n✓ Vault .*\n\nRotations[^→]*$/);
  assert.match(
    withLeases(true),
    /^! The leader is behind .*\(leases\).*\n✓ Vault .*\n\nChecks\n! leases: .* 6m40s\n.*→ .*maxChecksPerSecond\n✓ sidecars: .* 2h5m old\n\nRotations/,
  );
});

test('the workloads that wait for their turn are counted', async () => {
  const world = new RolloutWorld(5);
  const secrets = ['shared/mail'];
  for (let team = 0; team < 12; team += 1)
    world.add({ namespace: `team-${team}`, secrets, replicas: 1, readyAfterMs: 60_000 });
  await world.advanceSeconds(80);
  const rollouts = (filter = '') => groupWorkloads(world.followed(), parseFilter(filter));
  assert.doesNotMatch(printed({ rollouts: rollouts() }), /turn/);
  world.kv.put('shared/mail', 'second');
  await world.advanceSeconds(30);
  assert.match(printed({ rollouts: rollouts() }), /7 workloads wait for their turn/);
  assert.equal(rollouts('namespace:shop').waitingForTurn, 0);
  const { owner, pods } = world.followed().at(-1) ?? assert.fail();
  assert.equal(rollouts(`pod:${owner.namespace}/${pods[0]?.name}`).count, 1);
});

test('rotations that are due are listed, and the others are counted', async () => {
  const world = new RolloutWorld();
  for (let at = 0; at < 12; at += 1)
    world.add({ name: `web-${at}`, replicas: 1, leaseSeconds: at === 5 ? 3_600 : 86_400 });
  await world.advanceSeconds(20);
  const now = world.clock.wallClock() + 3_000_000;
  const rotations = listRotations(world.followed(), parseFilter(''), now);
  assert.match(
    printed({ rotations, time: timeText(now) }),
    /Rotations\n.*web-5: .* was due .*\n {2}11 workloads are not yet due.*\n\n/,
  );
});

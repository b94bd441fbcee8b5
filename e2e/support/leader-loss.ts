/** What must happen when the leader's node breaks. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { UNFIT_REASONS } from '../../src/shared/wire/unfit.ts';
import { messageFor } from '../../test/support/messages.ts';
import { quoting } from '../../test/support/quoting.ts';
import type { Node } from '../cluster/layout.ts';
import { type Cut, cutOff, heal } from '../cluster/network.ts';
import { CONTROLLERS, leader, leaderLease } from './controllers.ts';
import { eventually } from './eventually.ts';
import { kubectl } from './kubectl.ts';
import { logOf, type PodSeen } from './pods.ts';
import type { ThreeWorkers } from './three-workers.ts';

/** Longer than a standby waits before it replaces a leader. */
const KEEPS_LEADING_MS = 12_000;

type Loss = 'vault' | 'nodes';

export interface Fault {
  readonly begin: (worker: Node) => Promise<void>;
  /** Must also work if the fault has ended already. */
  readonly end: (worker: Node) => Promise<void>;
  /** More assertions, while the fault lasts and another controller leads. */
  readonly meanwhile?: (former: PodSeen, successor: PodSeen) => Promise<void>;
}

/** Pods on the other workers are served while the fault lasts, and the leader changes once, not again after its end. */
export async function survives(t: TestContext, cluster: ThreeWorkers, fault: Fault): Promise<void> {
  await cluster.hasOneControllerOnEach();
  const former = await leader();
  const worker = cluster.workerOf(former);
  const before = (await leaderLease()).spec.leaseTransitions;
  const changes = async () => (await leaderLease()).spec.leaseTransitions - before;
  t.after(() => fault.end(worker));

  await fault.begin(worker);
  await cluster.servesNewPods(t, 'during the fault', cluster.otherThan(worker));
  const successor = await leader();
  assert.notEqual(successor.metadata.name, former.metadata.name);
  await fault.meanwhile?.(former, successor);
  assert.equal(await changes(), 1);

  await fault.end(worker);
  await Promise.all([
    cluster.servesNewPods(t, 'after the fault', [worker]),
    staysStandby(cluster, former),
  ]);
  assert.equal((await leader()).metadata.name, successor.metadata.name);
  assert.equal(await changes(), 1);
}

export function losing(what: Cut): Fault {
  return { begin: (worker) => cutOff(worker, what), end: heal };
}

/** Like `survives`. Also, an Event on the former leader's pod, its log and `status` say why it has stepped down. */
export function stepsAside(t: TestContext, cluster: ThreeWorkers, lost: Loss): Promise<void> {
  const meanwhile = async (former: PodSeen, successor: PodSeen) => {
    const { name, uid } = former.metadata;
    const next = successor.metadata.name;
    const selector = `--field-selector=involvedObject.uid=${uid},reason=VaultLeaderReplaced,type=Warning`;
    await eventually(`an Event says that ${name} has stepped down for ${next}`, async () => {
      const events = await kubectl('get', 'events', `--namespace=${CONTROLLERS}`, selector);
      return messageFor('VaultLeaderReplaced', lost, name, String(former.spec.nodeName), next).test(
        events,
      );
    });
    const log = await logOf(former, { container: 'kubernetes-vault' });
    assert.match(log, new RegExp(`"reason":"${lost}".*"successor":"${next}"`));
    const status = await statusOf(cluster, former);
    // With Raft, a controller that has lost the others knows no leader, and so it is not ready.
    assert.match(
      status,
      quoting(
        'src/controller/status/describe-controllers.ts',
        'standby',
        ', unfit to lead',
        /|/,
        'standby',
        ', not ready',
      ),
    );
    const steppedDown = quoting(
      'src/controller/status/describe-controllers.ts',
      'stepped down',
      / .* /,
      'ago,',
    );
    assert.match(status, new RegExp(`${steppedDown.source} .*${UNFIT_REASONS[lost].cannot}`));
  };
  return survives(t, cluster, { ...losing(lost), meanwhile });
}

/** The lines of `kubernetes-vault status` about a controller. */
export async function statusOf({ reader }: ThreeWorkers, { metadata }: PodSeen): Promise<string> {
  const status = await reader.typed('kubernetes-vault status || true');
  const lines = new RegExp(`^\\S ${metadata.name}  .*(?:\\n  .*)*`, 'm');
  return lines.exec(status)?.[0] ?? assert.fail(status);
}

/** Waits until the controller is well again, and has then had time to take the Lease back. */
async function staysStandby(cluster: ThreeWorkers, former: PodSeen): Promise<void> {
  const isWell = async () => {
    assert.match(await statusOf(cluster, former), /^✓/);
    return true;
  };
  await eventually('the former leader is well again', isWell, 180_000, 1_000);
  const renewed = async () => Date.parse((await leaderLease()).spec.renewTime);
  const until = (await renewed()) + KEEPS_LEADING_MS;
  await eventually(
    'the Lease is renewed for a while',
    async () => (await renewed()) > until,
    60_000,
    1_000,
  );
}

/** A proxy in front of kube-apiserver holds back the events of watches, while lists work. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headline } from '../../src/controller/status/headline.ts';
import {
  advanceSeconds,
  advanceUntil,
  localLeader,
} from '../integration/wiring/local-controller.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { exchanging, receiver } from '../support/installation/receiver.ts';
import { startControlPlane } from '../support/real/control-plane.ts';

const home = await sharedInstallation({ plane: startControlPlane(), proxied: true });
const { kubeProxy, vaultProxy } = home.servers;

/** A pod that gets its push, starts, and is then running. */
async function startedPod() {
  const { image, pushes } = exchanging();
  const pod = await home.pod({ image });
  await advanceUntil(`${pod.name} gets a push`, () => pushes.length > 0);
  await pod.served();
  await pod.report((builder) => builder.running());
  return pushes;
}

test('pods are served once from lists, and the events that come late cause no push', async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  kubeProxy.faults.order({ url: /pods\?.*watch=true/, fault: { kind: 'buffer', released } });
  await using leader = await localLeader(home);
  const served = [await startedPod(), await startedPod()];

  // Nothing listens at this pod's address, so the leader keeps trying until it learns of the deletion.
  const deleted = await home.pod({ image: () => ({ ended: new Promise(() => {}) }) });
  const mints = () => vaultProxy.callsTo('auth/approle/role/web/secret-id').length;
  await advanceUntil('the leader tries to push', () => mints() === 3);
  await home.users.remove(deleted.builder);
  await advanceSeconds(6);
  const stranger = receiver(({ hangUp }) => hangUp());
  stranger.listen(deleted.ip, home.initPort);

  await advanceSeconds(120);
  assert.equal(await leader.metric('watch_behind'), 1);
  assert.equal(headline(await leader.status(), false).severity, 'problem');

  release();
  await advanceUntil('the watch works', async () => (await leader.metric('watch_behind')) === 0);
  const lists = () => kubeProxy.callsTo(/podIP/).length;
  const listsBefore = lists();
  served.push(await startedPod());
  await advanceSeconds(120);
  assert.equal(lists(), listsBefore);
  assert.deepEqual(
    served.map((pushes) => pushes.length),
    [1, 1, 1],
  );
  assert.deepEqual([stranger.pushes.length, mints()], [0, 4]);
  // Only the deleted pod's secret_id is destroyed.
  assert.equal(vaultProxy.callsTo(/secret-id-accessor\/destroy/).length, 1);
  stranger.exit(0);
});

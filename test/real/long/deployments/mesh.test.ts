/** What only a real API server shows about a mesh: the namespace's annotations, and the order of admission. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { agentPod, ENV, ourPod } from '../../../support/inject/pods.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { until } from '../../../support/until.ts';
import { admissionOn, mutatingWebhook } from '../../injection/admission.ts';

const SKIP_IN = 'config.linkerd.io/skip-inbound-ports';
const SKIP_OUT = 'config.linkerd.io/skip-outbound-ports';

const plane = await shared(startControlPlane());
const labels = { 'pod.boostport.com/vault-agent-annotations': 'enabled' };
for (const metadata of [
  { name: 'shop', labels, annotations: { [SKIP_OUT]: '25, 3306' } },
  { name: 'kubernetes-vault' },
]) {
  await plane.request('POST', '/api/v1/namespaces', { metadata });
}
const settings = 'injection.mesh=linkerd,injection.meshOptions.defaultInboundPorts=9090';
await helmOn(plane).install('logins', `--set=${settings}`);
const { admitted, inEffect } = admissionOn(plane);
await inEffect('shop');

test("a mesh's webhook sees our ports, after those of the namespace and of the installation", async () => {
  // The API server refuses the pod if this patch runs before the policy has written the annotation.
  const from = `/metadata/annotations/${SKIP_OUT.replace('/', '~1')}`;
  const patch = [{ op: 'copy', from, path: '/metadata/annotations/seen' }];
  await using _ = await mutatingWebhook(plane, {}, patch);
  for (const pod of [ourPod({ env: ENV }), agentPod()]) {
    await until('the webhook is called', async () => (await admitted(pod)).annotations.seen);
    assert.partialDeepStrictEqual((await admitted(pod)).annotations, {
      [SKIP_IN]: '9090,50000',
      [SKIP_OUT]: '25,3306,8200',
      seen: '25,3306,8200',
    });
  }
});

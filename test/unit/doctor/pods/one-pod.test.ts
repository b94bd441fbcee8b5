import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examineLastEvent } from '../../../../src/doctor/pods/last-event.ts';
import { findPod } from '../../../../src/doctor/pods/pod-steps.ts';
import { FinalKubeError } from '../../../../src/kube/api/kube-error.ts';
import { decodePod } from '../../../../src/kube/pod-facts.ts';
import { answering } from '../../../support/doctor/answering-client.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import { aPod } from '../../../support/kube/pods.ts';

const NAME = { namespace: 'default', name: 'pod' };
const POD = aPod().annotated('web').build();
const FORBIDDEN = new FinalKubeError('forbidden', 'list', '403 no');
const listOf = (...items: object[]) => ({ items });

test('one pod is read with its status, and whether the selector matches it', async () => {
  const client = answering(listOf(POD), listOf());
  const [exists, found] = await findPod(client, NAME, 'app=other');
  assert.equal(inShort(exists), 'ok pod.exists: default/pod exists, in phase Pending');
  assert.deepEqual([found?.waitingFor, found?.selected], ['PodInitializing', false]);
  const query = { fieldSelector: 'metadata.name=pod', labelSelector: 'app=other' };
  assert.deepEqual(client.requests[1]?.query, query);
});

test('a pod that does not exist or cannot be read is reported as such', async () => {
  const [absent] = await findPod(answering(listOf()), NAME, undefined);
  assert.match(inShort(absent), /^failed .* there is no pod pod in namespace default/);
  const [unread] = await findPod(answering(FORBIDDEN), NAME, undefined);
  assert.match(inShort(unread), /^failed .* cannot be read: list: 403 no/);
});

const at = (minute: number) => new Date(minute * 60_000).toISOString();
const EVENTS = listOf(
  { reason: 'Pulled', message: 'an image', lastTimestamp: at(3) },
  { reason: 'VaultSecretFailed', message: 'late', lastTimestamp: at(2), count: 3 },
  { reason: 'VaultSecretFailed', message: 'early', lastTimestamp: at(1) },
);

for (const [answer, says] of [
  [EVENTS, /^warning pod\.last-event: late \(2m ago, 3 times\) → follow this advice/],
  [listOf({ reason: 'VaultSecretDelivered', message: 'done' }), /^ok .*: done \(once\)$/],
  [listOf({ reason: { toString: 1 } }), /^ok .* not recorded an Event for it yet/],
  [FORBIDDEN, /^skipped .* kubectl describe pod -n default pod/],
] as const) {
  test(`the last Event of the controller is shown: ${says.source}`, async () => {
    const pod = decodePod(POD) ?? assert.fail();
    assert.match(inShort(await examineLastEvent(answering(answer), pod, 4 * 60_000)), says);
  });
}

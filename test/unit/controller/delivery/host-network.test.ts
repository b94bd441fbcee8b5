import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aPod } from '../../../support/delivery/pods.ts';
import { leading } from '../../../support/delivery/rig.ts';

const HOST = aPod().inNamespace('shop').asking('web').onHostNetwork().at('10.1.1.1');
const [FIRST, SECOND] = [HOST.named('first'), HOST.named('second').asking('db')];

test('S6 pods that share an address and port are served one at a time, and the others get that reason', async () => {
  const rig = await leading([FIRST, SECOND]);
  assert.deepEqual(
    rig.asked('mint').map(({ pod }) => pod.name),
    ['first'],
  );
  assert.deepEqual(
    rig.reports('waiting').map(({ pod, symptom }) => [pod.name, symptom]),
    [['second', { reason: 'address-shared', address: '10.1.1.1:50000' }]],
  );
  await rig.exchanges(FIRST);
  await rig.advance(5_000);
  assert.equal(rig.asked('mint').length, 1);
  await rig.sees(FIRST.ended(0));
  await rig.advance(1_000);
  await rig.exchanges(SECOND);
  assert.equal(rig.reports('waiting').length, 1);
});

test('S6 an address is free again when its pod is gone, or fails', async () => {
  for (const end of [FIRST.deleting(), FIRST.ended(1), FIRST.asking('../x')]) {
    const rig = await leading([FIRST, SECOND]);
    await rig.mints(FIRST);
    await rig.sees(end);
    await rig.advance(1_000);
    assert.ok(rig.asked('mint').some(({ pod }) => pod.name === 'second'));
  }
});

test('S6 pods with ports of their own do not wait for each other', async () => {
  const rig = await leading();
  await rig.sees(FIRST.onPort('50001'), SECOND.onPort('50002'));
  assert.equal(rig.asked('mint').length, 2);
});

test('S6 a pod that waits with its token leaves the address to another', async () => {
  const rig = await leading([FIRST]);
  await rig.mints(FIRST);
  await rig.refuses(FIRST);
  await rig.sees(SECOND);
  await rig.exchanges(SECOND);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileGlob } from '../../../../src/shared/base/pattern.ts';
import { PUSH_DEADLINE_MS } from '../../../../src/shared/wire/push-answer.ts';
import type { PodBuilder } from '../../../support/delivery/pods.ts';
import { leading, minted, WEB } from '../../../support/delivery/rig.ts';

const authorization = [
  {
    approles: [compileGlob('web'), compileGlob('shop-*')],
    namespaces: [compileGlob('shop')],
    hostNetwork: false,
  },
];

test('S9 a pod that no rule allows is refused, with a reason, and nothing is minted for it', async () => {
  const thief = WEB.inNamespace('evil').at('10.0.0.2');
  const rig = await leading(
    [thief, WEB.asking('vault-admin').named('web-2'), WEB.onHostNetwork()],
    { authorization },
  );
  await rig.advance(3_600_000);
  assert.deepEqual(rig.asked('mint'), []);
  const refused = rig
    .reports('ineligible')
    .map(({ pod, reason, detail }) => [pod.uid, reason, detail]);
  assert.deepEqual(refused, [
    ['evil/web-1#0', 'not-authorized', 'web'],
    ['shop/web-2#0', 'not-authorized', 'vault-admin'],
    ['shop/web-1#0', 'not-authorized', 'web'],
  ]);
});

const CHANGES: readonly [what: string, changed: PodBuilder][] = [
  ['for a role that no rule allows', WEB.asking('vault-admin')],
  ['for another role', WEB.asking('shop-db')],
  ['for nothing', WEB.asking(undefined)],
];

for (const [what, changed] of CHANGES) {
  test(`S9 a mint in flight is discarded when the pod then asks ${what}`, async () => {
    const rig = await leading([WEB], { authorization });
    await rig.sees(changed);
    await rig.mints(WEB);
    assert.deepEqual(rig.asked('push'), []);
    assert.deepEqual(rig.destroyed(), ['accessor-1']);
  });

  test(`S9 a waiting token is destroyed when the pod then asks ${what}`, async () => {
    const rig = await minted({ authorization });
    await rig.refuses(WEB);
    await rig.sees(changed);
    await rig.advance(60_000);
    assert.equal(rig.asked('push').length, 1);
    assert.deepEqual(rig.destroyed(), ['accessor-1']);
  });

  test(`S9 a push in flight is aborted when the pod then asks ${what}`, async () => {
    const rig = await minted({ authorization });
    await rig.connects(WEB);
    await rig.sees(changed);
    assert.deepEqual(rig.open('push'), []);
    // It was sent, so the init container can be using it until it expires.
    await rig.sees(changed.ended(1));
    await rig.advance(60_000 + PUSH_DEADLINE_MS - 1);
    assert.deepEqual(rig.destroyed(), []);
    await rig.advance(1);
    assert.deepEqual(rig.destroyed(), ['accessor-1']);
  });
}

test('S9 a pod that changes to another allowed role gets that one', async () => {
  const changed = WEB.asking('shop-db');
  const rig = await leading([WEB, changed], { authorization });
  await rig.mints(WEB);
  const mints = rig.asked('mint').map(({ role }) => role.name);
  assert.deepEqual(mints, ['web', 'shop-db']);
  assert.equal((await rig.mints(changed)).role.name, 'shop-db');
});

test('S9 the same role name in another case is not a change', async () => {
  const rig = await minted({ authorization });
  await rig.connects(WEB);
  await rig.sees(WEB.asking('Web'));
  assert.deepEqual(rig.abortedPushes(), []);
});

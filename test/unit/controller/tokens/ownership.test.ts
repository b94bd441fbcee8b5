/** A pod can name any accessor. The leader acts on a token only if Vault and the API server confirm the claim. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isPodAlive, type TokenClaim } from '../../../../src/controller/pods/token-claim.ts';
import { vaultAccessors } from '../../../../src/controller/tokens/accessors.ts';
import { parseRoleName } from '../../../../src/shared/wire/role-name.ts';
import { DAY, TokenWorld } from '../../../support/keep-alive.ts';
import { inMemoryKube } from '../../../support/kube/in-memory-kube.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const POD = aPod({ namespace: 'shop', name: 'web-0' }).annotated('web').running();
const CLAIM: TokenClaim = {
  uid: POD.build().metadata.uid,
  namespace: 'shop',
  name: 'web-0',
  role: parseRoleName('web') ?? assert.fail(),
  accessor: 'accessor',
  ttlMs: DAY,
};
const META = { kv_uid: CLAIM.uid, role_name: 'web' };

for (const [what, difference, claim, isOwn] of [
  ["the pod's own login", {}, CLAIM, true],
  ['another pod', { meta: { ...META, kv_uid: 'another' } }, CLAIM, false],
  ['another role', { meta: { ...META, role_name: 'admin' } }, CLAIM, false],
  ['someone who may create tokens', { path: 'auth/token/create' }, CLAIM, false],
  ['the other mount', {}, { ...CLAIM, usesNamespaceRole: true }, false],
] as const) {
  test(`a token of ${what} is ${isOwn ? '' : 'not '}confirmed`, async () => {
    const data = { meta: META, path: 'auth/approle/login', creation_ttl: 60, ttl: 60 };
    const send = async () => JSON.stringify({ data: { ...data, ...difference } });
    const found = await vaultAccessors({ send, close() {} }, 'approle', 'pods').lookUp(claim);
    assert.equal(found.isOwn, isOwn);
  });
}

test('a token that Vault does not confirm is neither renewed nor revoked', async () => {
  const clock = virtualClock();
  const world = new TokenWorld(clock);
  world.lookUp = async () => ({ isOwn: false, risk: 'unconfirmed' });
  const pod = world.pod('web-0');
  const leader = world.controller([pod]);
  leader.lead();
  await clock.advanceAsync(DAY / 2);
  leader.see(pod.succeeded());
  await clock.advanceAsync(60_000);
  assert.equal(world.left('web-0'), DAY / 2 - 60_000);
});

test('a pod that has only left the watch keeps its token', async () => {
  const clock = virtualClock();
  const world = new TokenWorld(clock);
  world.isAlive = async () => true;
  const pod = world.pod('web-0');
  const leader = world.controller([pod]);
  leader.lead();
  leader.miss(pod);
  await clock.advanceAsync(60_000);
  assert.equal(world.left('web-0'), DAY - 60_000);
});

for (const [what, pod, uid, isAlive] of [
  ['that runs', POD, CLAIM.uid, true],
  ['that has ended', POD.succeeded(), CLAIM.uid, false],
  ['whose name a new pod has taken', POD, 'earlier', false],
] as const) {
  test(`a pod ${what} is ${isAlive ? '' : 'not '}alive`, async () => {
    const kube = inMemoryKube();
    kube.putPod(pod);
    const answer = isPodAlive(kube.client, { ...CLAIM, uid });
    await kube.advanceMs(1_000);
    assert.equal(await answer, isAlive);
  });
}

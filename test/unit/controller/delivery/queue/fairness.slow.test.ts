import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VaultErrorKind } from '../../../../../src/shared/vault/client/vault-error.ts';
import { deliveryWorld, GOOD, type Peer } from '../../../../support/delivery/delivery-world.ts';
import { aPod, manyPods, type PodBuilder } from '../../../../support/delivery/pods.ts';

/** `lastsMs` covers all phases of the attack: deadlines, backoff, the expiry of tokens, probes. */
type Attack = readonly [what: string, lastsMs: number, peer: Peer, failure?: VaultErrorKind];

const ATTACKS: readonly Attack[] = [
  ['drop packets', 61_000, { connects: 'never' }],
  ['never answer', 61_000, { connects: 2, answers: 'never' }],
  ['refuse connections', 6_000, { connects: 'refused' }],
  ['connect slowly, and never answer', 61_000, { connects: 2_900, answers: 'never' }],
  ['say that their tokens are gone', 10_000, { connects: 2, answers: 1, result: 'token-gone' }],
  ['say that they are busy', 10_000, { connects: 2, answers: 1, result: 'busy' }],
  ['say that they are done', 32_000, { connects: 2, answers: 1, result: 'done' }],
  ['are well', 3_000, GOOD],
  ['name roles that do not exist', 61_000, GOOD, 'missing'],
  ['name roles that are denied', 61_000, GOOD, 'denied'],
  ['name roles for which Vault fails', 61_000, GOOD, 'unavailable'],
  ['name roles that a proxy refuses', 61_000, GOOD, 'malformed'],
];

/** About twice the slots, and more than Vault mints for in a second. */
const PODS = 2_000;
/** When victims arrive (ms after the start of the attack). */
const ARRIVALS = [0, 100, 1_000, 3_000, 6_000, 10_000, 26_000, 32_000, 55_000, 61_000];

for (const [what, lastsMs, peer, failure] of ATTACKS) {
  test(`S17 one namespace's 2,000 pods that ${what} delay another's single pod by less than 1 s`, async () => {
    const { rig, arrive } = await deliveryWorld((role) =>
      /^bad-/.test(role) ? failure : undefined,
    );
    for (const [n, pod] of podsOf('evil', PODS).entries()) {
      arrive(failure === undefined ? pod : pod.asking(`bad-${n}`), peer);
    }
    const arrivals = ARRIVALS.filter((at) => at <= lastsMs);
    const start = rig.now;
    for (const [index, at] of arrivals.entries()) {
      await rig.advance(start + at - rig.now);
      for (const [which, victimsRole] of ['web', 'bank'].entries()) {
        const victim = aPod().named(`v-${index}`).inNamespace(`good-${which}`).asking(victimsRole);
        arrive(victim.at(`10.99.${which}.${index}`));
      }
    }
    await rig.advance(1_000);
    const victims = rig.reports('delivered').filter(({ pod }) => pod.namespace !== 'evil');
    const waits = victims.map(({ times }) => times.delivered);
    assert.equal(waits.filter((ms) => ms < 1_000).length, 2 * arrivals.length, waits.join());
  });
}

function podsOf(namespace: string, count: number): PodBuilder[] {
  return manyPods(count, (n) => aPod().named(`x-${n}`).inNamespace(namespace));
}

test('S17 2,000 pods of one namespace are served as fast as Vault mints', async () => {
  const { rig, arrive } = await deliveryWorld();
  for (const pod of podsOf('shop', PODS)) arrive(pod);
  await rig.advance(2_000);
  assert.deepEqual([rig.reports('delivered').length, rig.asked('mint').length], [PODS, PODS]);
});

test('S17 namespaces with many and with few pods take turns', async () => {
  const { rig, arrive } = await deliveryWorld();
  for (const pod of podsOf('big', 3_000)) arrive(pod);
  for (const [n, pod] of podsOf('small', 100).entries()) arrive(pod.at(`10.7.0.${n}`));
  await rig.advance(1_000);
  assert.equal(rig.reports('delivered').filter(({ pod }) => pod.namespace === 'small').length, 100);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidTokenError } from '../../../../../src/shared/vault/own-token/keeper.ts';
import type { InMemoryVault } from '../../../../support/vault/in-memory-vault.ts';
import {
  answering,
  kinds,
  ownTokenRig,
  statusOf,
  tokenOf,
} from '../../../../support/vault/own-token-rig.ts';

test('S30 at the start, while Vault is unavailable, it waits with backoff, and is ready once Vault is back', async () => {
  const before = ({ faults }: InMemoryVault) => faults.order({ fault: { kind: 'drop' } });
  const rig = ownTokenRig({ source: 'fixed', before });
  await rig.advanceMs(15_000);
  assert.deepEqual([statusOf(rig), rig.start.outcome], ['waiting', undefined]);
  assert.match(rig.keeper.status().reason, /^not checked yet: .*the connection was lost/);
  const asked = rig.askedAt('look-up').length;
  assert.ok(asked >= 4 && asked <= 10, `${asked}`);
  assert.deepEqual(kinds(rig), ['not-obtained'], 'it is reported once');
  rig.vault.faults.clear();
  await rig.advanceMs(5_000);
  assert.deepEqual([statusOf(rig), rig.start.outcome], ['valid', 'ready']);
});

const withoutRole = (but: object) => (vault: InMemoryVault) =>
  tokenOf(vault, 'auth/token/create', but);

function withoutRights(vault: InMemoryVault): string {
  const policy = 'path "nothing" { capabilities = ["read"] }';
  vault.asRoot('POST', 'sys/policies/acl/kubernetes-vault', { policy });
  return tokenOf(vault, 'auth/token/create/kubernetes-vault', {});
}

for (const [what, create, rules] of [
  ['a root token', (vault: InMemoryVault) => vault.server.rootToken, 4],
  ['a token that no role made', withoutRole({ period: '1h' }), 1],
  ['such a token that is not renewable', withoutRole({ ttl: '1h', renewable: false }), 2],
  ['a token that may not read its role', withoutRights, 1],
] as const) {
  test(`S30 at the start, ${what} ends the start, with every broken rule`, async (t) => {
    const firstToken = t.mock.fn(create);
    const rig = ownTokenRig({ source: 'fixed', firstToken });
    const token = firstToken.mock.calls[0]?.result ?? assert.fail();
    await rig.advanceMs(0);
    const { outcome } = rig.start;
    assert.ok(outcome instanceof InvalidTokenError);
    assert.equal(outcome.message.includes(token), false);
    assert.deepEqual(kinds(rig), Array(rules).fill('broken'));
    const wrongs = rig.lines.map((line) => line.replace("error: the controller's token ", ''));
    for (const wrong of wrongs) assert.ok(outcome.message.includes(wrong));
  });
}

test('S30 a periodic token without a token role is accepted if the configuration allows it', async () => {
  const firstToken = withoutRole({ period: '20s' });
  const rig = ownTokenRig({ source: 'fixed', skipRoleCheck: true, firstToken });
  await rig.advanceMs(60_000);
  assert.deepEqual([rig.start.outcome, statusOf(rig), rig.isGood()], ['ready', 'valid', true]);
  assert.equal(kinds(rig)[0], 'accepted');
  assert.doesNotMatch(rig.lines.join('\n'), /^warn/m);
});

test('S30 at the start, a token that Vault does not know ends the start, unless it is in a file, which can change', async () => {
  const fixed = ownTokenRig({ source: 'fixed', firstToken: () => 'nonsense' });
  const file = ownTokenRig({ source: 'file', firstToken: () => 'nonsense' });
  await fixed.advanceMs(0);
  await file.advanceMs(10_000);
  assert.ok(fixed.start.outcome instanceof InvalidTokenError);
  assert.deepEqual([file.start.outcome, statusOf(file)], [undefined, 'invalid']);
  file.writeToken(file.newToken());
  await file.advanceMs(2_000);
  assert.deepEqual([file.start.outcome, statusOf(file)], ['ready', 'valid']);
});

test('S30 at the start, a lookup that Vault refuses for another reason does not mean that the token has expired', async () => {
  const body = { errors: ['no handler for route "auth/token/lookup-self"'] };
  const rig = ownTokenRig({ source: 'fixed', before: answering(/lookup-self$/, 404, body) });
  await rig.advanceMs(0);
  assert.ok(rig.start.outcome instanceof InvalidTokenError);
  assert.match(rig.start.outcome.message, /check vault\.addr and vault\.namespace \(.*HTTP 404/);
  assert.doesNotMatch(rig.start.outcome.message, /expired/);
});

test('S30 at the start, a performance standby that does not know the token yet does not end the start', async () => {
  const body = { errors: ['required index state not present'] };
  const rig = ownTokenRig({ source: 'fixed', before: answering(/lookup-self$/, 412, body, 3) });
  await rig.advanceMs(0);
  assert.deepEqual([rig.start.outcome, statusOf(rig)], [undefined, 'waiting']);
  await rig.advanceMs(15_000);
  assert.deepEqual([rig.start.outcome, statusOf(rig)], ['ready', 'valid']);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCredential } from '../../../../../src/shared/vault/own-token/sources.ts';
import {
  answering,
  count,
  ownTokenRig,
  statusOf,
} from '../../../../support/vault/own-token-rig.ts';

const TOKEN = 'hvs.CAESIJlWmQ3xvUPCbA0YyJ7sExample';

test('a credential in a file is read without the line end of an editor', async () => {
  const credential = await readCredential('/token', () => Promise.resolve(`${TOKEN}\n`));
  assert.equal(credential.reveal(), TOKEN);
});

for (const [content, problem] of [
  ['\n', 'is empty'],
  [`"${TOKEN}"\n`, 'holds quotes: write the value without them'],
  [`{"clientToken": "${TOKEN}"}`, 'holds JSON: write only the value itself'],
  ['/var/run/token', 'holds the path of a file, not its content'],
  [`VAULT_TOKEN=${TOKEN}\n`, 'includes a variable name: write only the value'],
  [Buffer.from(TOKEN).toString('base64'), 'holds a token in base64: decode it once more'],
  [`Key    Value\ntoken  ${TOKEN}`, 'holds more than one word of printable ASCII'],
] as const) {
  test(`a file that ${problem.replace(/:.*/, '')} is refused, and the error does not quote it`, async () => {
    await assert.rejects(
      readCredential('/token', () => Promise.resolve(content)),
      { name: 'UnreadableCredentialError', message: `the file /token ${problem}` },
    );
  });
}

test('S30 a token file is read again when Vault refuses the token in it, and when it changes', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 3_600 });
  await rig.advanceMs(1_500);
  rig.revoke();
  rig.writeToken(rig.newToken());
  rig.keeper.recheck();
  await rig.advanceMs(0);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
  const second = rig.keeper.token();
  rig.writeToken(rig.newToken());
  await rig.advanceMs(2_000);
  assert.notEqual(rig.keeper.token()?.reveal(), second?.reveal());
  assert.ok(rig.isGood());
  assert.equal(count(rig, 'accepted'), 3);
});

test('S30 a revoked token in a file is replaced by a new one in the file, without a restart', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 3_600 });
  await rig.advanceMs(5_000);
  rig.revoke();
  rig.keeper.recheck();
  await rig.advanceMs(60_000);
  assert.equal(statusOf(rig), 'invalid');
  rig.writeToken(rig.newToken());
  await rig.advanceMs(2_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 a file is read at once when the renewal shows that the token is gone', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 21 });
  await rig.advanceMs(10_400);
  rig.revoke();
  rig.writeToken(rig.newToken());
  await rig.advanceMs(100);
  assert.deepEqual([statusOf(rig), rig.isGood(), count(rig, 'lost')], ['valid', true, 1]);
});

test('S30 an invalid new token in the file does not replace a valid one', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 20 });
  await rig.advanceMs(0);
  const good = rig.keeper.token();
  for (const bad of [rig.vault.server.rootToken, 'nonsense', 'two words', '', undefined]) {
    rig.writeToken(bad);
    await rig.advanceMs(30_000);
    assert.deepEqual([rig.keeper.token(), statusOf(rig), rig.isGood()], [good, 'valid', true]);
  }
  // The root token breaks four rules.
  assert.deepEqual([count(rig, 'broken'), count(rig, 'not-obtained')], [4, 4]);
  rig.writeToken(good?.reveal());
  await rig.advanceMs(2_000);
  const before = rig.vault.requests.length;
  await rig.advanceMs(100_000);
  assert.equal(rig.vault.requests.length - before, 10, 'only renewals, and nothing is left over');
});

test('S18 no report contains a token', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 20 });
  await rig.advanceMs(5_000);
  const bad = rig.newToken({ ttl: '1h' });
  rig.writeToken(bad);
  await rig.advanceMs(5_000);
  rig.vault.revoke(bad);
  rig.writeToken(`${bad} and more`);
  await rig.advanceMs(60_000);
  const said = JSON.stringify([rig.written, rig.keeper.status()]);
  assert.ok(said.length > 100);
  assert.equal(said.includes(bad), false);
});

test('after a stop, nothing more is requested or reported', async () => {
  for (const source of ['fixed', 'file', 'approle'] as const) {
    const rig = ownTokenRig({ source, seconds: 20 });
    await rig.advanceMs(5_000);
    rig.vault.faults.order({ fault: { kind: 'hang' } });
    await rig.advanceMs(6_000);
    rig.keeper.stop();
    const [asked, reported] = [rig.vault.requests.length, rig.lines.length];
    await rig.advanceMs(100_000);
    assert.deepEqual([rig.vault.requests.length, rig.lines.length], [asked, reported]);
    assert.equal(rig.clock.nextWake(), undefined);
  }
});

test('S30 a late answer about a replaced token is ignored', async () => {
  const rig = ownTokenRig({ source: 'file', seconds: 3_600 });
  await rig.advanceMs(2_000);
  rig.vault.faults.order({ fault: { kind: 'delay', ms: 5_000 }, times: 1 });
  rig.revoke();
  rig.keeper.recheck();
  await rig.advanceMs(0);
  rig.writeToken(rig.newToken());
  await rig.advanceMs(10_000);
  assert.deepEqual([statusOf(rig), rig.isGood(), count(rig, 'lost')], ['valid', true, 0]);
});

test('S30 a token that broke a rule is checked again, and used once it follows the rule', async () => {
  const before = answering(/roles/, 200, { data: { renewable: false, token_period: 20 } });
  const rig = ownTokenRig({ source: 'file', before });
  await rig.advanceMs(1_000);
  assert.deepEqual([count(rig, 'broken'), statusOf(rig)], [1, 'valid']);
});

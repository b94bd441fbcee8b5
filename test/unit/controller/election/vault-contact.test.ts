import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VaultContact } from '../../../../src/controller/election/fitness/vault-contact.ts';
import { Secret } from '../../../../src/shared/base/secret.ts';
import type { VaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../../../src/shared/vault/client/vault-error.ts';
import { lookupSelf } from '../../../../src/shared/vault/token.ts';
import type { Fault } from '../../../embedded/faults.ts';
import { inMemoryVault } from '../../../support/vault/in-memory-vault.ts';
import { tokenOf } from '../../../support/vault/own-token-rig.ts';
import { microtasksDone, virtualClock } from '../../../support/virtual-clock.ts';

const HANG: Fault = { kind: 'hang' };
const answer = (status: number, body = '{"errors":["no"]}'): Fault => ({
  kind: 'answer',
  status,
  body,
});

function idleController() {
  const clock = virtualClock(0, microtasksDone);
  const vault = inMemoryVault(clock);
  const token = tokenOf(vault, 'auth/token/create', { ttl: '1h' });
  const client: VaultClient = {
    send: (request, options) =>
      vault.client.send({ ...request, token: new Secret(token) }, options),
    close() {},
  };
  const status = () => ({ kind: 'valid', reason: '' }) as const;
  const contact = new VaultContact({ clock, client, healthClient: vault.client, token: status });
  return {
    contact,
    faults: vault.faults,
    revoke: () => vault.revoke(token),
    lookups: () => vault.askedAt('auth/token/lookup-self').length,
    sendRequest: () => void lookupSelf(contact.observed(client)).catch(vaultFailure),
    /** Checks once a second, as the monitor does, and returns in how many of these seconds the controller was unfit. */
    async unfitSecondsIn(seconds: number) {
      let unfit = 0;
      for (let second = 0; second < seconds; second += 1) {
        await clock.advanceAsync(1_000);
        if (contact.unfitness()) unfit += 1;
        contact.check(false);
        await clock.advanceAsync(0);
      }
      return unfit;
    },
  };
}

test('S48 an idle controller stays fit without an audited request', async () => {
  const rig = idleController();
  assert.deepEqual([await rig.unfitSecondsIn(60), rig.lookups()], [0, 0]);
});

for (const [what, health, others] of [
  ['is unreachable', HANG, HANG],
  ['is sealed', answer(200, '{"sealed":true}'), answer(503)],
  [
    'is a DR secondary',
    answer(472, '{"sealed":false}'),
    answer(400, '{"errors":["path disabled in replication DR secondary mode"]}'),
  ],
  ['has no active node', answer(474, '{"sealed":false}'), answer(500)],
  ['is down behind a proxy that denies sys/health', answer(403), answer(502)],
  ['is down behind a proxy that answers sys/health itself', answer(200, 'ok'), answer(502)],
] as const) {
  test(`S48 an idle controller notices after 9 s that Vault ${what}`, async () => {
    const rig = idleController();
    rig.faults.order({ url: /health/, fault: health });
    rig.faults.order({ url: /auth/, fault: others });
    assert.equal(await rig.unfitSecondsIn(9), 1);
    assert.equal(await rig.unfitSecondsIn(20), 20);
  });
}

test('S48 a controller stays fit if only its health checks fail', async () => {
  for (const fault of [HANG, answer(403, 'blocked'), answer(404), answer(429), answer(503)]) {
    const rig = idleController();
    rig.faults.order({ url: /health/, fault });
    assert.equal(await rig.unfitSecondsIn(60), 0);
    assert.ok(rig.lookups() <= 10, `${rig.lookups()} lookups`);
  }
});

for (const [what, fault] of [
  ['fail', answer(500)],
  ['hang', HANG],
] as const) {
  test(`S48 a passing health check does not hide that authenticated requests ${what}`, async () => {
    const rig = idleController();
    const repair = rig.faults.order({ url: /auth/, fault });
    rig.sendRequest();
    assert.equal(await rig.unfitSecondsIn(9), 1);
    assert.equal(await rig.unfitSecondsIn(30), 30);
    repair();
    assert.equal(await rig.unfitSecondsIn(10), 1);
    const before = rig.lookups();
    assert.deepEqual([await rig.unfitSecondsIn(30), rig.lookups()], [0, before]);
  });
}

test('S48 a slow health check does not clear the failure of a later lookup', async () => {
  const rig = idleController();
  rig.faults.order({ url: /health/, fault: { kind: 'delay', ms: 2_500 } });
  rig.faults.order({ url: /auth/, fault: answer(500) });
  assert.equal(await rig.unfitSecondsIn(9), 1);
});

test('a deletion requires a recent authenticated request, which later deletions share', async () => {
  const { contact, lookups, revoke, unfitSecondsIn } = idleController();
  await unfitSecondsIn(12);
  assert.deepEqual(
    [await contact.confirmUsable(), await contact.confirmUsable(), lookups()],
    [true, true, 1],
  );
  revoke();
  await unfitSecondsIn(12);
  assert.equal(await contact.confirmUsable(), false);
});

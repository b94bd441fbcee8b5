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
  /** The values of the metric `vault_up`, in order. */
  const results: boolean[] = [];
  const onResult = (isUp: boolean) => void results.push(isUp);
  const healthClient = vault.client;
  const contact = new VaultContact({ clock, client, healthClient, token: status, onResult });
  return {
    contact,
    results,
    read: (path: string) =>
      void contact.observed(client).send({ name: 'read', method: 'GET', path }).catch(vaultFailure),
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

test('S15 Vault is up while it answers, even with a refusal, and down while it does not', async () => {
  for (const [fault, isUp] of [
    [answer(200), true],
    [answer(403), true],
    [answer(503), false],
    [answer(404, 'a proxy'), false],
    [{ kind: 'drop' }, false],
  ] as const) {
    const rig = idleController();
    rig.faults.order({ fault });
    rig.sendRequest();
    await rig.unfitSecondsIn(1);
    assert.deepEqual(rig.results, [isUp], JSON.stringify(fault));
  }
});

test("a malformed answer for a tenant's path makes Vault neither down nor the controller unfit", async () => {
  const rig = idleController();
  rig.faults.order({ url: /metadata/, fault: answer(400, '') });
  for (let second = 0; second < 30; second += 1) {
    rig.read('secret/metadata/apps/shop/a');
    assert.equal(await rig.unfitSecondsIn(1), 0);
  }
  assert.deepEqual(new Set(rig.results), new Set([true]));
});

for (const everySeconds of [1, 20, 60]) {
  test(`a slow Vault is down until it recovers, with a request every ${everySeconds} s`, async () => {
    const rig = idleController();
    const repair = rig.faults.order({ fault: { kind: 'delay', ms: 8_000 } });
    for (let seconds = 0; seconds < 120; seconds += everySeconds) {
      rig.sendRequest();
      await rig.unfitSecondsIn(everySeconds);
    }
    assert.deepEqual(new Set(rig.results), new Set([false]));
    repair();
    await rig.unfitSecondsIn(15);
    assert.equal(rig.results.at(-1), true);
  });
}

test('a slow response is an answer, so a leader that serves pods stays fit', async () => {
  const rig = idleController();
  rig.faults.order({ fault: { kind: 'delay', ms: 4_000 } });
  for (let second = 0; second < 30; second += 1) {
    rig.sendRequest();
    assert.equal(await rig.unfitSecondsIn(1), 0);
  }
});

/** The doctor on a real Vault that seems slow. long/claims/doctor-outage.test.ts has all cases, also in real time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setUpInstallation } from '../support/doctor/set-up-installation.ts';
import {
  assertCopesWithSlowVault,
  examineSlowly,
  outcomeOf,
} from '../support/doctor/slow-vault.ts';
import { assertFinds, examined } from '../support/installation/doctor.ts';
import { faultyProxy } from '../support/servers/faulty-proxy.ts';

const installation = await setUpInstallation(['shop', 'blog']);
const fast = await examineSlowly(installation, () => 0);

test('the doctor names a slow Vault, stops asking it, and lists what it skips', async () => {
  await assertCopesWithSlowVault(installation, 12);
});

test('a Vault that is not slow is checked completely, however long all requests take together', async () => {
  const distant = await examineSlowly(installation, () => 400);
  assert.ok(distant.proxy.calls.length * 400 > 15_000);
  assert.deepEqual(distant.findings.map(outcomeOf), fast.findings.map(outcomeOf));
});

test('the policy that all roles share is not read again for each role', () => {
  assert.equal(fast.proxy.callsTo('sys/policies/acl/prod-own-folder').length, 2);
});

test('an outage is not reported as a missing permission', async () => {
  const { home, configFor } = installation;
  await using proxy = await faultyProxy(home.servers.vault.addr);
  const fault = { kind: 'answer', status: 503, body: '{"errors":["Vault is sealed"]}' } as const;
  proxy.faults.order({ fault, url: /acl\/prod-controllers$/ });
  const { findings } = await examined(home, { config: configFor(proxy.url) });
  assertFinds(findings, /^failed namespace-roles\.excess: .*Vault is sealed/);
});

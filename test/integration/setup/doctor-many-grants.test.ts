/** The doctor checks many roles side by side, on a real Vault. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROLES_AT_ONCE } from '../../../src/cli/doctor/vault/vault-settings.ts';
import { setUpInstallation } from '../../support/doctor/set-up-installation.ts';
import { assertFinds, examined } from '../../support/installation/doctor.ts';
import { countOverlap, faultyProxy } from '../../support/servers/faulty-proxy.ts';

const NAMESPACES = Array.from({ length: 40 }, (_, at) => `team-${at + 10}`);
const { home, configFor } = await setUpInstallation(NAMESPACES);

for (const [what, path, each] of [
  ['roles', /^auth\/prod-pods\/role\/team-/, 4],
  ['policies', /^sys\/policies\/acl\/.*team-/, 1],
] as const) {
  test(`the doctor reads ${what} side by side, within the pool, and once each`, async () => {
    await using proxy = await faultyProxy(home.servers.vault.addr);
    const most = countOverlap(proxy, path);
    await examined(home, { config: configFor(proxy.url) });
    assert.equal(proxy.callsTo(path).length, NAMESPACES.length * each);
    assert.ok(most() > 1 && most() <= ROLES_AT_ONCE, `${most()} at once`);
    assert.equal(proxy.callsTo('sys/policies/acl/prod-own-folder').length, 2);
  });
}

test('the findings keep their order if the first role is answered last', async () => {
  const { vault } = home.servers;
  for (const role of ['team-10', 'team-11'])
    await vault.request('POST', `auth/prod-pods/role/${role}`, { secret_id_ttl: 0 });
  await using proxy = await faultyProxy(vault.addr);
  proxy.faults.order({ fault: { kind: 'delay', ms: 200 }, url: /team-10/ });
  const { findings } = await examined(home, { config: configFor(proxy.url) });
  assertFinds(findings, /never create: team-10 \(.*\), team-11 \(/);
  const ofGrants = findings.filter((one) => one.includes('namespace-roles.grants'));
  assert.deepEqual(
    ofGrants.map((one) => /team-\d+/.exec(one)?.[0]),
    NAMESPACES,
  );
});

import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { freePorts } from '../../support/installation/config.ts';
import { assertFinds, examined, examinedAsText } from '../../support/installation/doctor.ts';
import { sharedInstallation } from '../../support/installation/installation.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { assertLeftAlone, onlyRights } from './examined-home.ts';

const home = await sharedInstallation({
  plane: startControlPlane(),
  roles: ['web', 'office'],
  tls: true,
});
const controller = await home.controller();
await controller.says({ msg: /^this controller became the leader/ });

test('the doctor finds nothing wrong with a new installation', async () => {
  const { code, findings } = await examined(home, { args: ['--role', 'web', '--role', 'office'] });
  assert.equal(code, 0, findings.join('\n'));
  assert.deepEqual(
    findings.filter((finding) => !finding.startsWith('ok ')),
    [],
  );
  const checks = findings.map((finding) => finding.split(': ')[0]);
  assert.deepEqual(checks, [
    'ok config',
    'ok kubernetes.api',
    'ok kubernetes.certificate',
    'ok kubernetes.clock',
    'ok kubernetes.identity',
    'ok kubernetes.rights list pods',
    'ok kubernetes.rights watch pods',
    'ok kubernetes.rights create events',
    'ok kubernetes.rights patch events',
    'ok kubernetes.rights list events',
    'ok kubernetes.rights watch events',
    'ok kubernetes.rights list deployments',
    'ok kubernetes.rights create localsubjectaccessreviews',
    'ok kubernetes.rights get leases',
    'ok kubernetes.rights list leases',
    'ok kubernetes.rights watch leases',
    'ok kubernetes.rights patch leases',
    'ok kubernetes.rights create leases',
    'ok kubernetes.rights list endpointslices',
    'ok kubernetes.rights watch endpointslices',
    'ok kubernetes.election',
    'ok vault.reachable',
    'ok vault.certificate',
    'ok vault.sealed',
    'ok vault.clock',
    'ok vault.token',
    'ok vault.role web',
    'ok vault.role office',
    'ok pods',
    'ok status',
  ]);
});

// This comes before any right is taken away, because the leader remembers a denied check of the writers.
test('it prints a table, with colours only on a terminal', async () => {
  const { code, printed } = await examinedAsText(home, { args: ['--role', 'nobodys'] });
  assert.equal(code, 1);
  assert.match(printed, /^✓ config {2,}\S/);
  assert.match(
    printed,
    /\n✗ vault\.role nobodys +the controller's token is not allowed to mint secret_ids for it\n +→ add this to one of the token's policies/,
  );
  assert.match(printed, /\n1 failed, 0 warnings, \d+ ok\n$/);
  assert.equal(printed, stripVTControlCharacters(printed));
});

test('the doctor says so if it cannot ask the leader, and the health port tells strangers nothing', async () => {
  const { code, findings } = await examined(home, { config: { ports: await freePorts() } });
  assertFinds(findings, /^warning status: cannot ask the leader.*ECONNREFUSED.* → .*allow/);
  assert.equal(code, 0);
  assert.equal((await fetch(`${home.endpoints.health}/status`)).status, 403);
});

test('the doctor names the leader', async () => {
  const { findings } = await examined(home);
  const found = findings.find((one) => one.startsWith('ok kubernetes.election: ')) ?? '';
  assert.match(found, / has been the leader for \S+, and renewed its Lease \S+ ago$/);
  assert.ok(found.includes(` ${hostname()} has been the leader`), findings.join('\n'));
});

test('from a laptop, the doctor checks the rights of the controller’s service account, or says that it cannot', async (t) => {
  const environment = home.servers.plane.laptop();
  const { undo } = await onlyRights(home, 'events');
  t.after(undo);
  const own = (await examined(home, { environment })).findings;
  assertFinds(own, /^warning kubernetes\.identity: .*apply to admin, not/);
  assert.ok(own.includes('ok kubernetes.rights list pods: allowed in all namespaces'));
  const args = ['--as', home.servers.home.serviceAccount];
  const its = (await examined(home, { environment, args })).findings;
  const user = 'system:serviceaccount:kubernetes-vault:kubernetes-vault';
  assertFinds(
    its,
    new RegExp(`^ok kubernetes.identity: .* authenticates these requests as ${user}$`),
  );
  assert.ok(its.some((one) => /^failed kubernetes\.rights list pods/.test(one)));
});

test('users without the right to impersonate the service account are told so', async () => {
  const { plane, home: names } = home.servers;
  const token = await plane.serviceAccountToken(names.namespace, names.serviceAccount);
  const environment = plane.laptop({ token });
  const { code, findings } = await examined(home, {
    environment,
    args: ['--as', 'default/default'],
  });
  assert.equal(code, 1);
  assertFinds(
    findings,
    /^failed kubernetes\.identity: .* cannot impersonate.*→ request permission/,
  );
});

test('before an installation, the doctor checks the rights of the installer', async () => {
  const environment = home.servers.plane.laptop();
  const { code, findings } = await examined(home, {
    environment,
    args: ['--pre', '--role', 'web'],
  });
  assert.equal(code, 0, findings.join('\n'));
  assert.ok(
    findings.includes('ok kubernetes.rights create clusterroles: allowed in all namespaces'),
  );
  assert.deepEqual(
    findings.filter((one) => / pods| kubernetes\.election/.test(one)),
    [],
  );
});

test('S18 nothing was minted, and no secret printed', () => assertLeftAlone(home));

/** Which leases the controllers may list after `setup`, and whether the doctor's advice for the others works. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examinePodLeases } from '../../src/cli/doctor/pod/leases.ts';
import { examineLeaseMounts } from '../../src/cli/doctor/vault/metadata-rights.ts';
import { setupTerraform } from '../../src/cli/setup/terraform/terraform.ts';
import { decodePodWithTokenClaim } from '../../src/controller/pods/token-claim.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import { Secret } from '../../src/shared/base/secret.ts';
import { createVaultClient } from '../../src/shared/vault/client/vault-client.ts';
import { encodeVersions, leaseDigest, type VersionReport } from '../../src/shared/wire/versions.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { atTheEnd } from '../support/config/config-text.ts';
import { settingsOf } from '../support/config/load.ts';
import { inShort } from '../support/doctor/findings.ts';
import { examined } from '../support/installation/doctor.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { shared } from '../support/installation/shared.ts';
import { asPod } from '../support/kube/pod-json.ts';
import { aPod } from '../support/kube/pods.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../support/setup.ts';
import { tokenIssuer } from '../support/vault/service-accounts.ts';

const ON = 'rollouts: {enabled: true}';

const [vault, home] = await Promise.all([shared(startOpenBao()), sharedInstallation()]);
const administrator = new Administrator(vault);
const plan = planFor(vault, tokenIssuer());
await kvOn(vault);
await administrator.setsUp(plan);

/** Creates the role of `MOUNT/creds/ROLE`. One-time passwords of SSH stand in for database users, which would need a database. */
async function engineFor(path: string, server = vault, prefix = ''): Promise<void> {
  await server.request('POST', `${prefix}sys/mounts/${path.split('/')[0]}`, { type: 'ssh' });
  const role = { key_type: 'otp', default_user: 'app', cidr_list: '10.0.0.0/8' };
  await server.request('POST', prefix + path.replace('/creds/', '/roles/'), role);
}

/** The report of a pod that has a new lease of this path. */
async function reportOf(path: string, vaultNamespace?: string): Promise<Partial<VersionReport>> {
  const prefix = vaultNamespace ? `${vaultNamespace}/` : '';
  await engineFor(path, vault, prefix);
  const { lease_id } = await vault.request<KubeObject>('POST', prefix + path, { ip: '10.0.0.1' });
  const leaseMarks = [{ path, digest: leaseDigest(lease_id.slice(path.length + 1)) }];
  return { vaultNamespace, leases: { paths: [path], seconds: 7_200 }, leaseMarks };
}

/** The findings about leases, with a token that has the controllers' policy. */
async function doctor(config: string, report: Partial<VersionReport>, policy = 'prod-controllers') {
  const { auth } = await vault.request<KubeObject>('POST', 'auth/token/create', {
    policies: [policy],
  });
  const token = () => new Secret(auth.client_token);
  const client = createVaultClient({ address: vault.addr, token }, systemClock);
  const empty = {
    vaultNamespace: undefined,
    replaceAfterSeconds: undefined,
    unfollowed: [],
    versions: [],
  };
  const message = `delivered${encodeVersions({ ...empty, ...report }, 4_000)}`;
  const running = aPod({ namespace: 'shop', name: 'web-1' })
    .annotated('')
    .withNamespaceRole()
    .withInitRunning();
  const json = asPod(running.withInitEnded(0, message).build());
  const found = { pod: decodePodWithTokenClaim(json) ?? assert.fail(), json };
  const settings = settingsOf(atTheEnd(config));
  const findings = [
    ...(await examineLeaseMounts(client, settings)),
    ...(await examinePodLeases({ settings, connect: async () => client }, found)),
  ];
  client.close();
  return findings.map(inShort).join('\n');
}

/** Adds the rule from the doctor's advice to the controllers' policy. */
async function addRuleOf(advice: string): Promise<void> {
  const path = 'sys/policies/acl/prod-controllers';
  const { data } = await vault.request<KubeObject>('GET', path);
  await vault.request('POST', path, { policy: `${data.policy}\n${/path ".*/.exec(advice)?.[0]}` });
}

test('the doctor opens no database role to get its leases watched, and database-roles does get them watched', async () => {
  const path = 'database/creds/shop.web';
  const report = await reportOf(path);
  assert.match(
    await doctor(ON, report),
    /^warning pod.leases .* add database to rollouts.leaseMounts/,
  );

  const roles = 'namespaceRoles: {mount: prod-pods}';
  assert.match(
    await doctor(`${ON}\n${roles}`, report),
    / → add \{namespaces: \[shop\], prefixes: \[database\/creds\/shop.web\]\} to rollouts.paths/,
  );
  const advice =
    / → if access.yaml lists database under database-roles, run kubernetes-vault apply -f access.yaml. Otherwise, /;
  const config = `rollouts: {enabled: true, leaseMounts: [database]}\n${roles}`;
  const [ofMount = '', ofPod = ''] = (await doctor(config, report)).split('\n');
  assert.match(ofMount, advice);
  assert.match(ofPod, advice);

  await administrator.setsUp({ ...plan, databaseRoles: ['database'] });
  assert.match(await doctor(config, report), /^ok rollouts.leases database.*\nok pod.leases/);
  await vault.request('POST', `sys/leases/revoke-prefix/${path}`, { sync: true });
  assert.match(await doctor(config, report), /\nfailed pod.leases \S+shop.web: .*revoked/);
});

test("the doctor's advice gets any other path watched, also in a child namespace", async (t) => {
  const hasNamespaces = await vault.request('POST', 'sys/namespaces/eu', {}).then(
    () => true,
    () => false,
  );
  if (!hasNamespaces) t.diagnostic('this Vault has no namespaces');
  for (const vaultNamespace of hasNamespaces ? [undefined, 'eu'] : [undefined]) {
    const report = await reportOf('ssh/creds/shared', vaultNamespace);
    const advice = await doctor(ON, report);
    const config = `rollouts: {enabled: true, paths: [${/add (\{.*\}) to rollouts.paths/.exec(advice)?.[1]}]}`;
    const denied = await doctor(config, report);
    assert.equal(denied.split('Vault policy: ')[1], advice.split('Vault policy: ')[1]);
    await addRuleOf(denied);
    await administrator.setsUp(plan);
    assert.match(await doctor(config, report), /^ok pod.leases/);
  }
});

test("a grant in a child namespace is watched with Terraform's policy, and refused by the script", async (t) => {
  const hasNamespaces = await vault.request('POST', 'sys/namespaces/team', {}).then(
    () => true,
    () => false,
  );
  if (!hasNamespaces) return t.skip('this Vault has no namespaces');
  const report = await reportOf('ssh/creds/shop', 'team');
  const grants = [{ namespaces: ['shop'], read: [], write: ['team/ssh/creds/shop'] }];
  await assert.rejects(administrator.setsUp({ ...plan, grants }), /no secrets engine there/);

  const rules = setupTerraform({ ...plan, grants }).match(/path "\S*sys\/leases.*/g) ?? [];
  await vault.request('POST', 'sys/policies/acl/terraform', { policy: rules.join('\n') });
  const config = `${ON}\nnamespaceRoles: ${JSON.stringify({ mount: 'prod-pods', grants })}`;
  assert.match(await doctor(config, report, 'terraform'), /^ok pod.leases/);
  await vault.request('POST', 'team/sys/leases/revoke-prefix/ssh/creds/shop', { sync: true });
  assert.match(await doctor(config, report, 'terraform'), /^failed pod.leases/);
});

test('each lease that no setting can get watched has a warning with the command that replaces the pod', async () => {
  const odd = 'database/creds/*';
  const paths = ['auth/token/lookup-self', 'auth/token/create', 'team/ssh/creds/shop', odd];
  const leaseMarks = [{ path: odd, digest: 'd' }];
  const report = { leases: { paths, seconds: 7_200 }, leaseMarks };
  const warned = (await doctor(ON, report)).matchAll(
    /^warning pod.leases (\S+): .*delete pod web-1$/gm,
  );
  assert.deepEqual(
    [...warned].map(([, path]) => path),
    paths.slice(1),
  );
  assert.match(await doctor('', report), /rollouts are off → set rollouts.enabled/);
});

test('the program checks the mounts, and the leases of a pod whose token is not kept alive', async () => {
  const path = 'database/creds/shop.web';
  const server = home.servers.vault;
  await engineFor(path, server);
  const policy = `path "${path}" { capabilities = ["update"] }`;
  await server.request('POST', 'sys/policies/acl/user', { policy });
  await server.request('POST', 'auth/approle/role/web', { token_policies: ['user'] });
  await home.controller();
  const environment = { REPORT_VERSIONS: 'true', VAULT_SECRETS: `a = ${path}#key ip=10.0.0.1` };
  const { name } = await home.servedPod({ environment });
  const run = async (leaseMounts: string[], ...args: string[]) =>
    (
      await examined(home, { args, config: { rollouts: { enabled: true, leaseMounts } } })
    ).findings.join('\n');
  assert.match(await run([], 'pod', name), /^warning pod.leases .*leaseMounts/m);
  assert.match(await run(['database'], 'pod', name), /^warning pod.leases .*denied/m);
  assert.match(await run(['database']), /^warning rollouts.leases database/m);
});

/** An installation by someone who has no token for Vault. Each test begins with what the one before has left. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Applier } from '../support/chart/applying.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { logIn } from '../support/cleanup.ts';
import { shellBlocksOf } from '../support/docs/manual.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { Administrator, kvOn } from '../support/setup.ts';

const [plane, vault] = await Promise.all([
  shared(startControlPlane()),
  shared(startOpenBao({ tls: true })),
]);
await kvOn(vault);
const administrator = new Administrator(vault, 'vault', plane.laptop());
const user = new Applier(vault, plane, 'pod-vault-addr: https://vault.vault:8200\n');
delete user.environment['VAULT_TOKEN'];

const [GENERATE, INSTALL = ''] = shellBlocksOf('start/install', 'Someone else administers Vault');
const CONTROLLERS = '/apis/apps/v1/namespaces/kubernetes-vault/deployments/kubernetes-vault';

test('after setup and its script, Vault accepts the tokens of a real API server, and cleanup finds what they leave', async () => {
  await user.follows(GENERATE);
  // Vault's administrator needs no access to the cluster.
  await administrator.types(`cp '${user.folder.file('setup.sh')}' .; KUBECONFIG= sh setup.sh`);
  const { loginMount, audience } = administrator.values().namespaceRoles;
  const account = { metadata: { name: 'web' } };
  await plane.request('POST', '/api/v1/namespaces/default/serviceaccounts', account);
  const jwt = await plane.serviceAccountToken('default', 'web', { audiences: [audience] });
  const login = await vault.request('POST', `auth/${loginMount}/login`, { role: 'role-id', jwt });
  // The kubeconfig calls its cluster `k`.
  assert.partialDeepStrictEqual(login, { auth: { policies: ['k-own-role-id'] } });

  const cleanup = (args: string) => administrator.types(`kubernetes-vault cleanup --yes ${args}`);
  for (const role of ['default', 'deleted']) await logIn(vault, role, 'k');
  assert.match(await cleanup(''), /^deleted .*Removed 1 role, 1 token and 1 entity/ms);
  const pods = '/api/v1/namespaces/default/pods';
  const spec = { serviceAccountName: 'web', containers: [{ name: 'web', image: 'web' }] };
  await plane.request('POST', pods, { ...account, spec });
  await assert.rejects(cleanup('default'), /have pods/);
  await plane.request('PATCH', `${pods}/web/status`, { status: { phase: 'Succeeded' } });
  assert.match(await cleanup('default'), /Removed 1 role, 1 token and 2 entities/);
});

test("the guide installs the chart with the administrator's two files", async () => {
  await administrator.types(`cp values.*.yaml '${user.folder.path}'`);
  assert.match(await user.follows(INSTALL), /helm\.sh\/hook"?: test/);
  const config = 'kubectl -n kubernetes-vault get configmaps -o yaml';
  assert.match(await user.types(config), /addr: "?https:\/\/vault\.vault:8200/);
});

test("the manual's commands for the doctor find a controller of the chart that hasn't started", async () => {
  const { metadata, spec } = (await plane.request<KubeObject>('GET', CONTROLLERS)).spec.template;
  const pod = { metadata: { ...metadata, name: 'waiting' }, spec };
  await plane.request('POST', '/api/v1/namespaces/kubernetes-vault/pods', pod);
  const labels = { ...metadata.labels, 'app.kubernetes.io/name': 'kubernetes-vault-doctor' };
  const ofDoctor = { metadata: { name: 'no-controller', labels }, spec };
  await plane.request('POST', '/api/v1/namespaces/kubernetes-vault/pods', ofDoctor);
  const [repair] = shellBlocksOf('how-to/troubleshooting', 'Repair the controllers');
  await assert.rejects(user.follows(repair), {
    stdout: /^waiting +0\/1 +Pending.*\/waiting +it has not started/ms,
  });
  const [doctor] = shellBlocksOf('reference/doctor', 'Doctor');
  const { stdout } = await user.follows(doctor).then(assert.fail, (error) => error);
  assert.match(stdout, /\/waiting +it has not started/);
  assert.doesNotMatch(stdout, /no-controller/);
});

test("the manual's command restarts the chart's controllers", async () => {
  const [restart] = shellBlocksOf('reference/chart', 'Where the controllers run');
  await user.follows(restart);
  const { spec } = await plane.request<KubeObject>('GET', CONTROLLERS);
  assert.ok(spec.template.metadata.annotations['kubectl.kubernetes.io/restartedAt']);
});

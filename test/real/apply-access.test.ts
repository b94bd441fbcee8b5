/** What `apply` and the script say before they take access away, or give it back. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Applier } from '../support/chart/applying.ts';
import { CHART } from '../support/chart/helm.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../support/inject/pods.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { kvOn } from '../support/setup.ts';
import { admissionOn } from './injection/admission.ts';

const [plane, vault] = await Promise.all([shared(startControlPlane()), shared(startOpenBao())]);
await kvOn(vault);
await vault.request('POST', 'sys/mounts/database', { type: 'database' });
await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });

const FOR_SHOP = { namespaces: ['shop'], read: ['secret/shared/mail', 'secret/shared/unused'] };
const FOR_ALL = { namespaces: ['*'], read: ['secret/shared/registry'] };
const FOR_LEDGER = {
  namespaces: ['pay'],
  'service-accounts': ['ledger'],
  read: ['secret/private/ledger'],
};
const ISSUING = { namespaces: ['pay'], write: ['pki/issue/pay'] };
const PREVIEWS = { name: 'previews', namespaces: ['pr-*'], folder: 'previews/web' };
const ACCESS = {
  cluster: 'prod',
  'pod-vault-addr': 'http://vault.vault:8200',
  'database-roles': ['database'],
  grants: [FOR_SHOP, FOR_ALL, FOR_LEDGER, ISSUING],
  groups: [PREVIEWS],
};
const user = new Applier(vault, plane, JSON.stringify(ACCESS));

function create(namespace: string, name: string, object: KubeObject) {
  const { apiVersion, kind } = object;
  const api = apiVersion === 'v1' ? 'api/v1' : `apis/${apiVersion}`;
  const metadata = { ...object.metadata, namespace, name };
  const path = `/${api}/namespaces/${namespace}/${kind.toLowerCase()}s`;
  return plane.request('POST', path, { ...object, metadata });
}
const reading = (path: string, spec = {}) => podAskingFor({ env: `KEY = ${path}#key` }, spec);
function idle(pod: KubeObject): KubeObject {
  const deployment = workload('Deployment', pod);
  return { ...deployment, spec: { ...deployment.spec, replicas: 0 } };
}

for (const name of ['shop', 'pay', 'blog', 'pr-1']) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
  await create(name, 'default', { apiVersion: 'v1', kind: 'ServiceAccount' });
}
const MAIL = 'secret/shared/mail';
await create('shop', 'nightly', workload('CronJob', reading(MAIL)));
await create('shop', 'idle', idle(reading(MAIL)));
await create('shop', 'own-role', idle(podAskingFor({ role: 'web', env: `KEY = ${MAIL}#key` })));
await create('shop', 'orders', idle(reading('database/creds/shop.orders')));
await create('shop', 'computing', idle(podAskingFor({ templates: 'computing' })));
await create('shop', 'computing', {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  data: { conf: '{{ with secret (env "WHICH") }}{{ .Data.data.key }}{{ end }}' },
});
await create(
  'pay',
  'ledger',
  idle(reading('secret/private/ledger', { serviceAccountName: 'ledger' })),
);
const ownerReferences = [
  {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    name: 'canary',
    uid: '1',
    controller: true,
  },
];
for (const [replicas, path] of [MAIL, './app'].entries()) {
  const { metadata, spec, ...kind } = workload('ReplicaSet', reading(path));
  await create('shop', `canary-${replicas}`, {
    ...kind,
    metadata: { ...metadata, ownerReferences },
    spec: { ...spec, replicas },
  });
}
await create('pay', 'denied', idle(reading('secret/private/ledger')));
await create(
  'pay',
  'tls',
  idle(podAskingFor({ secrets: 'crt = pki/issue/pay#certificate common_name=pay' })),
);
await create('blog', 'web', idle(reading('./app')));
await create('blog', 'puller', idle(reading('secret/shared/registry')));
await create('pr-1', 'web', idle(reading('./app')));

const installed = await user.applies();
assert.equal(installed.code, 0, installed.output);
await admissionOn(plane).inEffect('shop');
await create('shop', 'bare', reading('secret/data/shared/mail'));
await create('shop', 'terminating', reading(MAIL, { nodeName: 'node' }));
await plane.request('DELETE', '/api/v1/namespaces/shop/pods/terminating');
await create('pr-1', 'bare', reading('./db'));
await user.types(
  `helm install secrets ${join(CHART, '../vault-secrets')} -n shop --set=image=init,secrets.smtp.keys.key=${MAIL}#key`,
);

function applies(changes: object, flags = '--dry-run', before = '') {
  user.folder.write('access.yaml', JSON.stringify({ ...ACCESS, ...changes }));
  return user.applies(`--skip-helm ${flags}`, before);
}
const without = (grant: object) => ({ grants: ACCESS.grants.filter((one) => one !== grant) });
const namedIn = (output: string) => output.match(/(?<=^ {2})[A-Z]\w+ \S+\/\S+: .*/gm) ?? [];
const shopPolicy = async () =>
  JSON.stringify(await vault.request('GET', 'sys/policies/acl/prod-grants.shop').catch(String));

async function losers(changes: object): Promise<string[]> {
  const { code, output } = await applies(changes);
  assert.equal(code, 1, output);
  assert.match(output, /--as-given=access\nNothing was changed/);
  return namedIn(output);
}

test('an older file is refused, with each kind of workload that uses the missing grant, but no former revision', async () => {
  const { code, output } = await applies(without(FOR_SHOP), '--yes');
  assert.equal(code, 1);
  assert.deepEqual(namedIn(output), [
    `CronJob shop/nightly: ${MAIL}`,
    `Deployment shop/idle: ${MAIL}`,
    `Pod shop/bare: ${MAIL}`,
    `Secret shop/smtp: ${MAIL}`,
  ]);
  assert.match(output, /compute a path:\n {2}Deployment shop\/computing\n/);
  assert.match(await shopPolicy(), /shared\/mail/);
});

test('each entry of the file has its own users, and a pod that is denied already is none', async () => {
  assert.deepEqual(await losers(without(FOR_ALL)), [
    'Deployment blog/puller: secret/shared/registry',
  ]);
  assert.deepEqual(await losers(without(FOR_LEDGER)), [
    'Deployment pay/ledger: secret/private/ledger',
  ]);
  const onlyReading = { namespaces: ['pay'], read: ISSUING.write };
  assert.deepEqual(await losers({ grants: [...without(ISSUING).grants, onlyReading] }), [
    'Deployment pay/tls: pki/issue/pay',
  ]);
  assert.deepEqual(await losers({ 'database-roles': undefined }), [
    'Deployment shop/orders: database/creds/shop.orders',
  ]);
  assert.deepEqual(await losers({ namespaces: ['shop', 'pay'] }), [
    'Deployment blog/puller: secret/shared/registry',
    'Deployment blog/web: secret/apps/blog/app',
  ]);
});

test('a group that comes, goes or moves changes what ./ means', async () => {
  assert.deepEqual(await losers({ groups: [] }), [
    'Deployment pr-1/web: secret/previews/web/app (./ would mean secret/apps/pr-1/)',
    'Pod pr-1/bare: secret/previews/web/db (./ would mean secret/apps/pr-1/)',
  ]);
  assert.deepEqual(await losers({ groups: [{ ...PREVIEWS, folder: 'previews/new' }] }), [
    'Deployment pr-1/web: secret/previews/web/app (./ would mean secret/previews/new/)',
    'Pod pr-1/bare: secret/previews/web/db (./ would mean secret/previews/new/)',
  ]);
  assert.deepEqual(await losers({ groups: [{ ...PREVIEWS, namespaces: ['pr-*', 'blog'] }] }), [
    'Deployment blog/web: secret/apps/blog/app (./ would mean secret/previews/web/)',
  ]);
});

test('an unused path can go, and so can one that a wider grant or a policy of your own allows', async () => {
  const forShop = (...read: string[]) => ({
    grants: [...without(FOR_SHOP).grants, { ...FOR_SHOP, read }],
  });
  for (const path of [MAIL, 'secret/shared/*']) {
    const { code, output } = await applies(forShop(path));
    assert.deepEqual([code, namedIn(output)], [0, []], output);
  }
  const policies =
    'auth/prod-pods/role/shop/policies token_policies=prod-own-folder,prod-grants.shop';
  await user.types(`echo 'path "secret/data/+/mail" { capabilities = ["read"] }' | vault policy write mail -
    vault write ${policies},mail`);
  const { code, output } = await applies(without(FOR_SHOP));
  await user.types(`vault write ${policies}`);
  assert.deepEqual([code, namedIn(output)], [0, []], output);
});

test("a user who can't list the workloads can add access, and take it away with the flag", async () => {
  await user.types(`kubectl -n kubernetes-vault create serviceaccount narrow
    kubectl create clusterrole narrow --verb=get,list --resource=namespaces,deployments,configmaps
    kubectl create clusterrolebinding narrow --clusterrole=narrow --serviceaccount=kubernetes-vault:narrow`);
  const token = await plane.serviceAccountToken('kubernetes-vault', 'narrow');
  const asNarrow = `KUBECONFIG=${plane.laptop({ token }).KUBECONFIG}`;
  const more = { grants: [...ACCESS.grants, { namespaces: ['blog'], read: [MAIL] }] };
  const added = await applies(more, '--yes', asNarrow);
  assert.equal(added.code, 0, added.output);
  const refused = await applies({}, '--yes', asNarrow);
  assert.match(refused.output, /can't tell which workloads.* cronjobs.*--as-given=access/s);
  const accepted = await applies({}, '--yes --as-given=access', asNarrow);
  assert.deepEqual([refused.code, accepted.code], [1, 0], accepted.output);
});

test("an unchanged file isn't refused for a rule of your own that it passes on to a group", async () => {
  await user.types(`vault policy read prod-own-folder > saved.hcl
    { cat saved.hcl; sed -n '/role_name}}\\/\\*/ { s|/\\*|/app|; s|read|deny|; p; }' saved.hcl; } | vault policy write prod-own-folder -`);
  const { code, output } = await applies({});
  await user.types('vault policy write prod-own-folder saved.hcl');
  assert.match(output, /> path "secret\/data\/previews\/web\/app" .*deny/);
  assert.equal(code, 0, output);
});

test('one command removes a grant that is in use, and a script from before it does not bring it back', async () => {
  const print = (file: string) => user.types(`kubernetes-vault setup -f access.yaml > ${file}`);
  await print('old.sh');
  const { code, output } = await applies(without(FOR_SHOP), '--yes --as-given=access');
  assert.deepEqual([code, namedIn(output).length], [0, 4], output);
  assert.match((await applies(without(FOR_SHOP), '--yes')).output, /are up to date/);

  await assert.rejects(user.types('sh old.sh'), /would undo that change.*Nothing was changed/s);
  assert.doesNotMatch(await shopPolicy(), /shared\/mail/);
});

test('the latest script runs twice, and outdates the one before it', async () => {
  const print = (file: string, changes: object) => {
    user.folder.write('access.yaml', JSON.stringify({ ...ACCESS, ...changes }));
    return user.types(`kubernetes-vault setup -f access.yaml > ${file}`);
  };
  await print('first.sh', {});
  await print('second.sh', without(FOR_SHOP));
  assert.match(await user.types('sh first.sh'), /Will write the policy prod-grants\.shop/);
  assert.match(await user.types('sh second.sh'), /Will delete the policy prod-grants\.shop/);
  assert.doesNotMatch(await user.types('sh second.sh'), /Will/);
  await assert.rejects(user.types('sh first.sh'), /--as-given=version/);
  await user.types('sh first.sh --as-given=version');
  assert.match(await shopPolicy(), /shared\/mail/);
});

test('a Terraform file checks only the entries that the installed controllers are missing', async () => {
  const checked = async (changes: object) => {
    user.folder.write('access.yaml', JSON.stringify({ ...ACCESS, ...changes }));
    const file = await user.types('kubernetes-vault setup -f access.yaml --output terraform');
    return file.match(/(?<=^ +text += ").*(?=")/gm);
  };
  assert.equal(await checked({}), null);
  const grants = [...ACCESS.grants, { namespaces: ['pay'], write: ['pki/*'] }];
  assert.deepEqual(await checked({ grants }), ['write: pki/*, for the namespace pay']);
});

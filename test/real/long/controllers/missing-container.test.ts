/** Pods that ask for secrets and were not given our container, as the controller and the doctor report them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { CHART } from '../../../support/chart/helm.ts';
import {
  configOf,
  type KubeObject,
  renderedObjects,
  theOnly,
} from '../../../support/chart/rendered-chart.ts';
import { podAskingFor, withApp } from '../../../support/inject/pods.ts';
import { DB, keyRef, mounting } from '../../../support/inject/references.ts';
import { assertFinds, examined } from '../../../support/installation/doctor.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import { statusCommand } from '../../../support/installation/status.ts';
import { messageFor } from '../../../support/messages.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { provisionVault } from '../../../support/real/provision-vault.ts';
import { until } from '../../../support/until.ts';
import { admissionOn } from '../../injection/admission.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const RULES = [{ approles: ['web'], namespaces: ['shop'], roleIds: { web: 'role-id' } }];
const OFF = [
  `--set-json=authorization.rules=${JSON.stringify(RULES)}`,
  '--set=watchNamespace={shop,kube-system}',
];
/** No kubelet would run the pod in which the upgrade check pulls the init image. */
const ON = [...OFF, '--set=injection.enabled=true,upgradeCheck.enabled=false'];
const ENV = 'KEY = secret/shop/api#key';
const ASKING = { approle: 'web', env: ENV };
const NAMES_DB = withApp({ env: [keyRef('PASSWORD', 'password')] });

const home = await sharedInstallation({
  plane: startControlPlane(),
  bare: { name: 'kv-kubernetes-vault' },
});
const { plane, vault } = home.servers;
const helm = helmOn(plane);
for (const name of ['shop', 'billing'])
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
await helm.install('token', '--create-namespace', ...OFF);
const { token } = await provisionVault(vault, { roles: ['web'] });
const status = { port: await freePort() };

/** The configuration and the variables that the chart gives to the controllers and to the pod of `helm test`. */
async function programsOf(values: readonly string[]) {
  const objects = await renderedObjects('token', ...values);
  const { kubernetes, authorization } = configOf(objects);
  const env: KubeObject[] = theOnly('Pod', objects).spec.containers[0].env;
  const environment = Object.fromEntries(
    env.filter(({ value }) => value).map(({ name, value }) => [name, value]),
  );
  return { config: { kubernetes, authorization, status, vault: { token } }, environment };
}

async function startController(values: readonly string[]) {
  const { config, environment } = await programsOf(values);
  return await home.controller(config, { environment });
}

async function doctor(values: readonly string[], ...args: string[]) {
  return await examined(home, { ...(await programsOf(values)), args });
}

/** Creates a pod, and lets it run at once, as a kubelet does with a pod without init containers. */
async function run(name: string, annotations: Record<string, string>, namespace = 'shop') {
  const { metadata, spec } = podAskingFor(annotations);
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const pod = await plane.request<KubeObject>('POST', path, {
    metadata: { ...metadata, name, namespace },
    spec,
  });
  await plane.request('PATCH', `${path}/${name}/status`, { status: { phase: 'Running' } });
  return pod;
}

/** Creates a pod that stays pending, as one does whose Secret the kubelet cannot find. */
function create(name: string, spec: object, annotations = {}, namespace = 'shop') {
  const pod = podAskingFor(annotations, spec);
  return plane.request<KubeObject>('POST', `/api/v1/namespaces/${namespace}/pods`, {
    ...pod,
    metadata: { ...pod.metadata, name, namespace },
  });
}

async function eventOf(name: string, text: RegExp): Promise<void> {
  const path = `/api/v1/events?fieldSelector=involvedObject.name=${name},reason=VaultSecretFailed`;
  await until(`${name} has an Event that says ${text.source}`, async () =>
    (await plane.request<KubeObject>('GET', path)).items.some(({ message }: KubeObject) =>
      text.test(message),
    ),
  );
}

async function remove(...pods: string[]): Promise<void> {
  await kubectl(['delete', 'pod', '--namespace=shop', '--force', ...pods], plane.laptop());
}

async function metrics(): Promise<string> {
  return await (await fetch(home.endpoints.metrics)).text();
}

test('without the policy, a pod that ran before any controller is reported everywhere', async () => {
  await run('early', ASKING);
  const controller = await startController(OFF);
  const cause = (...named: RegExp[]) =>
    messageFor('VaultSecretFailed', 'not-installed, annotation', ...named);
  await eventOf('early', cause(/injection\.enabled/));
  assert.match(await metrics(), /^kubernetesvault_pods_without_init_container 1$/m);
  assert.match(await metrics(), /^kubernetesvault_missing_init_containers_total 1$/m);

  const shown = statusCommand(['--url', `http://127.0.0.1:${status.port}`]);
  await shown.ended;
  assert.match(
    shown.printed,
    quoting(
      'src/controller/status/problems.ts',
      /^✗ 1 pod has /,
      'no init container to fetch secrets',
      /\n/,
    ),
  );
  assert.match(shown.printed, cause(/\n.*injection\.enabled/));

  const { code, findings } = await doctor(OFF);
  assert.equal(code, 0);
  assertFinds(
    findings,
    quoting(
      'src/cli/doctor/pod/waiting-pods.ts',
      /^ok pods: .* 1 /,
      'asking for credentials',
      /; none waiting; 1 /,
      'without our init container',
    ),
  );
  assertFinds(findings, cause(/^warning pods\.waiting shop\/early: /));
  assert.doesNotMatch(findings.join('\n'), /^\w+ injection:/m);
  const one = await doctor(OFF, 'pod', 'shop/early');
  assertFinds(one.findings, /^failed /);
  assertFinds(one.findings, cause(/^failed pod\.annotations: /));
  await create('early-db', NAMES_DB);
  await eventOf(
    'early-db',
    messageFor(
      'VaultSecretFailed',
      'not-installed, reference',
      DB,
      'injection.enabled',
      'injection.fromVault',
    ),
  );
  await remove('early-db');
  await controller.kill();
});

test('with the policy, each pod gets the remedy for its own cause, and the remedy works', async () => {
  await helm.run('upgrade', CHART, '--reuse-values', ...ON);
  const controller = await startController(ON);
  await eventOf('early', messageFor('VaultSecretFailed', 'serves, annotation'));
  await remove('early');
  assert.ok((await run('early', ASKING)).spec.initContainers);

  await run('no-role', { env: ENV });
  await eventOf(
    'no-role',
    messageFor('VaultSecretFailed', 'no-role', 'pod.boostport.com/vault-approle'),
  );
  await run('own-role', { role: 'web', env: ENV });
  await eventOf(
    'own-role',
    messageFor('VaultSecretFailed', 'vault-role-off', 'injection.login.mount'),
  );
  await run('system', ASKING, 'kube-system');
  await eventOf('system', messageFor('VaultSecretFailed', 'namespace-excluded'));
  await run('copied', { ...ASKING, 'init-container': 'kubernetes-vault' });
  await eventOf('copied', messageFor('VaultSecretFailed', 'init-container-absent'));

  await remove('early', 'no-role', 'own-role', 'copied');
  await plane.request('DELETE', '/api/v1/namespaces/kube-system/pods/system');
  await until('the metric is back at 0', async () =>
    /pods_without_init_container 0$/m.test(await metrics()),
  );
  const events = await plane.request<KubeObject>(
    'GET',
    '/api/v1/events?fieldSelector=metadata.name=kubernetes-vault-probe',
  );
  assert.deepEqual(events.items, []);
  await controller.kill();
});

test('a reference that no policy has rewritten gets the remedy for its cause, and the remedy works', async () => {
  const { admitted } = admissionOn(plane);
  const upgrade = async (value: string, spec: object, annotations = {}) => {
    await helm.run('upgrade', CHART, '--reuse-values', value);
    await until(
      `${value} is in effect`,
      async () => (await admitted(podAskingFor(annotations, spec))).spec.initContainers,
    );
    return await startController(ON);
  };
  const defined = { 'as-secret': 'mail/ = secret/shop/mail' };
  const namesMail = mounting({ secret: { secretName: 'mail' } });
  const volumes = (length: number) => ({
    ...NAMES_DB,
    volumes: Array.from({ length }, (_, at) => ({ name: `v${at}`, emptyDir: {} })),
  });
  const { metadata } = await create('defined', namesMail, defined);
  assert.match(metadata.annotations['pod.boostport.com/warnings'], /the Secret mail/);
  await create('db', NAMES_DB);
  await create('system-db', NAMES_DB, {}, 'kube-system');
  let controller = await startController(ON);
  await eventOf('db', messageFor('VaultSecretFailed', 'no-role, reference', DB));
  await eventOf('defined', messageFor('VaultSecretFailed', 'no-role, reference', 'mail'));
  await eventOf('system-db', messageFor('VaultSecretFailed', 'namespace-excluded, reference', DB));
  assert.ok(
    (await admitted(podAskingFor({ ...defined, approle: 'web' }, namesMail))).spec.initContainers,
  );
  const events = '/api/v1/events?fieldSelector=involvedObject.name=defined';
  assert.equal((await plane.request<KubeObject>('GET', events)).items.length, 1);
  await plane.request('DELETE', '/api/v1/namespaces/kube-system/pods/system-db');
  await controller.kill();

  controller = await upgrade(
    '--set=namespaceRoles.enabled=true,namespaceRoles.namespaces={shop}',
    namesMail,
    defined,
  );
  await create('cache', mounting({ secret: { secretName: 'from-vault.cache' } }));
  const isOff = messageFor('VaultSecretFailed', 'from-vault-off');
  await eventOf('db', isOff);
  await eventOf('cache', isOff);
  await eventOf('defined', messageFor('VaultSecretFailed', 'serves, reference', 'mail'));
  const shown = statusCommand(['--url', `http://127.0.0.1:${status.port}`]);
  await shown.ended;
  assert.match(
    shown.printed,
    quoting(
      'src/controller/status/problems.ts',
      /^✗ 3 pods have /,
      'no init container to fetch secrets',
      /\n/,
    ),
  );
  assert.match(shown.printed, isOff);
  const finding = (check: RegExp) =>
    messageFor('VaultSecretFailed', 'from-vault-off', check, DB, 'injection.fromVault');
  const ofAll = /^warning pods\.waiting .*shop\/db\b.*injection\.fromVault/;
  assertFinds((await doctor(ON)).findings, ofAll);
  assertFinds((await doctor(ON, 'pod', 'shop/db')).findings, finding(/^failed pod\.annotations:/));
  await controller.kill();

  controller = await upgrade('--set=injection.fromVault=true', NAMES_DB);
  await eventOf('db', messageFor('VaultSecretFailed', 'serves, reference'));
  await create('large', volumes(1_001));
  await eventOf('large', messageFor('VaultSecretFailed', 'too-large', DB, '1000'));
  assert.ok((await admitted(podAskingFor({}, volumes(1_000)))).spec.initContainers);
  await remove('db', 'defined', 'cache', 'large');
  await create('db', NAMES_DB);
  const { findings } = await doctor(ON, 'pod', 'shop/db');
  assertFinds(
    findings,
    quoting(
      'src/cli/doctor/pod/pod-steps.ts',
      /^ok pod.annotations: /,
      'it requests the',
      / /,
      'namespace role',
      / shop /,
    ),
  );
  await until('the metric is back at 0', async () =>
    /pods_without_init_container 0$/m.test(await metrics()),
  );
  await remove('db');
  await controller.kill();
});

test('the doctor finds such a pod in a namespace that the controllers do not watch', async () => {
  await run('elsewhere', ASKING, 'billing');
  await create('elsewhere-db', NAMES_DB, {}, 'billing');
  const { code, findings } = await doctor(ON);
  assertFinds(
    findings,
    quoting(
      'src/cli/doctor/pod/unwatched-pods.ts',
      /^warning pods\.unwatched billing\/elsewhere: .* → /,
      'include it in kubernetes.watchNamespace',
    ),
  );
  assertFinds(findings, /^warning pods\.unwatched billing\/elsewhere-db: /);
  assertFinds(
    findings,
    quoting(
      'src/cli/doctor/cluster/injection.ts',
      /^ok injection: /,
      'the admission policy is in effect in',
      / shop/,
    ),
  );
  assert.equal(code, 0);
});

test('the doctor of helm test fails while the policy is not in effect, and passes after its remedy', async () => {
  await kubectl(['delete', 'mutatingadmissionpolicybindings', '--all'], plane.laptop());
  const broken = await until(
    'the doctor fails',
    async () => {
      const diagnosis = await doctor(ON);
      return diagnosis.code === 1 && diagnosis;
    },
    120_000,
  );
  assertFinds(
    broken.findings,
    quoting(
      'src/cli/doctor/cluster/injection.ts',
      /^failed injection: .* /,
      'not in effect in',
      / shop, .* → .* /,
      'apply the chart',
      / .* /,
      'again',
    ),
  );
  await helm.run('upgrade', CHART, '--reuse-values');
  assert.equal((await doctor(ON)).code, 0);
});

/** An operator's jobs, typed as their guides show them, on one installation. Those of apps are in annotations.test.ts. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import { definitionOf, OPERATOR_KINDS } from '../../../test/support/chart/chart-cluster.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { CONTROLLERS, leader, readyControllers } from '../../support/controllers.ts';
import { reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { imageOf } from '../../support/images.ts';
import { applyObjects, established, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from '../../support/leftovers.ts';
import { threeMembers } from '../../support/members.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  install,
  readyPod,
  SHOP,
  shownIn,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces, restart } from '../../support/users.ts';

const SELECTOR = 'app.kubernetes.io/name=kubernetes-vault';
const ALERTS = 'deploy/helm/kubernetes-vault/files/alerts.yaml';
const POD = 'web-6c9f-x2x7k';

const reader = new Reader();
afterEach(reportIfFailed);
const cluster = await objectsOfCluster();
let vault: OpenBao;

describe('the guides', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(async () => {
    vault = await existingVault(reader);
  });
  after(async () => {
    await Promise.all([uninstall(reader), removeMonitoring()]);
    await vault[Symbol.asyncDispose]();
  });

  test('S32 the chart passes its test and serves an app, with an outside Vault that has a private CA', async () => {
    await install(reader);
    await reader.types(guide('how-to/named-approles', 'The first app'));
    const doctor = commandsIn(passage(guide('start/production', 'The checklist')));
    assert.match(await reader.typed(doctor), /\b0 failed/);
  });

  test('each of the three commands says why a pod hangs in Init, and the remedy starts it', async () => {
    await reader.typed(
      'vault policy write kubernetes-vault deploy/quick-start/policies/controller.hcl',
    );
    await createPod();
    const cause = messageFor('VaultSecretFailed', 'role-denied');
    await eventually('the pod has its Event', async () =>
      cause.test(await kubectl('events', SHOP, `--for=pod/${POD}`)),
    );
    const block = commandsIn(passage(guide('how-to/troubleshooting', 'Diagnostic commands')));
    const [name, events, doctor, log] = block.split('\n');
    for (const command of [events, log]) {
      assert.match(await reader.typed(`${name}\n${command}`), cause);
    }
    // The doctor tries Vault itself, and has its own words for the refusal.
    assert.match(await reader.typed(`${name}\n! ${doctor}`), /controller.* secret_ids for /);
    const addRole = commandsIn(passage(guide('how-to/named-approles', 'Add another app')));
    await reader.typed(addRole.replace('/api/', '/web/'));
    await kubectl('wait', SHOP, '--for=condition=Ready', `pod/${POD}`, '--timeout=2m');
  });

  test('S41 of three replicas, another one serves when the leader is deleted', async () => {
    await readyControllers(3, SELECTOR);
    const first = await leader(SELECTOR);
    await reader.types(guide('explanation/elections', 'Three replicas'));
    assert.notEqual((await leader(SELECTOR)).metadata.uid, first.metadata.uid);
    await reader.types(guide('explanation/elections', 'Identify the leader'));
    await newPodIsServed();
    await readyControllers(3, SELECTOR);
  });

  test('without the operator, Prometheus scrapes all controllers and has the alerts', async () => {
    reader.saves(guide('how-to/monitoring', 'Without the operator'));
    await startPrometheus();
    const api = '/api/v1/namespaces/monitoring/pods/prometheus:9090/proxy/api/v1';
    const ask = async (path: string) =>
      JSON.parse(await kubectl('get', '--raw', `${api}/${path}`)).data;
    await eventually('it sees two standbys and a leader', async () => {
      const { result } = await ask('query?query=kubernetesvault_election_acting');
      const values = result.map(({ value }: KubeObject) => value[1]);
      return values.toSorted().join() === '0,0,1';
    });
    assert.match(JSON.stringify(await ask('rules')), /KubernetesVaultNoLeader/);
  });

  test('the operator gets the same alerts, and a ServiceMonitor for the controllers’ port', async () => {
    await applyObjects(...OPERATOR_KINDS.map(definitionOf));
    await established('crd', '--all');
    await reader.types(guide('how-to/monitoring', 'With the Prometheus Operator'));
    const specOf = async (kind: string, labels = 'release=prometheus') =>
      (await kubectlJson<KubeObject>('get', kind, '-n', CONTROLLERS, '-l', labels)).items[0].spec;
    assert.deepEqual(await specOf('prometheusrules'), parse(passage({ page: ALERTS })));
    const { selector, endpoints } = await specOf('servicemonitors');
    const labels = Object.entries(selector.matchLabels).map((label) => label.join('='));
    const { ports } = await specOf('services', labels.join());
    assert.ok(ports.some(({ name }: KubeObject) => name === endpoints[0].port));
  });

  test('the commands for an upgrade work with one values file', async () => {
    for (const heading of ['Test the installation', 'Upgrade the controllers'])
      assert.match(await reader.types(guide('how-to/upgrading', heading)), /\D0 failed/);
  });

  test('the page on rollouts for named AppRoles brings a changed secret to the app', async () => {
    await reader.types(guide('how-to/named-approles', 'Enable rollouts'));
    const annotations = { 'pod.boostport.com/vault-on-change': 'rollout' };
    const patch = JSON.stringify({ spec: { template: { metadata: { annotations } } } });
    await kubectl('patch', SHOP, 'deployment/web', '--patch', patch);
    await readyPod();
    await reader.typed('vault kv patch secret/shop/db more=example');
    const isComplete = async () => /VaultRolloutComplete/.test(await kubectl('events', SHOP));
    await eventually('the rollout is complete', isComplete, 180_000, 2_000);
  });

  test('the controllers switch to Raft and to an AppRole of their own, and keep serving', async () => {
    const login = guide('how-to/named-approles', 'An AppRole of their own');
    const { auth } = shownIn(login).vault;
    auth.approle.roleId = /[\da-f-]{36}/.exec(await reader.types(login))?.[0];
    const values = parse(await reader.typed('cat values.yaml'));
    values.vault.auth = auth;
    reader.writes('values.yaml', stringify(values));
    await reader.types(guide('explanation/elections', 'Switch to Raft'));
    await readyControllers(3, SELECTOR);
    await threeMembers(reader);
    await newPodIsServed();
  });

  test('the list for an uninstall has the pods that get secrets, with or without an init container of their own', async () => {
    const listed = (await reader.types(guide('how-to/upgrading', 'Move your apps'))).trim();
    for (const pod of [POD, (await readyPod()).metadata.name])
      assert.ok(listed.split('\n').includes(`shop/${pod}`), listed);
    assert.doesNotMatch(listed, /^(?!shop\/)/m);
  });

  test('an uninstall leaves nothing behind', async () => {
    await kubectl('create', 'configmap', 'kubernetes-vault-versions', '--namespace=default');
    await Promise.all([
      reader.types(guide('how-to/upgrading', 'Remove the chart')),
      deleteNamespaces('shop', 'monitoring'),
    ]);
    await reader.types(guide('how-to/upgrading', 'Remove what Helm leaves behind'));
    assert.equal(
      await kubectl('get', 'configmaps', '--namespace=default', '--output=name'),
      'configmap/kube-root-ca.crt\n',
    );
    await removeMonitoring();
    await nothingLeft(cluster);
  });
});

async function newPodIsServed(): Promise<void> {
  await restart('shop', 'deployment/web');
  assert.equal((await environmentOf(await readyPod())).DB_PASSWORD, 'example');
}

/** A pod that declares the init container itself. */
async function createPod(): Promise<void> {
  const pod: KubeObject = parse(passage({ page: 'test/fixtures/named-approle-pod.yaml' }));
  for (const container of [...pod.spec.initContainers, ...pod.spec.containers]) {
    container.image = imageOf(container.image);
  }
  const own: Readonly<Record<string, string>> = {
    VAULT_ADDR: vault.addr,
    VAULT_ROLE_ID: await reader.typed('vault read -field=role_id auth/approle/role/web/role-id'),
  };
  for (const variable of pod.spec.initContainers[0].env) {
    variable.value = own[variable.name] ?? variable.value;
  }
  await applyObjects({ ...pod, metadata: { ...pod.metadata, name: POD, namespace: 'shop' } });
}

/** The node's Prometheus in a pod, with the reader's configuration. The image only supplies the C library. */
async function startPrometheus(): Promise<void> {
  await reader.typed(`kubectl create namespace monitoring
    kubectl -n monitoring wait --for=create serviceaccount/default
    kubectl -n monitoring create configmap prometheus --from-file=prometheus.yml --from-file=${ALERTS}`);
  const volumes = [
    { name: 'prometheus', hostPath: { path: findBinary('prometheus') } },
    { name: 'config', configMap: { name: 'prometheus' } },
    { name: 'data', emptyDir: {} },
  ];
  const container = {
    name: 'prometheus',
    image: imageOf('kubernetes-vault-sample-app'),
    command: ['/prometheus', '--config.file=/config/prometheus.yml', '--storage.tsdb.path=/data'],
    volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` })),
    readinessProbe: { httpGet: { path: '/-/ready', port: 9090 }, periodSeconds: 1 },
  };
  const metadata = { name: 'prometheus', namespace: 'monitoring' };
  await applyObjects({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { containers: [container], volumes },
  });
  const ready = ['--for=condition=Ready', '--timeout=2m'];
  await kubectl('wait', '--namespace=monitoring', 'pod/prometheus', ...ready);
}

async function removeMonitoring(): Promise<void> {
  const names = OPERATOR_KINDS.map((kind) => definitionOf(kind).metadata.name);
  await kubectl('delete', 'crd', ...names, '--ignore-not-found');
  await deleteNamespaces('monitoring');
}

/** Our NetworkPolicies and the doctor's advice about other people's, on a node that enforces them. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { parse, stringify } from 'yaml';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import { blocksIn } from '../test/support/docs/markdown.ts';
import type { OpenBao } from '../test/support/real/openbao.ts';
import { ADDRESSES, DNS_POD_PORT } from './cluster/layout.ts';
import { type Enforcer, enforceNetworkPolicies } from './cluster/network-policies.ts';
import { APPS, readyApps, tokensWork } from './support/apps.ts';
import { CONTROLLERS, leader, readyControllers } from './support/controllers.ts';
import { diagnosed, reportIfFailed } from './support/diagnostics.ts';
import { eventually } from './support/eventually.ts';
import { applyObjects, kubectl } from './support/kubectl.ts';
import { isOwnCluster } from './support/own-cluster.ts';
import { isReady, type PodSeen, podsOf, readyPods, runIn } from './support/pods.ts';
import { quickStart } from './support/quick-start.ts';
import { passage, Reader } from './support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  installBySetup,
  readyPod,
  SHOP,
  shownIn,
  UPGRADE,
  uninstall,
} from './support/shop.ts';
import { deleteNamespaces, restart, scale } from './support/users.ts';

const ON_OUR_NODE = { skip: !isOwnCluster() && "changes the node's packet filter" };
const reader = new Reader();
afterEach(reportIfFailed);
let enforcer: Enforcer;

function policy(namespace: string, name: string, spec: object): KubeObject {
  const metadata = { namespace, name };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec };
}

async function enforce(...policies: readonly object[]): Promise<void> {
  await applyObjects(...policies);
  await enforcer.sync();
}

/** Whether packets get through. A refusal counts, because the filter drops what it forbids. */
async function reaches(from: PodSeen, ip: string | undefined, port: number): Promise<boolean> {
  await enforcer.sync();
  const script = `const end = (word) => () => { console.log(word); process.exit(); };
    net.connect({ host: '${ip}', port: ${port}, timeout: 2000 })
      .on('connect', end('open')).on('error', end('open')).on('timeout', end('dropped'));`;
  return (await runIn(from, script)) === 'open';
}

async function onlyPod(namespace: string, app: string): Promise<PodSeen> {
  const find = async () => (await podsOf(namespace, `app=${app}`)).find((pod) => pod.status.podIP);
  return await eventually(`the pod of ${app} has an address`, find);
}

/** Starts a pod in `shop` that asks for a secret. */
async function startPod(name: string, labels: object = {}): Promise<PodSeen> {
  const annotations = { 'pod.boostport.com/vault-env': 'PASSWORD = secret/apps/shop/db#password' };
  await applyObjects({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'shop', name, labels: { app: name, ...labels }, annotations },
    spec: { containers: [{ ...IDLE_APP, ports: [{ name: 'postgresql', containerPort: 5432 }] }] },
  });
  return await onlyPod('shop', name);
}

async function hasItsSecret(app: string): Promise<void> {
  const [pod = assert.fail()] = await readyPods('shop', `app=${app}`, 1);
  assert.equal((await environmentOf(pod)).PASSWORD, 'example');
}

/** The command in the pod's Event. */
function advisedCommand({ metadata }: PodSeen): Promise<string> {
  const events = ['events', '-n', metadata.namespace, `--for=pod/${metadata.name}`];
  const find = async () => /To find a policy .* run: (.*)/.exec(await kubectl(...events))?.[1];
  return eventually('an Event points to the doctor', find, 120_000);
}

/** Runs a doctor that fails, and then the command in its report. Returns the report. */
async function follow(command: string): Promise<string> {
  const report = await reader.typed(`! ${command}`);
  await reader.typed(/^kubectl apply .*^EOF$/ms.exec(report)?.[0] ?? assert.fail(report));
  return report;
}

describe('with NetworkPolicies, the installation by setup', ON_OUR_NODE, () => {
  let vault: OpenBao;
  let web: PodSeen;
  before(
    diagnosed(async () => {
      enforcer = await enforceNetworkPolicies();
      vault = await existingVault(reader);
      assert.match(await installBySetup(reader), /\D0 failed/);
      await reader.types(guide('start/first-app', 'The first app'));
      web = await readyPod();
    }),
  );
  afterEach(() => kubectl('delete', 'networkpolicies', '--all', SHOP));
  after(async () => {
    await Promise.all([uninstall(reader), deleteNamespaces('web')]);
    await vault[Symbol.asyncDispose]();
    await enforcer[Symbol.asyncDispose]();
  });

  test('serves an app, elects a leader, and lets only the controllers reach each other', async () => {
    assert.equal((await environmentOf(web)).DB_PASSWORD, 'example');
    const { metadata, status } = await leader();
    const controllers = await readyControllers(3);
    const standby = controllers.find((pod) => pod.metadata.uid !== metadata.uid) ?? assert.fail();
    const open = await Promise.all([
      reaches(standby, status.podIP, 45_680),
      ...[45_680, 9_102, 8_080].map((port) => reaches(web, status.podIP, port)),
    ]);
    assert.deepEqual(open, [true, false, false, true]);
  });

  test('a pod in a namespace that denies all incoming traffic waits, and starts with the doctor’s policy', async () => {
    await enforce(policy('shop', 'deny-all', { podSelector: {}, policyTypes: ['Ingress'] }));
    const pod = await startPod('denied');
    const command = await advisedCommand(pod);
    assert.ok(!isReady(await onlyPod('shop', 'denied')));

    const usual = `kubectl -n ${CONTROLLERS} exec deploy/${CONTROLLERS} -- kubernetes-vault doctor pod shop/denied`;
    const unread = /! pod\.network +the NetworkPolicies cannot be read .*\n.* them: (.*)/;
    assert.equal(unread.exec(await reader.typed(`! ${usual}`))?.[1], command);

    const first = /^shop\/denied: pod\.network push: the NetworkPolicy shop\/deny-all \(ingress\)/;
    assert.match(await follow(command), first);
    await hasItsSecret('denied');
    assert.equal(await reaches(web, pod.status.podIP, 50_000), false);
  });

  /** What Bitnami's chart for PostgreSQL has, but with a named port. */
  const chartsPolicy = (instance: string, extraIngress: readonly object[] = []) =>
    policy('shop', `${instance}-postgresql`, {
      podSelector: { matchLabels: { 'app.kubernetes.io/instance': instance, primary: 'yes' } },
      policyTypes: ['Ingress', 'Egress'],
      egress: [{}],
      ingress: [{ ports: [{ port: 'postgresql' }] }, ...extraIngress],
    });
  const startDatabase = (name: string) =>
    startPod(name, { 'app.kubernetes.io/instance': name, primary: 'yes' });

  test('under a chart’s own policy, the doctor’s policy starts the pod, and isolates no other', async () => {
    await enforce(chartsPolicy('db'));
    const pod = await startDatabase('db');
    const command = await advisedCommand(pod);
    const { findings } = JSON.parse(await reader.typed(`! ${command} --output json`));
    const { reason, manifests } = findings.find(({ subject }: KubeObject) => subject === 'push');
    assert.match(reason, /^the NetworkPolicy shop\/db-postgresql \(ingress\) keeps/);
    await enforce(...manifests);
    await hasItsSecret('db');
    const open = await Promise.all([
      reaches(pod, web.status.podIP, 8_080),
      reaches(web, pod.status.podIP, 5_432),
      reaches(web, pod.status.podIP, 50_000),
    ]);
    assert.deepEqual(open, [true, true, false]);
  });

  test('the guide’s extraIngress lets the controllers through a chart’s own policy', async () => {
    const [values = ''] = blocksIn(passage({ page: 'docs/how-to/charts.md' }), 'yaml').filter(
      (block) => block.includes('extraIngress'),
    );
    await enforce(chartsPolicy('guided', parse(values).primary.networkPolicy.extraIngress));
    await startDatabase('guided');
    await hasItsSecret('guided');
  });

  test('a pod that may not connect to Vault starts with the doctor’s policy', async () => {
    await enforce(policy('shop', 'no-egress', { podSelector: {}, policyTypes: ['Egress'] }));
    const report = await follow(await advisedCommand(await startPod('locked-in')));
    assert.match(report, /✗ pod\.network vault +the NetworkPolicy shop\/no-egress \(egress\)/);
    await hasItsSecret('locked-in');
  });

  test('the guide’s networkPolicy.apps closes port 50000 to all but the controllers', async () => {
    reader.writes(
      'apps.yaml',
      stringify(shownIn(guide('how-to/network-policies', "Protect the init container's port"))),
    );
    await reader.typed(`kubectl create namespace web\n${UPGRADE} -f apps.yaml`);
    await enforcer.sync();
    const { status } = await startPod('guarded');
    await hasItsSecret('guarded');
    const open = await Promise.all([8_080, 50_000].map((port) => reaches(web, status.podIP, port)));
    assert.deepEqual(open, [true, false]);
  });

  test('egress rules without the other controllers keep them connected, and the doctor finds the missing push', async () => {
    const egress = [{ to: [{ ipBlock: { cidr: `${ADDRESSES.node}/32` } }] }];
    reader.writes('egress.yaml', stringify({ networkPolicy: { controllers: { egress } } }));
    await reader.typed(`${UPGRADE} -f egress.yaml`);
    const [one = assert.fail(), other] = await readyControllers(3);
    assert.ok(await reaches(one, other?.status.podIP, 45_680));
    const report = await follow(await advisedCommand(await startPod('unreached')));
    assert.match(report, /push: the NetworkPolicy kubernetes-vault\/kubernetes-vault \(egress\)/);
    await hasItsSecret('unreached');
  });
});

describe('with NetworkPolicies, the quick start', ON_OUR_NODE, () => {
  const APP = 'deployment/sample-app';
  before(
    diagnosed(async () => {
      enforcer = await enforceNetworkPolicies();
      await quickStart('up');
      await scale(APPS, APP, 1);
    }),
  );
  after(async () => {
    await quickStart('down');
    await enforcer[Symbol.asyncDispose]();
  });

  test('works with the guide’s limits on the controllers’ outgoing connections', async () => {
    const limits = shownIn(guide('how-to/network-policies', 'Limit outgoing connections'));
    // The guide says to add the port of the cluster's DNS pods.
    limits.spec.egress[0].ports.push({ port: DNS_POD_PORT, protocol: 'UDP' });
    await enforce(limits);
    await restart(CONTROLLERS, `deployment/${CONTROLLERS}`);
    await restart(APPS, APP);
    await tokensWork(await readyApps(1));
  });

  test('the API server’s Service is closed to a pod that may use only the Service’s port', async () => {
    const [app = assert.fail()] = await readyApps(1);
    const openWith = async (port: number) => {
      await enforce(
        policy(APPS, 'egress', { policyTypes: ['Egress'], egress: [{ ports: [{ port }] }] }),
      );
      return await reaches(app, ADDRESSES.kubernetes, 443);
    };
    assert.deepEqual([await openWith(443), await openWith(6_443)], [false, true]);
  });

  test('the doctor opens DNS behind another port, and a Vault that admits only the controllers', async () => {
    const ports = [{ port: 53, protocol: 'UDP' }, { port: 8_200 }];
    await scale(APPS, APP, 0);
    const onlyControllers = [{ op: 'remove', path: '/spec/ingress/0/from/1' }];
    const patch = ['--type=json', `--patch=${JSON.stringify(onlyControllers)}`];
    await kubectl('patch', 'networkpolicy/vault', '--namespace=vault', ...patch);
    await enforce(policy(APPS, 'egress', { policyTypes: ['Egress'], egress: [{ ports }] }));
    await readyApps(0);
    await scale(APPS, APP, 1);
    const report = await follow(await advisedCommand(await onlyPod(APPS, 'sample-app')));
    assert.match(report, /✗ pod\.network dns +the NetworkPolicy sample-app\/egress \(egress\)/);
    assert.match(report, /✗ pod\.network vault +the NetworkPolicy vault\/vault \(ingress\)/);
    await tokensWork(await readyApps(1));
  });
});

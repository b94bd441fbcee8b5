/** Our NetworkPolicies and the doctor's advice about other people's, on a node that enforces them. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { stringify } from 'yaml';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { messageFor } from '../../../test/support/messages.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { ADDRESSES, DNS_POD_PORT } from '../../cluster/layout.ts';
import { type Enforcer, enforceNetworkPolicies } from '../../cluster/network-policies.ts';
import { APPS, readyApps, tokensWork } from '../../support/apps.ts';
import { CONTROLLERS, killLeader, leader, readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf, readyPods, runIn } from '../../support/pods.ts';
import { quickStart } from '../../support/quick-start.ts';
import { Reader } from '../../support/reader.ts';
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
} from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';
import { deleteNamespaces, restart, scale } from '../../support/users.ts';

const ON_OUR_NODE = { skip: !isOwnCluster() && "changes the node's packet filter" };
const reader = new Reader();
afterEach(reportIfFailed);
let enforcer: Enforcer;

function policy(namespace: string, name: string, spec: object): KubeObject {
  const metadata = { namespace, name };
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec };
}

function denyIngress(namespace: string): KubeObject {
  return policy(namespace, 'deny-ingress', { podSelector: {}, policyTypes: ['Ingress'] });
}

/** Vault and the API server run on the node. */
const TO_VAULT = [{ to: [{ ipBlock: { cidr: `${ADDRESSES.node}/32` } }] }];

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
async function startPod(name: string, secret = 'db', app: object = {}): Promise<PodSeen> {
  const annotations = {
    'pod.boostport.com/vault-env': `PASSWORD = secret/apps/shop/${secret}#password`,
    'pod.boostport.com/vault-refresh': '30s',
  };
  await applyObjects({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'shop', name, labels: { app: name }, annotations },
    spec: { containers: [{ ...IDLE_APP, ...app }] },
  });
  return await onlyPod('shop', name);
}

async function hasItsSecret(app: string): Promise<void> {
  const [pod = assert.fail()] = await readyPods('shop', `app=${app}`, 1);
  assert.equal((await environmentOf(pod)).PASSWORD, 'example');
}

function eventSaying({ metadata }: PodSeen, text: RegExp): Promise<RegExpExecArray> {
  const events = ['events', '-n', metadata.namespace, `--for=pod/${metadata.name}`];
  return eventually(
    `an Event says ${text.source}`,
    async () => text.exec(await kubectl(...events)),
    120_000,
  );
}

/** The command in the pod's Event. */
async function advisedCommand(pod: PodSeen): Promise<string> {
  return (await eventSaying(pod, /kubernetes-vault doctor pod .*/))[0];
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
    // The doctor gets the leader's status wherever it runs.
    for (const doctor of [
      'kubernetes-vault doctor',
      `kubectl -n ${CONTROLLERS} exec ${standby.metadata.name} -- kubernetes-vault doctor`,
      `helm test kubernetes-vault -n ${CONTROLLERS} --logs`,
    ])
      assert.match(await reader.typed(doctor), new RegExp(`✓ status +.* ${metadata.name} `));
  });

  test('a pod that is closed in both directions waits, and starts with the doctor’s policy', async () => {
    await enforce(
      policy('shop', 'deny-all', {
        podSelector: {},
        policyTypes: ['Ingress', 'Egress'],
        egress: TO_VAULT,
      }),
    );
    const pod = await startPod('denied');
    await eventSaying(pod, messageFor('VaultSecretFailed', 'not-listening, both ways'));
    assert.ok(!isReady(await onlyPod('shop', 'denied')));

    const usual = `kubectl -n ${CONTROLLERS} exec deploy/${CONTROLLERS} -- kubernetes-vault doctor pod shop/denied`;
    const unread = quoting(
      'src/cli/doctor/pod/network/examine-network.ts',
      /! pod\.network +/,
      'the NetworkPolicies cannot be read',
      / .*\n.* them: (.*)/,
    );
    const report = await reader.typed(`! ${usual}`);
    const command = unread.exec(report)?.[1] ?? assert.fail(report);
    assert.equal(/✗ pod\.port +(\S+)/.exec(report)?.[1], `${pod.status.podIP}:50000`);

    const first = quoting(
      'src/cli/doctor/pod/network/examine-network.ts',
      /^shop\/denied: pod\.network push: /,
      'both directions are closed',
      /: the NetworkPolicy shop\/deny-all \(ingress\)/,
    );
    assert.match(await follow(command), first);
    await hasItsSecret('denied');
    assert.equal(await reaches(web, pod.status.podIP, 50_000), false);
  });

  test('a closed app on port 50000 starts, and its stale secret is reported until it is restored', async () => {
    await enforce(denyIngress('shop'));
    await reader.typed('vault kv put secret/apps/shop/jenkins password=example');
    const pod = await startPod('jenkins', 'jenkins', {
      command: IDLE_APP.command.with(2, `${IDLE_APP.command[2]}; net.createServer().listen(50000)`),
      ports: [{ containerPort: 50_000 }],
    });
    await hasItsSecret('jenkins');
    await reader.typed('vault kv delete secret/apps/shop/jenkins');
    await eventSaying(pod, messageFor('VaultSecretStale', 'missing', 'VaultSecretStale'));
    await reader.typed('vault kv undelete -versions=1 secret/apps/shop/jenkins');
    await eventSaying(pod, /VaultSecretCurrent/);
  });

  for (const [election, replicas, filter] of [
    ['lease', 20, 'cat'],
    ['raft', 2, 'kubernetes-vault inject'],
  ] as const) {
    test(`with ${election}, ${replicas} closed pods are served while the leader is killed, and a changed secret rolls out`, async () => {
      const raft = election === 'raft' ? '--set election=raft,config.cluster.insecure=true' : '';
      await reader.typed(`${UPGRADE} --set rollouts.interval=5s ${raft}`);
      await readyControllers(3);
      const app = new TeamApp(reader, `closed-${election}`, 'Deployment', { replicas });
      await app.prepare();
      await enforce(denyIngress(app.namespace));
      await app.deploy(filter);
      await app.until('a pod has an address', async () =>
        (await app.pods()).some(({ status }) => status.podIP),
      );
      await killLeader();
      await app.serves('first', replicas);
      await app.put('second');
      await app.serves('second', replicas);
      await deleteNamespaces(app.namespace);
    });
  }

  test('a pod that may not connect to Vault starts with the doctor’s policy', async () => {
    await enforce(policy('shop', 'no-egress', { podSelector: {}, policyTypes: ['Egress'] }));
    const report = await follow(await advisedCommand(await startPod('locked-in')));
    assert.match(report, /✗ pod\.network vault +the NetworkPolicy shop\/no-egress \(egress\)/);
    await hasItsSecret('locked-in');
  });

  test('the guide’s networkPolicy.apps closes port 50000 to all but the controllers', async () => {
    reader.writes(
      'apps.yaml',
      stringify(shownIn(guide('how-to/hardening', 'List the namespaces'))),
    );
    await reader.typed(`kubectl create namespace web\n${UPGRADE} -f apps.yaml`);
    await enforcer.sync();
    const { status } = await startPod('guarded');
    await hasItsSecret('guarded');
    const open = await Promise.all([8_080, 50_000].map((port) => reaches(web, status.podIP, port)));
    assert.deepEqual(open, [true, false]);
  });

  test('egress rules without the other controllers keep them connected, and the doctor finds the missing push', async () => {
    reader.writes(
      'egress.yaml',
      stringify({ networkPolicy: { controllers: { egress: TO_VAULT } } }),
    );
    await reader.typed(`${UPGRADE} -f egress.yaml --set namespaceRoles.reversePort=0`);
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
    const limits = shownIn(guide('how-to/hardening', 'Apply the policy'));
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

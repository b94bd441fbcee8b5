/** Workloads with an error that existed before the policy that denies it, through an upgrade. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { formerDist } from '../../../test/support/former/former-dist.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { INSTALL_COMMANDS, Installation } from '../../headlines/installation.ts';
import { Team } from '../../headlines/team.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlWith } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf, podsOf, readyPods } from '../../support/pods.ts';
import { TeamApp } from '../../support/team-app.ts';

const installation = new Installation();
const { admin } = installation;
const team = new Team(installation, 'faulty');
const { namespace } = team;
afterEach(reportIfFailed);

const KV = `KEY = ${team.folder}/api#key`;
const ISSUED = 'KEY = pki/issue/web#serial_number common_name=web';

/** A Deployment whose app prints the variable KEY. */
function app(name: string, annotations: Record<string, string>, where = namespace): KubeObject {
  const { manifest } = new TeamApp(team.reader, where);
  const labels = { app: name, test: 'faulty' };
  manifest.metadata = { name, namespace: where, labels };
  manifest.spec.selector.matchLabels = labels;
  // Otherwise it rejects an empty key.
  manifest.spec.template.spec.containers[0].env = [{ name: 'REJECTS', value: 'typo' }];
  manifest.spec.template.metadata = {
    ...podAskingFor(annotations).metadata,
    namespace: '',
    labels,
  };
  return manifest;
}

const misplaced = app('misplaced', {});
misplaced.metadata.annotations = { [ANNOTATION.env]: KV };
const WRONG_VALUE = app('wrong-value', { env: KV, 'on-change': 'Rollout' });
/** Each has pods that start, and is denied as a new workload. */
const STARTING = [
  app('expiring', { env: ISSUED }),
  misplaced,
  app('misspelt', { evn: KV }),
  app('rolling', { env: KV, secrests: 'key = ./api#key', 'on-change': 'rollout' }),
  app('system', { env: KV }, 'kube-system'),
];
const mounting = app('mounting', { env: KV, templates: 'files' });
mounting.spec.template.spec.volumes.push({ name: 'files', configMap: { name: 'files' } });
mounting.spec.template.spec.containers[0].volumeMounts.push({ name: 'files', mountPath: '/files' });
const NULL_FIELD = app('null-field', { env: `KEY = ${team.folder}/null#key` });
const ALL = [...STARTING, WRONG_VALUE, mounting, NULL_FIELD];

const podsFor = ({ metadata }: KubeObject) => podsOf(metadata.namespace, `app=${metadata.name}`);
const readyFor = async (one: KubeObject) => (await podsFor(one)).filter(isReady);
const running = async () =>
  (await Promise.all(ALL.map(readyFor))).flat().map(({ metadata }) => metadata.uid);
const on = ({ metadata }: KubeObject, ...command: string[]) =>
  kubectl(`--namespace=${metadata.namespace}`, ...command, `deployment/${metadata.name}`);
const rolledOut = (one: KubeObject) => on(one, 'rollout', 'status', '--timeout=3m');

async function keyOf({ metadata }: KubeObject): Promise<string> {
  const [pod = assert.fail()] = await readyPods(metadata.namespace, `app=${metadata.name}`, 1);
  return (await logOf(pod, { container: 'web' })).trim();
}

/** Evicts the ready pod, and returns a function that waits for another. */
async function evict(one: KubeObject): Promise<() => Promise<unknown>> {
  const [{ metadata } = assert.fail()] = await readyFor(one);
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: metadata.name } };
  const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/eviction`;
  await kubectlWith(JSON.stringify(eviction), 'create', `--raw=${path}`, '--filename=-');
  const hasReturned = async () =>
    (await readyFor(one)).some((pod) => pod.metadata.uid !== metadata.uid);
  return () => eventually(`${one.metadata.name} has returned`, hasReturned, 180_000);
}

const returnsFromEviction = async (one: KubeObject) => (await evict(one))();

/** Removes the binding of the policy that denies errors, until the next upgrade restores it. */
async function admitErrors(): Promise<void> {
  const bindings = await kubectl('get', 'validatingadmissionpolicybindings', '-o=name');
  await kubectl('delete', /^.*-errors$/m.exec(bindings)?.[0] ?? assert.fail(bindings));
  const isAdmitted = () =>
    kubectlWith(JSON.stringify(misplaced), 'create', '--dry-run=server', '--filename=-').then(
      () => true,
      () => false,
    );
  await eventually('a workload with an error is admitted', isAdmitted);
}

describe('workloads with errors', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  before(
    diagnosed(async () => {
      await installation.installLastRelease();
      await team.create();
      await admin.typed(`vault secrets enable -max-lease-ttl=240h pki
        vault write pki/root/generate/internal common_name=root key_type=ec ttl=240h
        vault write pki/roles/web allow_any_name=true key_type=ec ttl=24h
        echo 'grants: [{ namespaces: [${namespace}], write: [pki/issue/web] }]' >> access.yaml
        '${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs' apply -f access.yaml --yes --skip-helm`);
      await team.put('api', { key: 'first' });
      await team.put('null', { key: 'first' });
      await team.kubectl('create', 'configmap', 'files', '--from-literal=name={{ "web" }}');
      await admitErrors();
      // This one gets its error in a second revision, whose pod can't start.
      await applyObjects(
        ...ALL.filter((one) => one !== WRONG_VALUE),
        app('wrong-value', { env: KV }),
      );
      await Promise.all(ALL.map(rolledOut));
      await applyObjects(WRONG_VALUE);
      await team.put('null', { key: null });
    }),
  );
  after(async () => {
    await kubectl('delete', 'deployments', '--all-namespaces', '--selector=test=faulty');
    await team.remove();
    await installation[Symbol.asyncDispose]();
  });

  test('the check before the upgrade finds each error', async () => {
    const report = await admin.typed(`${INSTALL_COMMANDS.match(/^make install.*/m)?.[0]}
      kubectl get deployments,configmaps -n ${namespace} -o yaml > live.yaml
      ! kubernetes-vault check --vault -o json live.yaml`);
    const { workloads } = JSON.parse(report.slice(report.indexOf('{\n')));
    assert.deepEqual(
      workloads.map(({ ok }: { ok: boolean }) => ok),
      ALL.filter(({ metadata }) => metadata.namespace === namespace).map(() => false),
    );
  });

  test('the upgrade stops no pod, and then denies each as a new workload', async () => {
    const before = await running();
    assert.equal(before.length, ALL.length);
    const printed = await admin.typed(INSTALL_COMMANDS);
    assert.match(printed, /! pods.waiting kube-system\/.*\D0 failed/s);
    assert.deepEqual(await running(), before);
    for (const one of [...STARTING, WRONG_VALUE]) {
      const copy = { ...one, metadata: { ...one.metadata, name: 'copy' } };
      await assert.rejects(applyObjects(copy), /-errors' with binding .* denied request/);
    }
    await applyObjects(...ALL);
  });

  test('each evicted pod returns, but a pod waits for the value of a null field', async () => {
    const nullFieldReturns = await evict(NULL_FIELD);
    await Promise.all([...STARTING, WRONG_VALUE, mounting].map(returnsFromEviction));
    const [waiting = assert.fail()] = await podsFor(NULL_FIELD);
    await team.event(waiting.metadata.name, /^VaultSecretFailed .*key/);
    await team.put('null', { key: 'set' });
    await nullFieldReturns();
    assert.equal(await keyOf(NULL_FIELD), 'set');
  });

  test('each can be scaled and restarted', async () => {
    const scaleAndRestart = async (one: KubeObject) => {
      for (const command of ['scale --replicas=2', 'scale --replicas=1', 'rollout restart']) {
        await on(one, ...command.split(' '));
        await rolledOut(one);
      }
    };
    await Promise.all([...STARTING, mounting].map(scaleAndRestart));
  });

  test('the leader rolls out a workload with an error, and none that has not asked for it', async () => {
    const generations = () =>
      team.kubectl('get', 'deployments', '-l=app!=rolling', '-o=jsonpath={..generation}');
    const before = await generations();
    await team.put('api', { key: 'second' });
    // This installation checks Vault only once an hour.
    const [{ metadata } = assert.fail()] = await readyPods(namespace, 'app=rolling', 1);
    await team.kubectl('annotate', 'pod', metadata.name, `${ANNOTATION.refreshAt}=now`);
    const follows = async () => (await keyOf(app('rolling', {})).catch(String)) === 'second';
    await eventually('the app has the new value', follows, 180_000);
    assert.equal(await generations(), before);
  });

  test('each works once the advice is followed', async () => {
    const fromKv = [
      app('misplaced', { env: KV }),
      app('misspelt', { env: KV }),
      app('wrong-value', { env: KV, 'on-change': 'rollout' }),
      app('system', { env: KV }),
      app('small', { env: KV, 'limits-memory': '64Mi' }),
    ];
    const issued = [
      app('expiring', { env: ISSUED, 'on-change': 'rollout' }),
      app('restarting', { env: ISSUED, 'on-change': 'restart' }),
      app('ignoring', { env: ISSUED, 'on-expiry': 'ignore' }),
    ];
    await applyObjects(...fromKv, ...issued);
    await Promise.all([...fromKv, ...issued].map(rolledOut));
    for (const one of fromKv) assert.equal(await keyOf(one), 'second');
    for (const one of issued) assert.match(await keyOf(one), /^(\w\w:)+\w\w$/);
  });

  test('no pod starts with the highest memory limit that is denied', async () => {
    const { spec } = app('tiny', {}).spec.template;
    const pod = podAskingFor({ env: KV, 'limits-memory': '10Mi', renew: 'false' }, spec);
    await team.apply({ ...pod, metadata: { ...pod.metadata, name: 'tiny' } });
    const restarts = '--for=jsonpath={.status.initContainerStatuses[0].restartCount}=2';
    await team.kubectl('wait', 'pod/tiny', restarts, '--timeout=2m');
    await team.kubectl('delete', 'pod/tiny');
  });
});

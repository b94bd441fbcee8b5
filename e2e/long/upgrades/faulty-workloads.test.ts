/** Workloads with an error that existed before the policy that denies it, through an upgrade. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { formerDist } from '../../../test/support/former/former-dist.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { API_SERVER, inState } from '../../cluster/layout.ts';
import { INSTALL_COMMANDS, Installation } from '../../headlines/installation.ts';
import { Team } from '../../headlines/team.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlWith } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, logOf, type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { APPLY } from '../../support/shop.ts';
import { type Case, faultyApps, STATIC_ROLE } from './faulty-apps.ts';

const installation = new Installation();
const { admin } = installation;
const team = new Team(installation, 'faulty');
const { namespace } = team;
afterEach(reportIfFailed);

const {
  KV,
  app,
  starting,
  failing,
  withoutHealing,
  withoutRollouts,
  rolling,
  mounting,
  nullField,
} = faultyApps(team);
const faultyOf = (cases: readonly Case[]) => cases.map(({ faulty }) => faulty);
/** Each is denied as a new workload. */
const DENIED = [...faultyOf([...starting, ...failing]), rolling];
const BY_SETTINGS = faultyOf([...withoutHealing, ...withoutRollouts]);
const ALL = [...DENIED, ...BY_SETTINGS, mounting, nullField];

const titleOf = ({ kind, metadata }: KubeObject) =>
  `${kind} ${metadata.namespace}/${metadata.name}`;
/** The workloads that the plan of `apply` names. */
const namedIn = (printed: string): string[] =>
  printed.match(/(?<=^ {2})(Deployment|StatefulSet) [\w/-]+(?=: )/gm) ?? [];
const podsFor = ({ metadata }: KubeObject) => podsOf(metadata.namespace, `app=${metadata.name}`);
const readyFor = async (one: KubeObject) => (await podsFor(one)).filter(isReady);
const uidsOf = (pods: PodSeen[][]) => pods.flat().map(({ metadata }) => metadata.uid);
const running = async () => uidsOf(await Promise.all(ALL.map(readyFor)));
const on = ({ metadata }: KubeObject, ...command: string[]) =>
  kubectl(`--namespace=${metadata.namespace}`, ...command, `deployment/${metadata.name}`);
/** kubectl has no status for a StatefulSet with OnDelete. */
const rolledOut = (one: KubeObject) =>
  one.kind === 'Deployment'
    ? on(one, 'rollout', 'status', '--timeout=5m')
    : readyPods(namespace, `app=${one.metadata.name}`, 1);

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
    kubectlWith(JSON.stringify(rolling), 'create', '--dry-run=server', '--filename=-').then(
      () => true,
      () => false,
    );
  await eventually('a workload with an error is admitted', isAdmitted);
}

async function assertDenied(workloads: readonly KubeObject[]): Promise<void> {
  for (const one of workloads) {
    const copy = JSON.stringify({ ...one, metadata: { ...one.metadata, name: 'copy' } });
    const denial = () =>
      kubectlWith(copy, 'create', '--dry-run=server', '--filename=-').then(() => '', String);
    assert.match(
      await eventually(`${titleOf(one)} is denied`, denial),
      /-errors' with binding .* denied request/,
    );
  }
}

async function expectedValue({ gets }: Case): Promise<RegExp> {
  // A correction that returns to the previous revision keeps that revision's pod.
  if (gets !== 'password') return gets === 'kv' ? /^(first|second)$/ : /^(\w\w:)+\w\w$/;
  const { data } = await installation.vault.request<KubeObject>('GET', STATIC_ROLE);
  return new RegExp(`^${RegExp.escape(data.password)}$`);
}

async function assertWorks(one: Case): Promise<void> {
  const expected = await expectedValue(one);
  const works = async () => expected.test(await keyOf(one.corrected).catch(String));
  await eventually(`${titleOf(one.corrected)} has its secret`, works, 300_000, 2_000);
}

async function followAdvice(cases: readonly Case[]): Promise<void> {
  await applyObjects(...cases.map(({ corrected }) => corrected));
  await Promise.all(cases.map(({ corrected }) => rolledOut(corrected)));
  await Promise.all(cases.map(assertWorks));
}

async function connectDatabase({ port, superuser }: Postgres): Promise<void> {
  await installation.vault.request('POST', 'sys/mounts/database', { type: 'database' });
  await installation.vault.request('POST', 'database/config/web', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres`,
    allowed_roles: ['web'],
    ...superuser,
  });
  const role = { db_name: 'web', username: 'admin', rotation_period: '24h' };
  await installation.vault.request('POST', 'database/static-roles/web', role);
}

describe('workloads with errors', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  const undo = new AsyncDisposableStack();
  before(
    diagnosed(async () => {
      await installation.installLastRelease();
      await team.create();
      await connectDatabase(undo.use(await startPostgres()));
      await admin.typed(`vault secrets enable -max-lease-ttl=240h pki
        vault write pki/root/generate/internal common_name=root key_type=ec ttl=240h
        vault write pki/roles/web allow_any_name=true key_type=ec ttl=24h
        echo 'grants: [{ namespaces: [${namespace}], read: [${STATIC_ROLE}], write: [pki/issue/web] }]' >> access.yaml
        '${process.execPath}' '${await formerDist()}/kubernetes-vault.mjs' apply -f access.yaml --yes --skip-helm
        kubectl label namespace ${namespace} ${AGENT_LABEL}=enabled
        kubectl create clusterrolebinding faulty --clusterrole=system:auth-delegator --serviceaccount=${namespace}:default
        vault auth enable kubernetes
        vault write auth/kubernetes/config kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${inState('pki', 'ca.crt')}
        echo 'path "secret/data/apps/${namespace}/*" { capabilities = ["read"] }' | vault policy write web -
        vault write auth/kubernetes/role/web token_policies=web \\
          bound_service_account_names=default bound_service_account_namespaces=${namespace}`);
      await team.put('api', { key: 'first' });
      await team.put('null', { key: 'first' });
      await team.kubectl('create', 'configmap', 'files', '--from-literal=name={{ "web" }}');
      await admitErrors();
      const working = ALL.map(
        (one) => failing.find(({ faulty }) => faulty === one)?.corrected ?? one,
      );
      await applyObjects(...working);
      await Promise.all(ALL.map(rolledOut));
      await applyObjects(...faultyOf(failing));
      await team.put('null', { key: null });
    }),
  );
  after(async () => {
    await kubectl('delete', 'deployments', '--all-namespaces', '--selector=test=faulty');
    await kubectl('delete', 'clusterrolebinding', 'faulty', '--ignore-not-found');
    await team.remove();
    await installation[Symbol.asyncDispose]();
    await undo.disposeAsync();
  });

  test('the check before the upgrade finds each error', async () => {
    const report = await admin.typed(`${INSTALL_COMMANDS.match(/^make install.*/m)?.[0]}
      kubectl get deployments,statefulsets,configmaps -n ${namespace} -o yaml > live.yaml
      ! kubernetes-vault check --vault -o json live.yaml`);
    const { workloads } = JSON.parse(report.slice(report.indexOf('{\n')));
    const failed = workloads
      .filter(({ ok }: KubeObject) => !ok)
      .map(({ name }: KubeObject) => name);
    const expected = [...DENIED, mounting, nullField].filter(
      ({ metadata }) => metadata.namespace === namespace,
    );
    assert.deepEqual(failed.toSorted(), expected.map(titleOf).toSorted());
  });

  test('the upgrade names each and stops no pod, and then each is denied as a new workload', async () => {
    const before = await running();
    assert.equal(before.length, ALL.length);
    const printed = await admin.typed(`exec 2>&1\n${INSTALL_COMMANDS}`);
    assert.match(printed, /! pods.waiting kube-system\/.*\D0 failed/s);
    assert.deepEqual(namedIn(printed).toSorted(), DENIED.map(titleOf).toSorted());
    assert.deepEqual(await running(), before);
    await assertDenied(DENIED);
    await applyObjects(...ALL);

    const { findings } = JSON.parse(await admin.typed('kubernetes-vault doctor -o json || true'));
    const named = findings.filter(({ check }: KubeObject) => check === 'injection.workloads');
    assert.deepEqual(
      named.map(({ subject }: KubeObject) => subject).toSorted(),
      DENIED.map(titleOf).toSorted(),
    );
  });

  test('each evicted pod returns, but a pod waits for the value of a null field', async () => {
    const nullFieldReturns = await evict(nullField);
    await Promise.all([...DENIED, mounting].map(returnsFromEviction));
    const [waiting = assert.fail()] = await podsFor(nullField);
    await team.event(waiting.metadata.name, /^VaultSecretFailed .*key/);
    await team.put('null', { key: 'set' });
    await nullFieldReturns();
    assert.equal(await keyOf(nullField), 'set');
  });

  test('each can be scaled and restarted', async () => {
    const scaleAndRestart = async (one: KubeObject) => {
      for (const command of ['scale --replicas=0', 'rollout restart', 'scale --replicas=1'])
        await on(one, ...command.split(' '));
      await rolledOut(one);
    };
    await Promise.all([...faultyOf(starting), rolling, mounting].map(scaleAndRestart));
  });

  test('the leader rolls out a workload with an error, and none that has not asked for it', async () => {
    const generations = () =>
      team.kubectl('get', 'deployments', '-l=app!=rolling', '-o=jsonpath={..generation}');
    const before = await generations();
    await team.put('api', { key: 'second' });
    // This installation checks Vault only once an hour.
    const [{ metadata } = assert.fail()] = await readyPods(namespace, 'app=rolling', 1);
    await team.kubectl('annotate', 'pod', metadata.name, `${ANNOTATION.refreshAt}=now`);
    const follows = async () => (await keyOf(rolling).catch(String)) === 'second';
    await eventually('the app has the new value', follows, 180_000);
    assert.equal(await generations(), before);
  });

  test("each works once the advice is followed, and follows a static role's rotation", async () => {
    const small = app('small', { env: KV, 'limits-memory': '64Mi' });
    await followAdvice([...starting, ...failing, { faulty: small, corrected: small, gets: 'kv' }]);

    const rotated = starting.filter(({ gets }) => gets === 'password');
    await admin.typed('vault write -f database/rotate-role/web');
    const selector = `app in (${rotated.map(({ corrected }) => corrected.metadata.name).join()})`;
    await team.kubectl('annotate', 'pods', '-l', selector, `${ANNOTATION.refreshAt}=now`);
    await Promise.all(rotated.map(assertWorks));
  });

  for (const [feature, cases, values] of [
    ['healing', withoutHealing, { enabled: false }],
    ['rollouts', withoutRollouts, { enabled: false, interval: '1h' }],
  ] as const) {
    test(`without ${feature}, the plan names the workloads that relied on that, and their pods return`, async () => {
      const workloads = faultyOf(cases);
      const before = await Promise.all(workloads.map(readyFor));
      await installation.setValues({ [feature]: values });
      const named = namedIn(await admin.typed(`${APPLY} 2>&1`));
      assert.deepEqual(
        workloads.map(titleOf).filter((title) => !named.includes(title)),
        [],
      );
      assert.deepEqual(uidsOf(await Promise.all(workloads.map(readyFor))), uidsOf(before));
      await assertDenied(workloads);
      await Promise.all(workloads.map(returnsFromEviction));
      await followAdvice(cases);
      // OnDelete leaves the replacement to the team.
      await Promise.all(workloads.map(returnsFromEviction));
      await Promise.all(cases.map(assertWorks));
    });
  }

  test('no pod starts with the highest memory limit that is denied', async () => {
    const { spec } = app('tiny', {}).spec.template;
    const pod = podAskingFor({ env: KV, 'limits-memory': '10Mi', renew: 'false' }, spec);
    await team.apply({ ...pod, metadata: { ...pod.metadata, name: 'tiny' } });
    const restarts = '--for=jsonpath={.status.initContainerStatuses[0].restartCount}=2';
    await team.kubectl('wait', 'pod/tiny', restarts, '--timeout=2m');
    await team.kubectl('delete', 'pod/tiny');
  });
});

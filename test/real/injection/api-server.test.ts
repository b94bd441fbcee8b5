import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import { examineKubelets } from '../../../src/cli/doctor/cluster/api-server.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { findCredentials } from '../../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../../src/shared/kube/api/kube-client.ts';
import { decodePod } from '../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { helmOn } from '../../support/chart/chart-cluster.ts';
import {
  type KubeObject,
  renderedObjects,
  renderedText,
} from '../../support/chart/rendered-chart.ts';
import { execute } from '../../support/execute.ts';
import { FILE_OWNERS, idsOf, keyWith, specWith } from '../../support/inject/file-owners.ts';
import { envOf, inject, injected } from '../../support/inject/inject.ts';
import {
  agentPod,
  ENV,
  IGNORED_ANNOTATIONS,
  LEFT_TO_THE_INJECTOR,
  MISTAKES,
  manyVariables,
  ourPod,
  RESTART,
  SERVED,
  UNTOUCHED,
  withApp,
  workload,
} from '../../support/inject/pods.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { shared } from '../../support/installation/shared.ts';
import { defineRollouts } from '../../support/real/argo-rollouts.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { until } from '../../support/until.ts';
import { kubectl } from '../manifests/kubectl.ts';
import { admissionOn, inNamespace, mutatingWebhook, overlay } from './admission.ts';

const plane = await shared(startControlPlane());
const { admin, admitted, warningsOf, warningsAndErrorsOf, inEffect } = admissionOn(plane);

const NAMESPACES = {
  shop: { [AGENT_LABEL]: 'enabled' },
  strict: { 'pod-security.kubernetes.io/enforce': 'restricted' },
  unwatched: {},
  'kubernetes-vault': {},
};
for (const [name, labels] of Object.entries(NAMESPACES)) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name, labels } });
}
await helmOn(plane).install('injection');
await inEffect('shop');

test('the API server and `inject` make the same pod', async () => {
  const kinds = 'mutatingadmissionpolicies,validatingadmissionpolicies';
  const { stdout } = await kubectl(['get', kinds, '--output=json'], admin);
  // The one difference, which the next test is about.
  const policies = parse(stdout.replace('"has(request.operation)', '"true'));
  for (const pod of Object.values(SERVED)) {
    const byServer = await admitted(pod);
    assert.equal(byServer.spec.initContainers[0].name, 'kubernetes-vault');
    assert.deepEqual(byServer, await admitted(await injected(policies, pod), 'unwatched'));
  }
  const printed = await warningsOf(...Object.values(SERVED), ...Object.values(UNTOUCHED));
  assert.equal(printed.replace(/.*hides previous definition.*\n/g, ''), '');
});

test('a variable is empty by default, unless it is optional or comes from `inject`', async () => {
  const pod = ourPod({ env: `${ENV}\nLEVEL [base64 optional] = a/b#c` });
  const sources = ({ spec }: KubeObject) => [
    envOf(spec.initContainers[0]).KEEPS_EMPTY_VALUES,
    ...spec.containers[0].env.map((one: KubeObject) => one.valueFrom?.fileKeyRef.key ?? one),
  ];
  assert.deepEqual(sources(await admitted(pod)), [
    'true',
    { name: 'DB_PASSWORD' },
    'DB_PASSWORD',
    'LEVEL',
  ]);
  const manifest = await injected({ kind: 'List', items: await renderedObjects('injection') }, pod);
  assert.deepEqual(sources(manifest), [undefined, 'DB_PASSWORD', 'LEVEL']);
});

test('a pod with these defaults can be applied again, on the server and on the client', async () => {
  const { metadata, ...pod } = ourPod({ env: ENV }, withApp({ env: [{ name: 'A', value: 'a' }] }));
  for (const side of ['true', 'false']) {
    for (const round of ['first', 'second']) {
      const named = { ...pod, metadata: { ...metadata, name: side, labels: { round } } };
      await kubectl(['apply', `--server-side=${side}`, '-f', '-'], admin, JSON.stringify(named));
    }
  }
});

test('the init container has the settings of the chart', async () => {
  const { initContainers, volumes } = (await admitted(SERVED.token)).spec;
  assert.deepEqual(envOf(initContainers[0]), {
    LOG_LEVEL: 'info',
    WAIT_FOR_SECRETS: 'true',
    SECRETS_REFRESH: '1m',
    VAULT_ADDR: 'https://vault.vault:8200',
    VAULT_APPROLE: 'web',
    VAULT_ROLE_ID: 'id-of-web',
    VAULT_CACERT: '/var/run/kubernetes-vault/ca/ca.crt',
    VAULT_CLIENT_CERT: '/var/run/kubernetes-vault/client/tls.crt',
    VAULT_CLIENT_KEY: '/var/run/kubernetes-vault/client/tls.key',
  });
  assert.deepEqual(initContainers[0].resources.limits, { cpu: '500m', memory: '128Mi' });
  assert.deepEqual(
    [volumes[1].configMap.name, volumes[2].secret.secretName],
    ['ca-of-apps', 'vault-client'],
  );
});

test('with the CA in the policy, a pod needs no ConfigMap', async () => {
  const items = await renderedObjects('injection-pem');
  const { stdout, stderr } = await inject(
    { kind: 'List', items },
    ourPod({ secrets: 'db = secret/db' }),
  );
  assert.equal(stderr, '');
  const { initContainers, volumes } = parse(stdout).spec;
  const { VAULT_CACERT, VAULT_CACERT_BYTES, KEEP_RENEWING } = envOf(initContainers[0]);
  assert.equal(VAULT_CACERT_BYTES, 'first line\nsecond line\n');
  assert.deepEqual([VAULT_CACERT, KEEP_RENEWING, volumes.length], [undefined, undefined, 2]);
});

test('an unquoted false in injection.env reaches the pod', async () => {
  const items = await renderedObjects('injection-pem');
  const { stdout } = await inject({ kind: 'List', items }, SERVED.token);
  assert.equal(envOf(parse(stdout).spec.initContainers[0]).WRITE_TOKEN, 'false');
});

test('other pods, other namespaces and pod templates stay as they are', async () => {
  const pods = [...Object.values(UNTOUCHED), ...LEFT_TO_THE_INJECTOR.map(([pod]) => pod)];
  for (const pod of pods) {
    const watched = await admitted(pod);
    if (!Object.values(UNTOUCHED).includes(pod)) delete watched.annotations[ANNOTATION.warnings];
    assert.deepEqual(watched, await admitted(pod, 'unwatched'));
  }
  for (const namespace of ['unwatched', 'kube-system', 'kubernetes-vault']) {
    assert.equal((await admitted(SERVED.token, namespace)).spec.initContainers, undefined);
  }
  const path = '/apis/apps/v1/namespaces/shop/deployments?dryRun=All';
  const { spec }: KubeObject = await plane.request(
    'POST',
    path,
    workload('Deployment', SERVED.token),
  );
  assert.equal(spec.template.spec.initContainers, undefined);
});

test('what is added meets the standard `restricted`', async () => {
  const { securityContext } = (await admitted(SERVED.token)).spec.initContainers[0];
  const locked = withApp({ securityContext });
  await assert.rejects(admitted(ourPod(RESTART), 'strict'), /violates PodSecurity/);
  assert.equal((await admitted(ourPod(RESTART, locked), 'strict')).spec.initContainers.length, 1);
  // This namespace lacks the label.
  assert.equal((await admitted(agentPod({}, locked), 'strict')).spec.initContainers, undefined);
});

test('kubectl warns of each mistake, and the pod is admitted', async () => {
  const all = [...MISTAKES, ...LEFT_TO_THE_INJECTOR];
  const ofPods = await warningsOf(...all.map(([pod]) => pod));
  const ofWorkloads = await warningsAndErrorsOf(
    ...all.map(([pod]) => workload(pod.spec.restartPolicy ? 'Job' : 'Deployment', pod)),
  );
  for (const [, warning] of all) {
    for (const printed of [ofPods, ofWorkloads])
      assert.ok(printed.includes(warning), `${warning}\n${printed}`);
  }
  const kinds = ['StatefulSet', 'DaemonSet', 'Job', 'CronJob'];
  const printed = await warningsAndErrorsOf(
    ...kinds.map((kind) => workload(kind, ourPod({ env: kind }))),
  );
  for (const kind of kinds) assert.ok(printed.includes(`the line "${kind}"`), printed);
});

test('an Argo Rollout gets the warnings too, and none if it has no template', async () => {
  await defineRollouts(plane);
  const rollout = (pod: KubeObject): KubeObject => ({
    ...workload('Rollout', pod),
    apiVersion: 'argoproj.io/v1alpha1',
  });
  assert.match(
    await warningsAndErrorsOf(rollout(ourPod({ env: 'Rollout' }))),
    /the line "Rollout"/,
  );
  assert.equal(await warningsOf({ ...rollout(ourPod({})), spec: { workloadRef: {} } }), '');
});

const notedOn = async (pod: KubeObject): Promise<string> =>
  (await admitted(pod)).annotations?.[ANNOTATION.warnings] ?? '';

/** What a user gets from `kubectl get`, with some annotations changed. */
async function copyOf(pod: KubeObject, changed: object): Promise<KubeObject> {
  const { annotations, spec } = await admitted(pod);
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations: { ...annotations, ...changed } },
    spec,
  };
}

test('a pod that starts despite a warning carries it, for the Event', async () => {
  const largest = manyVariables(20, 100);
  largest.spec.containers[19].env = [{ name: 'V99' }];
  for (const [pod, warning] of [
    ...IGNORED_ANNOTATIONS,
    ...LEFT_TO_THE_INJECTOR,
    [largest, 'sets V99'] as const,
  ]) {
    const noted = await notedOn(pod);
    assert.ok(noted.includes(warning), `${warning}\n${noted}`);
  }
});

test('a copy of a pod is warned of each annotation that has changed, and loses a warning that is past', async () => {
  for (const [pod, key, value] of [
    [SERVED.once, 'vault-env', `${ENV}\nNEW = a/b#c`],
    [SERVED.token, 'vault-env', ENV],
    [SERVED.once, 'vault-secrets', 'a = b/c'],
    [SERVED.once, 'vault-approle', 'other'],
    [SERVED.once, 'vault-renew', 'true'],
    [SERVED.files, 'vault-on-change', 'restart'],
    [SERVED.agent, 'agent-inject-secret-new', 'a/b'],
  ] as const) {
    const prefix = pod === SERVED.agent ? 'vault.hashicorp.com' : 'pod.boostport.com';
    const copy = await copyOf(pod, { [`${prefix}/${key}`]: value });
    assert.match(await notedOn(copy), new RegExp(`^the init .* last change of ${key}, [^\n]*$`));
    assert.ok((await warningsOf(copy)).includes(`last change of ${key}`));
  }
  const copy = await copyOf(SERVED.restart, { [ANNOTATION.warnings]: 'past' });
  copy.spec.containers.push({ name: 'mesh', image: 'from-a-webhook' });
  assert.equal(await notedOn(copy), '');
});

test('the files get an owner that lets the app read them, or else the pod and its workload get a warning', async () => {
  for (const [name, { pod, ids, warnings = [] }] of Object.entries(FILE_OWNERS)) {
    const byServer = await admitted(pod);
    assert.equal(idsOf(byServer), ids, name);
    assert.equal(byServer.annotations[ANNOTATION.warnings] ?? '', warnings.join('\n'), name);
  }
  const cases = Object.values(FILE_OWNERS);
  const expected = new Set(cases.flatMap(({ warnings = [] }) => warnings));
  for (const applied of [(pod: KubeObject) => pod, (pod: KubeObject) => workload('Job', pod)]) {
    const printed = await warningsOf(...cases.map(({ pod }) => applied(pod)));
    assert.deepEqual(new Set(printed.match(/the container .*/g)), expected);
  }
});

test('many private files, users and groups make no expression fail', async () => {
  const ids = (length: number) => Array.from({ length }, (_, at) => at + 1);
  const secrets = ids(100).map((id) => `key-${id} [${id < 100 ? '0640' : '0600'}] = a/b#c`);
  const apps = Object.fromEntries(ids(20).map((id) => [`app-${id}`, { runAsUser: id }]));
  const spec = specWith(apps, { supplementalGroups: ids(2_000) });
  assert.equal(idsOf(await admitted(ourPod({ secrets: secrets.join('\n') }, spec))), '1:1');
});

test("with the app's user, our container still meets the standard `restricted`", async () => {
  const { securityContext } = (await admitted(SERVED.token)).spec.initContainers[0];
  const spec = specWith({ app: { ...securityContext, runAsUser: 4100 } });
  assert.equal(idsOf(await admitted(ourPod(keyWith('0600'), spec), 'strict')), '4100:');
});

test('a copy of a pod is judged by the container that it has, and not by those that get no files', async () => {
  const copy = await copyOf(SERVED.files, {});
  copy.spec.containers.push({ name: 'mesh', image: 'from-a-webhook' });
  assert.equal(await notedOn(copy), '');
  copy.spec.containers[0].securityContext.runAsUser = 4200;
  assert.match(await notedOn(copy), /^the container app .*user 4100\) as user 4200[^\n]*$/);
});

test('a workload needs no runAsUser in a namespace whose users OpenShift assigns', async () => {
  const deployment = workload('Deployment', ourPod(keyWith('0600')));
  assert.match(await warningsOf(deployment), /can't read key/);
  const annotate = (text: string) => kubectl(['annotate', 'namespace', 'shop', text], admin);
  await annotate('openshift.io/sa.scc.uid-range=1000680000/10000');
  await until('the warning is gone', async () => (await warningsOf(deployment)) === '');
  await annotate('openshift.io/sa.scc.uid-range-');
});

test('on OpenShift, a pod without a seccomp profile gets none, which the SCC anyuid would refuse', async () => {
  const profileOf = ({ spec }: KubeObject) => spec.initContainers[0].securityContext.seccompProfile;
  const annotate = (text: string) =>
    kubectl(['annotate', 'namespace', 'shop', 'strict', text], admin);
  await annotate('openshift.io/sa.scc.uid-range=1000680000/10000');
  await until('the profile is gone', async () => !profileOf(await admitted(SERVED.token)));
  const securityContext = {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' },
  };
  assert.ok(
    profileOf(await admitted(ourPod({ 'role-id': 'id' }, withApp({ securityContext })), 'strict')),
  );
  await annotate('openshift.io/sa.scc.uid-range-');
  await until('the profile is back', async () => profileOf(await admitted(SERVED.token)));

  const items = await renderedObjects('injection', '--api-versions=security.openshift.io/v1');
  assert.equal(profileOf(await injected({ kind: 'List', items }, SERVED.token)), undefined);
});

test("a Windows pod carries its explanation for an Event, because our container can't run there", async () => {
  const spec = { os: { name: 'windows' } };
  for (const pod of [ourPod({ env: ENV }, spec), agentPod({}, spec)]) {
    assert.match(await notedOn(pod), /this is a Windows pod/);
  }
});

test('the API server adds no default to a policy or a binding, which Argo CD would show as a difference', async () => {
  const manual = ['--set=injection.enabled=false,injection.manual=true,rollouts.enabled=true'];
  const objects = [
    ...(await renderedObjects('injection')),
    ...(await renderedObjects('logins', ...manual)),
  ];
  const policies = objects
    .flatMap((one) => one.items ?? one)
    .filter(({ kind }) => kind.includes('AdmissionPolicy'));
  assert.equal(policies.length, 21);
  for (const { apiVersion, kind, metadata, spec } of policies) {
    const path = `/apis/${apiVersion}/${kind.toLowerCase().replace(/y$/, 'ie')}s?dryRun=All`;
    const stored: KubeObject = await plane.request('POST', path, {
      metadata: { name: 'copy' },
      spec,
    });
    assert.deepEqual(stored.spec, spec, `${kind} ${metadata.name}`);
  }
});

test('annotations that a webhook adds are told from those that the author wrote', async () => {
  const patch = [
    { op: 'add', path: '/metadata/annotations', value: SERVED.once.metadata.annotations },
  ];
  const labels = { hooked: 'yes' };
  await using _webhook = await mutatingWebhook(plane, labels, patch);
  const hooked = { ...UNTOUCHED.plain, metadata: { name: 'web', namespace: 'shop', labels } };
  await until('kubectl names the cause', async () =>
    (await warningsOf(hooked)).includes('a webhook added its annotations'),
  );
  const factsOf = async (pod: object, namespace: string) =>
    decodePod(
      await plane.request(
        'POST',
        `/api/v1/namespaces/${namespace}/pods?dryRun=All`,
        inNamespace(namespace, pod),
      ),
    );
  assert.equal((await factsOf(hooked, 'shop'))?.unserved?.isAnnotatedLate, true);
  assert.equal((await factsOf(SERVED.token, 'unwatched'))?.unserved?.isAnnotatedLate, false);
});

test('no annotation of the largest size makes an expression fail', async () => {
  const texts = ['x', 'x\n', '\n', 'x,', `${ENV}\n`, '"\\\0é'].map((text) =>
    text.repeat(200_000 / text.length),
  );
  const names =
    'approle env secrets containers role-id init-port renew folder templates refresh limits-cpu';
  for (const name of names.split(' ')) {
    for (const text of ['', ...texts]) await admitted(ourPod({ [name]: text }));
  }
});

test('the program takes the policy from the cluster, and reports on a namespace', async () => {
  const run = (input: string, ...args: string[]) =>
    execFileSync(process.execPath, [builtProgram('kubernetes-vault'), 'inject', ...args], {
      env: admin,
      input,
      encoding: 'utf8',
    });
  const { spec } = parse(run(JSON.stringify(SERVED.token)));
  assert.equal(envOf(spec.initContainers[0]).VAULT_ROLE_ID, 'id-of-web');
  const [[unsupported] = []] = LEFT_TO_THE_INJECTOR;
  const items = [
    workload('Deployment', SERVED.agent),
    workload('CronJob', unsupported),
    UNTOUCHED.agentInjected,
  ];
  await kubectl(
    ['create', '--filename=-'],
    admin,
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  );
  assert.deepEqual(run('', '--report', '--namespace=shop').match(/[✓✗] \w+/g), [
    '✓ Deployment',
    '✗ CronJob',
    '✓ Pod',
  ]);
});

test('with the right to list only the mutating policies, the program says what it cannot check', async () => {
  for (const command of [
    'serviceaccount ci',
    'clusterrole ci --verb=list --resource=mutatingadmissionpolicies',
    'clusterrolebinding ci --clusterrole=ci --serviceaccount=default:ci',
  ]) {
    await kubectl(['create', ...command.split(' ')], admin);
  }
  const env = plane.laptop({ token: await plane.serviceAccountToken('default', 'ci') });
  const { stdout, stderr } = await until('the right is in effect', () =>
    execute(process.execPath, [builtProgram('kubernetes-vault'), 'inject'], {
      env,
      input: JSON.stringify(SERVED.token),
    }),
  );
  assert.equal(envOf(parse(stdout).spec.initContainers[0]).VAULT_ROLE_ID, 'id-of-web');
  assert.match(stderr, /^warning: .* get permission to list validatingadmissionpolicies/);
});

test("with the chart's rights, the doctor names the nodes whose kubelet is too old", async () => {
  for (const [name, kubeletVersion] of Object.entries({ new: 'v1.35.0', old: 'v1.34.2-eks-1' })) {
    await plane.request('POST', '/api/v1/nodes', {
      metadata: { name },
      status: { nodeInfo: { kubeletVersion } },
    });
  }
  const token = await plane.serviceAccountToken('kubernetes-vault', 'kv-kubernetes-vault');
  const environment = plane.laptop({ token });
  const client = createKubeClient(findCredentials(environment, systemClock), systemClock);
  const [finding] = await examineKubelets(client).finally(() => client.close());
  assert.match(finding?.reason ?? '', /^1 of 2 .*: old \(v1.34.2-eks-1\)$/);
});

test('a release from before the policy can be upgraded with its old values', async () => {
  assert.doesNotMatch(await renderedText('token', '--set=injection=null'), /AdmissionPolicy/);
});

test('the component of the manifests installs the same policy with its settings', async () => {
  await kubectl(['apply', '--kustomize', overlay()], admin);
  await inEffect('default');
  const { initContainers, volumes } = (await admitted(SERVED.token, 'default')).spec;
  assert.match(envOf(initContainers[0]).VAULT_ROLE_ID ?? '', /^313b0821/);
  assert.equal(volumes[1].configMap.name, 'vault-ca');
  assert.equal((await admitted(SERVED.token, 'unwatched')).spec.initContainers, undefined);
});

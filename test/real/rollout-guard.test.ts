/** What the guard leaves of the controllers' rights to patch workloads and to write the record of revisions, on kube-apiserver. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { examineRollouts } from '../../src/cli/doctor/cluster/rollouts.ts';
import { summarizePods } from '../../src/cli/doctor/pod/pod-summary.ts';
import {
  isRecordGuarded,
  listRecords,
  RECORDS_RBAC_RULE,
  writeRecord,
} from '../../src/controller/workloads/act/records-api.ts';
import { RealSecrets } from '../../src/controller/workloads/observe/real-secrets.ts';
import {
  claimAnnotations,
  getWorkload,
  isGuarded,
  patchVersionsAnnotation,
} from '../../src/controller/workloads/observe/workloads-api.ts';
import {
  explainRefusedPatch,
  explainRefusedRecord,
} from '../../src/controller/workloads/report/refusals.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import { loadSettings } from '../../src/shared/config/load-settings.ts';
import { findCredentials } from '../../src/shared/kube/api/credentials.ts';
import { createKubeClient, type KubeClient } from '../../src/shared/kube/api/kube-client.ts';
import { asKubeError } from '../../src/shared/kube/api/kube-error.ts';
import { kindOf } from '../../src/shared/kube/workloads/kinds.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { encodeExpiry, RECORD_CONFIG_MAP } from '../../src/shared/wire/revision-record.ts';
import { helmOn, isAllowed, prepareForChart } from '../support/chart/chart-cluster.ts';
import { CHART } from '../support/chart/helm.ts';
import { type KubeObject, RELEASE } from '../support/chart/rendered-chart.ts';
import { inShort } from '../support/doctor/findings.ts';
import { ourPod, workload } from '../support/inject/pods.ts';
import { shared } from '../support/installation/shared.ts';
import { adviceFor } from '../support/messages.ts';
import { defineRollouts } from '../support/real/argo-rollouts.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { createAll } from '../support/real/kube-objects.ts';
import { until } from '../support/until.ts';
import { composed, kubectl } from './manifests/kubectl.ts';

const KINDS = ['Deployment', 'StatefulSet', 'DaemonSet', 'Rollout'];
const ACCOUNT = 'kv-kubernetes-vault';
const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';
const ON = ['--set=rollouts.enabled=true'];
const PATCH = { verb: 'patch', group: 'apps', resource: 'deployments' };
const { signal } = new AbortController();

const kube = await shared(startControlPlane());
await prepareForChart(kube);
await defineRollouts(kube);
const helm = helmOn(kube);
const ownerOf = (kind: string, name = 'web') => ({ namespace: 'default', kind, name });
const pathOf = (kind: string, name = 'web') =>
  `/apis/${kindOf({ kind }).apiVersion}/namespaces/default/${kind.toLowerCase()}s/${name}`;

function manifestOf(kind: string, name = 'web', onChange = 'rollout'): KubeObject {
  const object = workload(kind, ourPod({ 'on-change': onChange }));
  return {
    ...object,
    apiVersion: kindOf({ kind }).apiVersion,
    metadata: { namespace: 'default', name },
  };
}

const asAdministrator = (object: object, ...args: string[]) =>
  kubectl([...args, '--filename=-'], kube.laptop(), JSON.stringify(object));

for (const kind of KINDS) await asAdministrator(manifestOf(kind), 'apply');
await createAll(kube, [manifestOf('Deployment', 'other', 'restart')]);
await helm.install('token', ...ON, '--set=watchNamespace=default');

async function clientOf(account: string): Promise<KubeClient> {
  const token = await kube.serviceAccountToken(RELEASE.namespace, account);
  return createKubeClient(findCredentials(kube.laptop({ token }), systemClock), systemClock);
}

const controller = await clientOf(ACCOUNT);
const guarded = (client = controller) => isGuarded(client, ownerOf('Deployment'), signal);
await until('the guard is enforced', () => guarded());
await until('also for the record', () => isRecordGuarded(controller, 'default'));
await until('also for Rollouts', () => isGuarded(controller, ownerOf('Rollout')));

function patch(path: string, value: object, method: 'PATCH' | 'DELETE' = 'PATCH') {
  const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  return controller.json({
    name: 'patch',
    method,
    path,
    body: { contentType, value },
    deadlineMs: 30_000,
  });
}

async function setAnnotation(kind: string, text: string, name = 'web') {
  const read = await getWorkload(controller, ownerOf(kind, name), signal);
  return await patchVersionsAnnotation(
    controller,
    ownerOf(kind, name),
    { ...read, versionsAnnotation: text },
    signal,
  );
}

test('only a writer whose Role names a Secret is believed, and the controllers cannot read that Secret', async () => {
  const metadata = { namespace: 'default', name: 'writer' };
  const [apiVersion, apiGroup] = ['rbac.authorization.k8s.io/v1', 'rbac.authorization.k8s.io'];
  const rule = { apiGroups: [''], resources: ['secrets'], resourceNames: ['db'], verbs: ['patch'] };
  const subjects = [{ kind: 'ServiceAccount', namespace: 'platform', name: 'writer' }];
  const roleRef = { apiGroup, kind: 'Role', name: 'writer' };
  await createAll(kube, [
    { apiVersion, kind: 'Role', metadata, rules: [rule] },
    { apiVersion, kind: 'RoleBinding', metadata, subjects, roleRef },
  ]);
  const believes = async (namespace: string, secret: string) => {
    const pods = { rolloutPodsIn: () => [{ realSecrets: [secret] }] };
    const secrets = new RealSecrets({ kube: controller, clock: systemClock, pods });
    const report = new Map([[secret, { changedAt: 1, isNew: false }]]);
    await secrets.take({ namespace, serviceAccount: 'writer' }, report);
    return secrets.lastChange(secret) !== undefined;
  };
  await until('the Role is in effect', () => believes('platform', 'default/db'));
  assert.equal(await believes('platform', 'default/other'), false);
  assert.equal(await believes('bank', 'default/db'), false);
  const get = { name: 'get a Secret', path: '/api/v1/namespaces/default/secrets/db' };
  await assert.rejects(controller.json(get), /403/);
});

function settingsFor(watchNamespace: string, enabled = true) {
  const config = `
    vault: { addr: 'https://vault:8200', token: hvs.token }
    kubernetes: { watchNamespace: '${watchNamespace}', serviceNamespace: kubernetes-vault, service: kv }
    rollouts: { enabled: ${enabled} }`;
  const loaded = loadSettings(config, {}, (path) => readFileSync(path, 'utf8'));
  assert.ok(loaded.ok);
  return loaded.settings;
}

async function doctorSays(enabled = true, check = 'rollouts.guard'): Promise<string> {
  const command = { pod: undefined, pre: false, roles: [], as: undefined, output: 'json' } as const;
  const deps = { settings: settingsFor('default', enabled), command, inPod: true };
  const eligibility = { authorization: [], allowLoopback: false };
  const pods = await summarizePods(controller, deps.settings.kubernetes, {
    eligibility,
    clock: systemClock,
  });
  const workloads = pods instanceof Error ? [] : [...pods.workloadByKind.values()];
  const findings = await examineRollouts(controller, deps, workloads);
  return findings
    .filter((one) => one.check === check)
    .map(inShort)
    .join('\n');
}

const inTemplate = (template: object) => ({ spec: { template } });
const OWNER = { apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'a' };
const REFUSED = /^422 the controllers of kubernetes-vault may change only/;

for (const kind of KINDS) {
  test(`in a ${kind}, the controllers can set their annotation, and nothing else`, async () => {
    const patched = await setAnnotation(kind, 'one\ntwo');
    assert.partialDeepStrictEqual(patched, {
      versionsAnnotation: 'one\ntwo',
      blockedBy: undefined,
    });
    assert.ok(Math.abs(Date.now() - (patched.patchedAt ?? 0)) < 60_000);
    assert.ok(await isGuarded(controller, ownerOf(kind), signal));
    for (const change of [
      inTemplate({ spec: { containers: [{ name: 'web', image: 'other' }] } }),
      inTemplate({ spec: { serviceAccountName: 'other' } }),
      inTemplate({ metadata: { labels: { more: 'x' } } }),
      inTemplate({ metadata: { annotations: { [ANNOTATION.approle]: 'admin' } } }),
      inTemplate({ metadata: { annotations: null } }),
      { spec: { minReadySeconds: 9 } },
      { metadata: { labels: { more: 'x' } } },
      { metadata: { annotations: { more: 'x' } } },
      { metadata: { finalizers: ['example.com/x'] } },
      { metadata: { ownerReferences: [OWNER] } },
    ]) {
      await assert.rejects(
        patch(pathOf(kind), change),
        { detail: REFUSED },
        JSON.stringify(change),
      );
    }
  });
}

test('they cannot touch a workload that has not asked, nor one that has changed since they read it', async () => {
  await assert.rejects(
    setAnnotation('Deployment', 'one', 'other'),
    /only workloads with vault-on-change/,
  );
  const read = await getWorkload(controller, ownerOf('Deployment'), signal);
  await setAnnotation('Deployment', 'newer');
  await assert.rejects(patchVersionsAnnotation(controller, ownerOf('Deployment'), read, signal), {
    kind: 'conflict',
  });
});

test('in a Rollout, they can neither promote nor restart, nor give it a template or take one away', async () => {
  const manifest = manifestOf('Rollout', 'referring');
  const workloadRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'other' };
  await asAdministrator({ ...manifest, spec: { workloadRef } }, 'apply');
  await asAdministrator(manifestOf('Rollout', 'other', 'restart'), 'apply');
  for (const name of ['referring', 'other'])
    await assert.rejects(setAnnotation('Rollout', 'one', name), { detail: REFUSED });
  await edit('Rollout', 'web', { status: { abort: true } }, '--subresource=status');
  for (const spec of [
    { strategy: { canary: { steps: [] } } },
    { restartAt: '2030-01-01T00:00:00Z' },
    { paused: true },
    { replicas: 2 },
    { template: null },
    { workloadRef },
  ])
    await assert.rejects(
      patch(pathOf('Rollout'), { spec }),
      { detail: REFUSED },
      JSON.stringify(spec),
    );
  // The API server drops the status from this patch.
  await patch(pathOf('Rollout'), { status: { abort: false } });
  await setAnnotation('Rollout', 'with a status');
  assert.deepEqual((await kube.request<KubeObject>('GET', pathOf('Rollout'))).status, {
    abort: true,
  });
});

test('kubectl apply keeps the annotation, also on the server, and kubectl replace removes it', async () => {
  const currentAnnotation = async () =>
    (await getWorkload(controller, ownerOf('Deployment'), signal)).versionsAnnotation;
  const manifest = manifestOf('Deployment');
  await setAnnotation('Deployment', 'kept');
  assert.match((await asAdministrator(manifest, 'apply')).stdout, /unchanged/);
  await asAdministrator(manifest, 'apply', '--server-side', '--field-manager=gitops');
  assert.equal(await currentAnnotation(), 'kept');
  await asAdministrator(manifest, 'replace');
  assert.equal(await currentAnnotation(), '');
});

for (const kind of KINDS) {
  test(`in a ${kind}, they can become a co-owner of what an undo and a restart have set, but cannot restart it`, async () => {
    const owner = ownerOf(kind);
    const annotated = (annotations: object) => inTemplate({ metadata: { annotations } });
    const expected = { [ANNOTATION.versions]: 'undone', [RESTARTED_AT]: 'then' };
    await edit(kind, 'web', annotated(expected));
    const before = await getWorkload(controller, owner, signal);
    assert.deepEqual(before.annotationsToClaim, expected);
    const after = await claimAnnotations(controller, owner, before, signal);
    assert.partialDeepStrictEqual(after, {
      annotationsToClaim: undefined,
      template: before.template,
      patchedAt: undefined,
    });
    for (const value of ['now', null]) {
      const restart = patch(pathOf(kind), annotated({ [RESTARTED_AT]: value }));
      await assert.rejects(restart, { detail: REFUSED });
    }
    if (kind === 'Rollout') await edit(kind, 'web', annotated({ [RESTARTED_AT]: 'now' }));
    else await run('rollout', 'restart', kind, 'web');
    assert.ok((await getWorkload(controller, owner, signal)).annotationsToClaim);
  });
}

test('the right ends at the watched namespace, and the guard also holds where another role grants more', async () => {
  assert.ok(!(await isAllowed(kube, ACCOUNT, { ...PATCH, namespace: 'shop' })));
  const attempts = ['Deployment', 'Rollout'].flatMap((kind) => [
    () => patch(`${pathOf(kind)}/scale`, { spec: { replicas: 0 } }),
    () => patch(`${pathOf(kind)}/status`, { status: { replicas: 9 } }),
    () => patch(pathOf(kind), {}, 'DELETE'),
  ]);
  for (const attempt of attempts) await assert.rejects(attempt(), { kind: 'forbidden' });
  const account = `--serviceaccount=${RELEASE.namespace}:${ACCOUNT}`;
  await kubectl(
    ['create', 'rolebinding', 'all', '--clusterrole=cluster-admin', account],
    kube.laptop(),
  );
  const mayDelete = () =>
    isAllowed(kube, ACCOUNT, { ...PATCH, verb: 'delete', namespace: 'default' });
  await until('it may delete', mayDelete);
  for (const attempt of attempts) await assert.rejects(attempt(), { detail: REFUSED });
  await kubectl(['delete', 'rolebinding', 'all'], kube.laptop());
  await until('it may no longer delete', async () => !(await mayDelete()));
});

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const RECORD = `${CONFIG_MAPS}/${RECORD_CONFIG_MAP}`;
const ROLES = '/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles';
const RECORD_ROLE = `${ACCOUNT}.${RELEASE.namespace}-rollouts-record`;
const write = (text = 'text', namespace = 'default') =>
  writeRecord(controller, namespace, text, signal);
const doctorOnRecord = (enabled = true) => doctorSays(enabled, 'rollouts.record');
const run = (...args: string[]) => kubectl([...args, '--namespace=default'], kube.laptop());
const edit = (kind: string, name: string, change: object, ...args: string[]) =>
  run('patch', kind, name, '--type=merge', `--patch=${JSON.stringify(change)}`, ...args);
const deleteRecord = () => kube.request('DELETE', RECORD);
const accepted = (attempt: () => Promise<unknown>) =>
  until('it is accepted', () => attempt().then(() => true));
const refusalOf = (attempt: () => Promise<unknown>) =>
  until('it is refused', () =>
    attempt().then(
      () => undefined,
      (error) => asKubeError(error),
    ),
  );

async function assertRecorded(watchNamespace: string, namespaces: string[]) {
  const { watch } = settingsFor(watchNamespace).kubernetes;
  const expiresAt = Date.now() + 3_600_000;
  for (const namespace of namespaces)
    await accepted(() => write(encodeExpiry(expiresAt), namespace));
  const records = await listRecords({ kube: controller, watch }, Date.now(), signal);
  assert.deepEqual(
    [...records],
    namespaces.map((name) => [name, { expiresAt, workloads: new Map() }]),
  );
}

async function assertReadsNothingElse(): Promise<void> {
  const other = { fieldSelector: 'metadata.name=other' };
  for (const request of [
    { path: `${CONFIG_MAPS}/other` },
    { path: '/api/v1/namespaces/default/secrets' },
    ...[CONFIG_MAPS, '/api/v1/configmaps'].flatMap((path) =>
      [
        {},
        other,
        { fieldSelector: `metadata.name!=${RECORD_CONFIG_MAP}` },
        { watch: 'true' },
        { watch: 'true', ...other },
      ].map((query) => ({ path, query })),
    ),
  ]) {
    const read = controller.json({ name: 'read', deadlineMs: 30_000, ...request });
    await assert.rejects(read, { kind: 'forbidden' }, JSON.stringify(request));
  }
  // RBAC refuses the patch before the API server reads the object, whose values an error could otherwise quote.
  await assert.rejects(patch(`${CONFIG_MAPS}/other`, { data: 1 }), {
    detail: /^403 .* cannot patch resource/,
  });
}

test('with exactly their rule, the controllers create and list the record, and read no other ConfigMap', async () => {
  const role = await kube.request<KubeObject>('GET', `${ROLES}/${RECORD_ROLE}`);
  assert.deepEqual(role.rules, [parse(RECORDS_RBAC_RULE)]);
  await kube.request('POST', CONFIG_MAPS, { metadata: { name: 'other' }, data: { a: 'private' } });
  assert.match(
    await doctorOnRecord(),
    /^ok .*rejects a label, and accepts the record\nok .*no Secret/,
  );
  await assert.rejects(kube.request('GET', RECORD), /not found/);
  await assertRecorded('default', ['default']);
  await assert.rejects(write('text', 'shop'), { kind: 'forbidden' });
  await assertReadsNothingElse();
  await deleteRecord();
});

test('the guard leaves them one key of the record, and what a tenant has added stays and blocks nothing', async () => {
  const additions = (value: string) => [
    { metadata: { labels: { more: value } } },
    { metadata: { annotations: { more: value } } },
    { metadata: { finalizers: [`example.com/${value}`] } },
    { metadata: { ownerReferences: [{ ...OWNER, uid: value }] } },
    { data: { more: value } },
    { binaryData: { bytes: btoa(value) } },
  ];
  const assertRefused = async () => {
    for (const change of [...additions('ours'), { immutable: true }] as KubeObject[]) {
      const metadata = { name: RECORD_CONFIG_MAP, ...change.metadata };
      const value = { apiVersion: 'v1', kind: 'ConfigMap', ...change, metadata };
      const applied = controller.json({
        name: 'apply',
        method: 'PATCH',
        path: RECORD,
        query: { fieldManager: 'test', force: 'true' },
        body: { contentType: 'application/apply-patch+yaml', value },
        deadlineMs: 30_000,
      });
      await assert.rejects(applied, { detail: REFUSED }, JSON.stringify(change));
    }
  };
  await assertRefused();
  await write();
  await assertRefused();
  for (const change of [...additions('theirs'), { data: { revisions: 'edited' } }]) {
    await edit('configmap', RECORD_CONFIG_MAP, change);
  }
  await assertRefused();
  await assert.rejects(patch(RECORD, { metadata: { labels: null } }), { detail: REFUSED });
  await write('ours');
  assert.partialDeepStrictEqual(await kube.request('GET', RECORD), {
    metadata: {
      labels: { more: 'theirs', 'velero.io/exclude-from-backup': 'true' },
      annotations: { 'reloader.stakater.com/ignore': 'true' },
    },
    data: { revisions: 'ours', more: 'theirs' },
  });
  await edit('configmap', RECORD_CONFIG_MAP, { metadata: { finalizers: null } });
  await deleteRecord();
});

test('where another role grants more, the guard holds for all ConfigMaps, and the doctor warns of the reads', async () => {
  await run('create', 'role', 'more', '--verb=*', '--resource=configmaps,secrets');
  await run(
    'create',
    'rolebinding',
    'more',
    '--role=more',
    `--serviceaccount=${RELEASE.namespace}:${ACCOUNT}`,
  );
  await accepted(() => controller.json({ name: 'list', path: CONFIG_MAPS, deadlineMs: 30_000 }));
  await write();
  await assert.rejects(patch(`${CONFIG_MAPS}/other`, { data: { revisions: 'x' } }), {
    detail: REFUSED,
  });
  await assert.rejects(patch(RECORD, {}, 'DELETE'), { detail: REFUSED });
  assert.match(
    await doctorOnRecord(),
    /\nwarning .*in namespace default, they may get configmaps, .*get secrets/,
  );
  await run('delete', 'rolebinding', 'more');
  await until('the warning is gone', async () => /\nok /.test(await doctorOnRecord()));
  await deleteRecord();
});

/** Waits until the record is refused, and checks the remedy of the Event and of the doctor, which may have its own. */
async function assertRemedy(variant: string, ofDoctor?: RegExp): Promise<void> {
  const cause = `not-recorded, ${variant}`;
  const refusal = await refusalOf(() => write(String(performance.now())));
  assert.match(
    String(explainRefusedRecord(refusal).remedy),
    adviceFor('VaultVersionsNotRecorded', cause),
    refusal.detail,
  );
  assert.match(
    await doctorOnRecord(),
    ofDoctor ?? adviceFor('VaultVersionsNotRecorded', cause, /^warning /),
  );
}

test('the remedy for a missing verb works', async () => {
  const rule = parse(RECORDS_RBAC_RULE);
  const grant = (...verbs: string[]) => edit('role', RECORD_ROLE, { rules: [{ ...rule, verbs }] });
  for (const missing of ['patch', 'create']) {
    await grant(...rule.verbs.filter((verb: string) => verb !== missing));
    const right = {
      verb: missing,
      resource: 'configmaps',
      namespace: 'default',
      name: RECORD_CONFIG_MAP,
    };
    await until('the verb is gone', async () => !(await isAllowed(kube, ACCOUNT, right)));
    await assertRemedy('no rule', /^warning .* → .*resourceNames: \[kubernetes-vault-versions\]/);
  }
  await grant('create', 'patch');
  await until('the doctor misses list', async () =>
    /^warning .*list on .*rbac.create: false/.test(await doctorOnRecord()),
  );
  await grant(...rule.verbs);
  await until('the doctor is content', async () => /^ok /.test(await doctorOnRecord()));
});

test('the remedies for a quota, and for a record that a tenant has made immutable, work', async () => {
  // No controller manager is there to fill in the status.
  const allow = (configmaps: string) =>
    edit(
      'quota',
      'few',
      { status: { hard: { configmaps }, used: { configmaps: '1' } } },
      '--subresource=status',
    );
  await run('create', 'quota', 'few', '--hard=configmaps=1');
  await allow('1');
  await until('the quota holds', async () => /exceeded quota/.test(await doctorOnRecord()));
  await assertRemedy('quota');
  await allow('2');
  await accepted(write);
  await run('delete', 'quota', 'few');
  await edit('configmap', RECORD_CONFIG_MAP, { immutable: true });
  await assertRemedy('immutable');
  await deleteRecord();
  await accepted(write);
});

const LABEL = "Object{metadata: Object.metadata{labels: {'team': 'a'}}}";

for (const [kind, spec, actions, remedy] of [
  [
    'ValidatingAdmissionPolicy',
    {
      validations: [
        {
          expression: 'has(object.metadata.labels) && has(object.metadata.labels.team)',
          message: 'name the team whose quota pays',
        },
      ],
    },
    { validationActions: ['Deny'] },
    'policy',
  ],
  [
    'MutatingAdmissionPolicy',
    {
      reinvocationPolicy: 'Never',
      mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression: LABEL } }],
    },
    {},
    'mutated',
  ],
] as const) {
  test(`the remedy for a company's ${kind} works, for the record and for a workload`, async () => {
    const rule = {
      apiGroups: ['', 'apps'],
      apiVersions: ['v1'],
      operations: ['CREATE', 'UPDATE'],
      resources: ['configmaps', 'deployments'],
    };
    const head = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'company' } };
    const items = [
      { ...head, kind, spec: { ...spec, matchConstraints: { resourceRules: [rule] } } },
      { ...head, kind: `${kind}Binding`, spec: { ...actions, policyName: 'company' } },
    ];
    const list = { apiVersion: 'v1', kind: 'List', items };
    const roll = () => setAnnotation('Deployment', kind);
    await asAdministrator(list, 'create');
    await assertRemedy(remedy);
    assert.match(
      String(explainRefusedPatch(await refusalOf(roll), ownerOf('Deployment')).remedy),
      adviceFor('VaultVersionsNotRecorded', `not-recorded, ${remedy}`),
    );
    const expression = `request.userInfo.username != 'system:serviceaccount:${RELEASE.namespace}:${ACCOUNT}'`;
    await edit(kind, 'company', { spec: { matchConditions: [{ name: 'exempt', expression }] } });
    await accepted(write);
    await accepted(roll);
    await asAdministrator(list, 'delete');
  });
}

test('with all namespaces, they list the records of all, and still read no other ConfigMap', async () => {
  await helm.run('upgrade', CHART, '--reuse-values', '--set=watchNamespace=*');
  await assertRecorded('*', ['default', 'shop']);
  await assertReadsNothingElse();
});

test('the doctor proves the guard, and fails without it', async () => {
  assert.match(await doctorSays(), /^skipped rollouts.guard: there is no workload yet/);
  const { metadata, spec } = ourPod({ 'on-change': 'rollout' });
  const owner = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    name: 'web',
    uid: 'a',
    controller: true,
  };
  const own = { ...metadata, namespace: 'default', ownerReferences: [owner] };
  await kube.request('POST', '/api/v1/namespaces/default/pods', { metadata: own, spec });
  assert.match(await doctorSays(), /^ok .*DaemonSet default\/web, it rejects another .* accepts/);
  for (const [name, finding] of [
    ['referring', /\nok .*Rollout default\/referring, which has workloadRef/],
    ['web', /\nok .*Rollout default\/web, it rejects another .* accepts/],
  ] as const) {
    await run('delete', 'pod', 'of-rollout', '--ignore-not-found');
    const labels = { 'rollouts-pod-template-hash': 'abc' };
    const ownerReferences = [{ ...owner, kind: 'ReplicaSet', name: `${name}-abc` }];
    const pod = { metadata: { ...own, name: 'of-rollout', labels, ownerReferences }, spec };
    await kube.request('POST', '/api/v1/namespaces/default/pods', pod);
    assert.match(await doctorSays(), finding);
  }
  assert.equal(await doctorSays(false), '');
  assert.equal(await doctorOnRecord(false), '');
  await kubectl(['delete', 'validatingadmissionpolicybindings', '--all'], kube.laptop());
  await until('the guard is gone', async () => !(await guarded()));
  await until('also for the record', async () => !(await isRecordGuarded(controller, 'default')));
  const record = await kube.request('GET', RECORD);
  assert.match(await doctorOnRecord(), /^failed .*could change anything in the ConfigMap default/);
  assert.match(
    await doctorOnRecord(false),
    /^warning .*rollouts are off, but .* → remove the rule/,
  );
  assert.deepEqual(await kube.request('GET', RECORD), record);
  const before = await kube.request('GET', pathOf('DaemonSet'));
  assert.match(await doctorSays(), /^failed .*could change anything/);
  assert.match(
    await doctorSays(false),
    /^warning .*rollouts are off, but .* DaemonSet default\/web/,
  );
  assert.match(await doctorSays(), /\nfailed .*could change anything in the Rollout/);
  assert.match(await doctorSays(false), /\nwarning .*Rollout default\/web → .*argoproj.io/);
  assert.deepEqual(await kube.request('GET', pathOf('DaemonSet')), before);
  await helm.uninstall();
});

test("the kustomize component gives the base's service account the right and the guard", async () => {
  const items = await composed('components/rollouts');
  await asAdministrator({ apiVersion: 'v1', kind: 'List', items }, 'apply');
  const client = await clientOf('kubernetes-vault');
  await until('the guard is enforced', () => guarded(client));
  const role = items.find(
    ({ kind, metadata }) => kind === 'Role' && metadata.name === 'kubernetes-vault-pods',
  );
  assert.deepEqual(role.rules.at(-1), parse(RECORDS_RBAC_RULE));
  await until('also for the record', () => isRecordGuarded(client, role.metadata.namespace));
  await writeRecord(client, role.metadata.namespace, 'text', signal);
  const argo = await composed('components/argo-rollouts');
  await asAdministrator({ apiVersion: 'v1', kind: 'List', items: argo }, 'apply');
  const rollout = manifestOf('Rollout');
  rollout.metadata.namespace = role.metadata.namespace;
  await asAdministrator(rollout, 'apply');
  await until('also for Rollouts', () =>
    isGuarded(client, { ...rollout.metadata, kind: 'Rollout' }),
  );
  client.close();
  controller.close();
});

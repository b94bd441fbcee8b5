/** The policy that denies a workload with an error, and the small one for clusters that use `inject`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { admit } from '../../../src/cli/common/admission/admit.ts';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import { workloadsIn } from '../../../src/cli/common/model/workloads.ts';
import { examineWorkloads } from '../../../src/cli/doctor/remote/workloads.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { findCredentials } from '../../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../../src/shared/kube/api/kube-client.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { helmOn } from '../../support/chart/chart-cluster.ts';
import { CHART } from '../../support/chart/helm.ts';
import { type KubeObject, renderedObjects } from '../../support/chart/rendered-chart.ts';
import { shownWorkloads } from '../../support/docs/shown-workloads.ts';
import { injected } from '../../support/inject/inject.ts';
import {
  DENIED_LINES,
  KEYS,
  mutatedLines,
  WORKING,
  webWithLines,
} from '../../support/inject/lines.ts';
import { numbered, podAskingFor, withApp } from '../../support/inject/pods.ts';
import { keyRef } from '../../support/inject/references.ts';
import { ADMITTED, DENIED, KV, LEASE, web } from '../../support/inject/workload-errors.ts';
import { shared } from '../../support/installation/shared.ts';
import type { RequestFailed } from '../../support/real/admin-client.ts';
import { defineRollouts } from '../../support/real/argo-rollouts.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { until } from '../../support/until.ts';
import { kubectl } from '../manifests/kubectl.ts';
import { inNamespace, overlay } from './admission.ts';

const plane = await shared(startControlPlane());
const helm = helmOn(plane);
for (const name of ['shop', 'unwatched', 'kubernetes-vault'])
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
await plane.request('POST', '/api/v1/namespaces', {
  metadata: { name: 'labelled', labels: { [AGENT_LABEL]: 'enabled' } },
});

function pathOf({ apiVersion, kind, metadata }: KubeObject): string {
  const group = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  return `${group}/namespaces/${metadata.namespace}/${kind.toLowerCase()}s`;
}

/** The API server's message, or undefined if it admits the object. Nothing is stored. */
function denialOf(
  object: KubeObject,
  method: 'POST' | 'PUT' = 'POST',
): Promise<string | undefined> {
  const path = method === 'POST' ? pathOf(object) : `${pathOf(object)}/${object.metadata.name}`;
  return plane.request(method, `${path}?dryRun=All`, object).then(
    () => undefined,
    (error: RequestFailed) => JSON.parse(error.answer).message,
  );
}

function withMetadata(object: KubeObject, metadata: object): KubeObject {
  return { ...object, metadata: { ...object.metadata, ...metadata } };
}

const inShop = (...args: string[]) => kubectl(['--namespace=shop', ...args], plane.laptop());

/** They were created before the policy was installed. */
const EXISTING = Object.values(DENIED).map(({ object, corrected }, at) => ({
  object: withMetadata(object, { name: `old-${at}` }),
  corrected: withMetadata(corrected, { name: `old-${at}` }),
}));
for (const { object } of EXISTING) await plane.request('POST', pathOf(object), object);

const FAULTY = web({ env: KV, 'on-change': 'Rollout' });
const VALUES = [
  '--set=watchNamespace={shop,labelled,kube-system,kubernetes-vault}',
  '--set=namespaceRoles.folder=secret/apps',
];
await helm.install('logins', ...VALUES, '--set=injection.kvEngines={legacy}');
await until('the policy is in effect', () => denialOf(FAULTY));

test('a new workload with an error is denied, and admitted once the advice is followed', async () => {
  for (const [what, { object, message, corrected }] of Object.entries(DENIED)) {
    const denial = (await denialOf(object)) ?? assert.fail(`${what} is admitted`);
    assert.ok(denial.includes(message), denial);
    assert.equal(await denialOf(corrected), undefined, what);
  }
});

test('a workload that works is admitted', async () => {
  for (const [what, object] of Object.entries(ADMITTED))
    assert.equal(await denialOf(object), undefined, what);
  assert.equal(await denialOf(web({ env: 'A = legacy/creds/db#a' })), undefined);
});

test('a line is denied until the advice is followed, and one that works is admitted', async () => {
  for (const [key, lines, advice, corrected] of DENIED_LINES) {
    const denial = (await denialOf(webWithLines(key, lines))) ?? assert.fail(`admitted: ${lines}`);
    assert.ok(denial.includes(advice), denial);
    assert.equal(await denialOf(webWithLines(key, corrected)), undefined);
  }
  for (const key of KEYS)
    for (const line of WORKING[key])
      assert.equal(await denialOf(webWithLines(key, line)), undefined);
  const withoutFolder = webWithLines('env', KV, { approle: 'web', 'role-id': 'id' });
  assert.match((await denialOf(withoutFolder)) ?? '', /has none: write the full path/);
});

test("the API server and the command line's evaluator deny the same random lines", async () => {
  const seed = Number(process.env['SEED'] ?? 1);
  const numRuns = Number(process.env['FUZZ'] ?? 50);
  for (const key of KEYS) {
    for (const lines of await fc.sample(mutatedLines(key), { seed, numRuns })) {
      const object = webWithLines(key, lines);
      const isDenied = (await denialOf(object)) !== undefined;
      const [one = assert.fail()] = workloadsIn(object, () => 'shop');
      assert.equal(isDenied, admit(one, 'secret/apps').warnings.errors.length > 0, lines);
    }
  }
});

// The policy fails open, so a denial shows that it has stayed within its budget, also for the object before the update.
test('an error is found among 100 long lines', async () => {
  const filler = 'x'.repeat(2_000);
  for (const [name, line] of Object.entries({
    templates: `A% [0400] = {{ with secret "./db" }}${filler}{{ end }}`,
    paths: `A% [optional base64] = ssh/sign/web#signed_key public_key=${filler}`,
  })) {
    const endingWith = (last: string) =>
      withMetadata(webWithLines('env', [...numbered(99, line), last].join('\n')), { name });
    await plane.request('POST', pathOf(FAULTY), endingWith(KV));
    assert.match((await denialOf(endingWith('A1 = ../db#a'), 'PUT')) ?? '', /full path.*than once/);
  }
});

test("a request in kube-system or the controllers' namespace is denied, but none in a namespace that another installation may serve", async () => {
  const request = web({ env: KV });
  for (const namespace of ['kube-system', 'kubernetes-vault']) {
    assert.match((await denialOf(inNamespace(namespace, request))) ?? '', /another namespace/);
    assert.equal(await denialOf(inNamespace(namespace, web({}))), undefined);
  }
  assert.equal(await denialOf(inNamespace('unwatched', FAULTY)), undefined);
});

test("the Injector's annotations on the workload itself are denied in a labelled namespace, unless the pod has them too", async () => {
  const inject = { 'vault.hashicorp.com/agent-inject': 'true', 'vault.hashicorp.com/role': 'web' };
  const secret = { 'vault.hashicorp.com/agent-inject-secret-db': 'secret/db' };
  const denialWith = (outer: object, inner: object, namespace = 'labelled') => {
    const object = withMetadata(web({}), { namespace, annotations: outer });
    object.spec.template.metadata.annotations = inner;
    return denialOf(object);
  };
  assert.match((await denialWith({ ...inject, ...secret }, {})) ?? '', /move them to its pod/);
  assert.match((await denialWith(secret, inject)) ?? '', /move them to its pod/);
  for (const inner of [
    { ...inject, ...secret },
    { 'vault.hashicorp.com/agent-inject': 'false' },
    { [ANNOTATION.env]: KV },
  ])
    assert.equal(await denialWith({ ...inject, ...secret }, inner), undefined);
  assert.equal(await denialWith(inject, {}, 'shop'), undefined);
});

test('the doctor names the workloads that could not be created again, each with its denial', async () => {
  using clients = new DisposableStack();
  const connect = () =>
    clients.adopt(
      createKubeClient(findCredentials(plane.laptop(), systemClock), systemClock),
      (one) => one.close(),
    );
  const expected = EXISTING.map(async ({ object }) => ({
    subject: `${object.kind} shop/${object.metadata.name}`,
    denial: (await denialOf(withMetadata(object, { name: 'again' }))) ?? '',
  }));
  const findings = await examineWorkloads(connect);
  assert.equal(findings.length, EXISTING.length);
  for (const { subject, denial } of await Promise.all(expected)) {
    const finding = findings.find((one) => one.subject === subject);
    assert.ok(finding?.result === 'warning' && denial.endsWith(finding.remedy), subject);
  }
});

const OWNER = { apiVersion: 'example.com/v1', kind: 'Database', name: 'db', uid: 'a' };
const restoredBy = (name: string) => ({ labels: { 'velero.io/restore-name': name } });
const NOT_BY_A_USER = [
  { ownerReferences: [OWNER] },
  restoredBy('a'),
  { annotations: { 'helm.sh/hook': 'pre-delete' } },
];

test('a pod, an owned workload, a restored one and the hook of a deletion are never denied', async () => {
  assert.equal(await denialOf(podAskingFor({ env: LEASE, 'on-change': 'Rollout' })), undefined);
  for (const metadata of NOT_BY_A_USER)
    assert.equal(await denialOf(withMetadata(FAULTY, metadata)), undefined);
});

test("a restore may overwrite a workload, but its label doesn't excuse later updates", async () => {
  const restored = (object: KubeObject, by: string) =>
    withMetadata(object, { name: 'restored', ...restoredBy(by) });
  await plane.request('POST', pathOf(FAULTY), restored(web({ env: KV }), 'first'));
  assert.equal(await denialOf(restored(FAULTY, 'second'), 'PUT'), undefined);
  assert.match((await denialOf(restored(FAULTY, 'first'), 'PUT')) ?? '', /vault-on-change must be/);
});

test('vault-on-expiry: ignore lets a workload return to a revision with an expiring variable', async () => {
  const undone = (annotations: Record<string, string>) =>
    withMetadata(web(annotations), { name: 'undone' });
  await plane.request('POST', pathOf(FAULTY), undone({ env: KV }));
  assert.match((await denialOf(undone({ env: LEASE }), 'PUT')) ?? '', /vault-on-expiry: ignore/);
  await plane.request(
    'PUT',
    `${pathOf(FAULTY)}/undone`,
    undone({ env: KV, 'on-expiry': 'ignore' }),
  );
  assert.equal(await denialOf(undone({ env: LEASE }), 'PUT'), undefined);
});

test('a workload that already has an error can be changed, scaled, restarted, corrected and deleted', async () => {
  for (const { object, corrected } of EXISTING.filter(({ object }) => object.kind !== 'Job')) {
    const changed = structuredClone(object);
    const { template } = changed.spec.jobTemplate?.spec ?? changed.spec;
    template.spec.containers[0].image = 'app:2';
    Object.assign(template.metadata.annotations, {
      [ANNOTATION.refresh]: '1m',
      [ANNOTATION.versions]: 'a/b@2',
    });
    assert.equal(await denialOf(changed, 'PUT'), undefined);
    assert.equal(await denialOf(corrected, 'PUT'), undefined);
  }
  await inShop('scale', 'deployments,statefulsets', '--all', '--replicas=2');
  const { stderr } = await inShop('rollout', 'restart', 'deployments,statefulsets,daemonsets');
  assert.match(stderr, /^Warning: .*will stop working while the app is running/m);
  assert.match(stderr, /^Warning: .*this Deployment can't be created again/m);
  await inShop('delete', 'jobs,cronjobs', '--all', '--cascade=foreground', '--wait=false');
});

test('an update is denied for the error that it introduces, even outside the annotations', async () => {
  const annotations = { env: LEASE, 'on-change': 'restart', containers: 'app' };
  await plane.request('POST', pathOf(FAULTY), web(annotations));
  const renamed = web(annotations, withApp({ name: 'other' }));
  assert.match((await denialOf(renamed, 'PUT')) ?? '', /the pod has no container "app"/);
  // An undo returns to the revision without vault-on-change, but a new path requires a decision.
  assert.equal(await denialOf(web({ env: LEASE }), 'PUT'), undefined);
  const more = web({ env: `${LEASE}\nKEY = aws/sts/web#secret_key` });
  assert.match((await denialOf(more, 'PUT')) ?? '', /aws\/sts\/web will stop working/);
});

test("an update can't replace restart with a rollout that comes too late", async () => {
  const env = 'PASSWORD = database/static-creds/web#password';
  const fixed = (onChange: string) =>
    withMetadata(web({ env, 'on-change': onChange }), { name: 'fixed' });
  await plane.request('POST', pathOf(FAULTY), fixed('restart'));
  assert.match(
    (await denialOf(fixed('rollout'), 'PUT')) ?? '',
    /change vault-on-change to restart/,
  );
});

test('an Argo Rollout is denied too, but not if it has no template', async () => {
  await defineRollouts(plane);
  const rollout = { ...FAULTY, apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
  assert.match((await denialOf(rollout)) ?? '', /vault-on-change must be/);
  assert.equal(await denialOf({ ...rollout, spec: { workloadRef: {} } }), undefined);
});

test('every workload in the manual and the examples is admitted', async () => {
  for (const object of shownWorkloads('shop'))
    assert.equal(await denialOf(object), undefined, JSON.stringify(object));
});

// Flux's `force` and Argo CD's `Force=true` also delete an object whose update is invalid, and then create it again.
test('a denial is no reason for apply --force to delete the workload', async () => {
  const named = (object: KubeObject) => JSON.stringify(withMetadata(object, { name: 'forced' }));
  const apply = (object: KubeObject) =>
    kubectl(['apply', '--force', '--filename=-'], plane.laptop(), named(object));
  const uid = async () => (await inShop('get', 'deployment/forced', '-o=jsonpath={..uid}')).stdout;
  await apply(web({ env: KV }));
  const before = await uid();
  await assert.rejects(apply(FAULTY), /vault-on-change must be/);
  assert.equal(await uid(), before);
});

test('if apply --force has deleted a workload with an error, it can put the old one back', async () => {
  const { object } = EXISTING.find((one) => one.object.kind === 'StatefulSet') ?? assert.fail();
  const path = `${pathOf(object)}/${object.metadata.name}`;
  // The controller manager does this for every workload.
  const status = '--patch={"status":{"observedGeneration":1}}';
  await inShop(
    'patch',
    `statefulset/${object.metadata.name}`,
    '--subresource=status',
    '--type=merge',
    status,
  );
  const changed = { ...object, spec: { ...object.spec, serviceName: 'other' } };
  const before = await plane.request<KubeObject>('GET', path);
  const apply = ['apply', '--force', '--filename=-'];
  await assert.rejects(
    kubectl(apply, plane.laptop(), JSON.stringify(changed)),
    /will stop working/,
  );
  const after = await plane.request<KubeObject>('GET', path);
  assert.notEqual(after.metadata.uid, before.metadata.uid);
  assert.deepEqual(after.spec, before.spec);

  const exported = (await inShop('get', `statefulset/${object.metadata.name}`, '-o=json')).stdout;
  const copy = withMetadata(JSON.parse(exported), { name: 'copy', resourceVersion: '' });
  assert.match((await denialOf(copy)) ?? '', /will stop working/);
});

test('rollout counts for a lease only while rollouts, or else healing, can replace the pod', async () => {
  const named = (object: KubeObject) => withMetadata(object, { name: 'new' });
  const asking = (env: string, kind?: string) =>
    named(web({ env, 'on-change': 'rollout' }, {}, kind));
  const onDelete = asking(LEASE, 'StatefulSet');
  onDelete.spec.updateStrategy = { type: 'OnDelete' };
  const certificate = (ttl: string) =>
    asking(`CERT = pki/issue/web#certificate ttl=${ttl} common_name=a`);
  const upgrade = (setting: string) =>
    helm.run('upgrade', CHART, '--reuse-values', `--set=${setting}`);

  for (const object of [onDelete, certificate('30m')])
    assert.equal(await denialOf(object), undefined);

  await upgrade('healing.enabled=false');
  assert.match(
    await until('healing is off', () => denialOf(onDelete)),
    /OnDelete prevents rollouts, so change vault-on-change to restart/,
  );
  assert.match((await denialOf(certificate('30m'))) ?? '', /less than an hour/);
  for (const ttl of ['60m', '3600', '24h'])
    assert.equal(await denialOf(certificate(ttl)), undefined);

  await upgrade('rollouts.enabled=false');
  const denial = await until('rollouts are off', () => denialOf(asking(LEASE)));
  assert.match(
    denial,
    /rollouts are disabled in this cluster, so change vault-on-change to restart/,
  );
  assert.match((await denialOf(named(web({ env: LEASE })))) ?? '', /vault-on-change: restart/);
  assert.equal(await denialOf(asking(KV)), undefined);
});

test('with injection.manual, only a workload that was not injected is denied', async () => {
  const manual = ['--set=injection.enabled=false', '--set=injection.manual=true'];
  const request = withMetadata(web({ secrets: 'db = ./db' }), { name: 'new' });
  await helm.run('upgrade', CHART, '--reuse-values', ...manual);
  const denial = await until('the small policy is in effect', () => denialOf(request));
  assert.match(denial, /pass its manifest through `kubernetes-vault inject`/);
  await assert.rejects(plane.request('POST', pathOf(request), request), /answered 403/);
  const reference = web({}, withApp({ env: [keyRef('A', 'a')] }), 'CronJob');
  assert.equal((await denialOf(reference))?.includes('kubernetes-vault inject'), true);

  const policies = { kind: 'List', items: await renderedObjects('logins') };
  const hook = { annotations: { 'helm.sh/hook': 'pre-install' } };
  for (const object of [
    await injected(policies, request),
    inNamespace('unwatched', request),
    ...[hook, ...NOT_BY_A_USER].map((metadata) => withMetadata(request, metadata)),
  ])
    assert.equal(await denialOf(object), undefined);
  await inShop('rollout', 'restart', 'deployments');
  await helm.uninstall();
  await until('the release is gone', async () => !(await denialOf(request)));
});

test('kustomize installs each of the two policies with its settings', async () => {
  const request = inNamespace('default', web({ approle: 'web' }));
  const unknown = inNamespace('default', web({ approle: 'wbe' }));
  const apply = (folder: string) => kubectl(['apply', '--kustomize', folder], plane.laptop());
  await apply(overlay({}, [], undefined, 'not-injected'));
  assert.match(await until('the small policy is in effect', () => denialOf(request)), /inject/);
  assert.equal(
    await denialOf(inNamespace('shop', withMetadata(request, { name: 'new' }))),
    undefined,
  );

  await apply(overlay());
  await until('the full policy has replaced it', async () => !(await denialOf(request)));
  assert.match((await denialOf(unknown)) ?? '', /the AppRole "wbe" has no role_id/);
  assert.equal(await denialOf(inNamespace('unwatched', unknown)), undefined);
});

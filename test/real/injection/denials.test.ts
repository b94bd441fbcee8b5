/** The policy that denies a workload with an error, and the small one for clusters that use `inject`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { helmOn } from '../../support/chart/chart-cluster.ts';
import { CHART } from '../../support/chart/helm.ts';
import { type KubeObject, renderedObjects } from '../../support/chart/rendered-chart.ts';
import { shownWorkloads } from '../../support/docs/shown-workloads.ts';
import { injected } from '../../support/inject/inject.ts';
import { podAskingFor, withApp } from '../../support/inject/pods.ts';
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
  '--set=watchNamespace={shop,kube-system}',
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

test('a request in kube-system is denied, but none in a namespace that another installation may serve', async () => {
  const request = web({ env: KV });
  assert.match((await denialOf(inNamespace('kube-system', request))) ?? '', /another namespace/);
  assert.equal(await denialOf(inNamespace('kube-system', web({}))), undefined);
  for (const namespace of ['unwatched', 'kubernetes-vault'])
    assert.equal(await denialOf(inNamespace(namespace, FAULTY)), undefined);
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

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AGENT_LABEL } from '../../../src/cli/common/admission/policy.ts';
import { helmOn } from '../../support/chart/chart-cluster.ts';
import { CHART } from '../../support/chart/helm.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import type { Output } from '../../support/execute.ts';
import { envOf, injected } from '../../support/inject/inject.ts';
import { APP, ENV, workload } from '../../support/inject/pods.ts';
import {
  keyRef,
  OWNED,
  podWith,
  REFERENCING,
  UNSERVABLE,
  UNSERVED,
} from '../../support/inject/references.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { until } from '../../support/until.ts';
import { kubectl } from '../manifests/kubectl.ts';
import { admissionOn } from './admission.ts';

const plane = await shared(startControlPlane());
const { admin, admitted, warningsOf, inEffect } = admissionOn(plane);
for (const name of ['shop', 'unwatched', 'kubernetes-vault']) {
  const labels = { [AGENT_LABEL]: 'enabled' };
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name, labels } });
}
await helmOn(plane).install('logins');
await inEffect('shop');

/** The token's mount is among those that the API server describes to our container, and `inject` can't see it. */
const withoutToken = (pod: KubeObject) => ({
  ...pod,
  spec: { ...pod.spec, automountServiceAccountToken: false },
});

test('the API server and `inject` make the same pod, without a warning', async () => {
  const kinds = 'mutatingadmissionpolicies,validatingadmissionpolicies';
  const { stdout } = await kubectl(['get', kinds, '--output=json'], admin);
  const asTheServer = parse(stdout.replace('"has(request.operation)', '"true'));
  const pods = Object.values(REFERENCING)
    .filter((pod) => pod !== REFERENCING.rolledOut)
    .map(withoutToken);
  for (const pod of pods) {
    const byServer = await admitted(pod);
    assert.match(
      envOf(byServer.spec.initContainers[0])['SECRET_REFERENCES'] ?? '',
      /"kv\/\{namespace\}\/prod"/,
    );
    assert.deepEqual(byServer, await admitted(await injected(asTheServer, pod), 'unwatched'));
  }
  const warnings = await warningsOf(...pods, workload('StatefulSet', REFERENCING.rolledOut));
  assert.equal(warnings.replace(/.*hides previous definition.*\n/g, ''), '');
});

test('a required variable gets an empty default just before it, and an optional one gets none', async () => {
  const { spec } = await admitted(REFERENCING.variables);
  assert.equal(
    spec.containers[0].env
      .map(({ name, valueFrom }: KubeObject) => (valueFrom ? `<${name}>` : name))
      .join(' '),
    'USER <USER> <REAL> <LEVEL> PASSWORD <PASSWORD> URL',
  );
});

test('what cannot be served is told by kubectl, and by an init container that waits for no Secret', async () => {
  for (const [pod, text] of UNSERVABLE) {
    assert.ok((await warningsOf(pod)).includes(text), text);
    await assert.rejects(warningsOf(workload('Deployment', pod)), ({ stderr }: Output) =>
      stderr.split('denied request')[1]?.includes(text),
    );
    const { spec } = await admitted(pod);
    assert.ok(envOf(spec.initContainers[0])['INJECTION_PROBLEMS']?.includes(text), text);
    assert.doesNotMatch(JSON.stringify(spec.volumes ?? []), /from-vault/);
  }
});

test('a reference that stays as it is gets a warning, which the pod carries for its Event', async () => {
  for (const [pod, text] of UNSERVED) {
    assert.ok((await warningsOf(pod)).includes(text), text);
    const { annotations } = await admitted(pod);
    assert.ok(annotations['pod.boostport.com/warnings'].includes(text), text);
  }
});

test("our container runs as a volume's owner, and a second owner gets a warning", async () => {
  const { spec, annotations } = await admitted(OWNED.byTwo);
  assert.equal(spec.initContainers[0].securityContext.runAsUser, 999);
  assert.match(annotations['pod.boostport.com/warnings'], /999, not to 70/);
  assert.match(await warningsOf(OWNED.byTwo), /999, not to 70/);
  assert.equal(await warningsOf(OWNED.byOne), '');
});

test('a copy without annotations, as `kubectl debug` makes it, is told to keep them if it needs them', async () => {
  const warningsOfCopy = async (pod: KubeObject) =>
    warningsOf({ ...podWith({}), spec: (await admitted(pod)).spec });
  const { volume, defined, appRole, role } = REFERENCING;
  const roleWithLines = podWith({}, { role: 'web', env: ENV });
  for (const pod of [volume, defined, appRole, roleWithLines]) {
    assert.match(await warningsOfCopy(pod), /add --keep-annotations/);
  }
  assert.doesNotMatch(await warningsOfCopy(role), /--keep-annotations/);
});

test('no ordinary pod is too large for the condition that looks for references', async () => {
  const list = <T>(length: number, make: (at: number) => T) =>
    Array.from({ length }, (_, at) => make(at));
  const real = (at: number) => keyRef(`V${at}`, 'k', { name: 's' });
  const projected = (length: number) => ({
    sources: list(length, () => ({ secret: { name: 's' } })),
  });
  const containers = (count: number, fields: object) =>
    list(count, (at) => ({ ...APP, name: `c${at}`, ...fields }));
  const atTheLimits = [
    { containers: containers(1_000, { env: list(20, real) }) },
    { containers: containers(1_000, { envFrom: list(20, () => ({ secretRef: { name: 's' } })) }) },
    { volumes: list(1_000, (at) => ({ name: `v${at}`, projected: projected(20) })) },
  ];
  // These are not searched at all, so their references stay.
  const beyond = [
    { containers: containers(1_001, { env: [keyRef('A', 'a')] }) },
    { containers: containers(1_000, { env: list(21, (at) => keyRef(`V${at}`, 'a')) }) },
  ];
  for (const spec of [...atTheLimits, ...beyond]) {
    assert.equal((await admitted(podWith(spec))).spec.initContainers, undefined);
  }
});

test('without the setting, from-vault.NAME is an ordinary Secret', async () => {
  await helmOn(plane).run('upgrade', CHART, '--reuse-values', '--set=injection.fromVault=false');
  await until(
    'the pod is left alone',
    async () => !(await admitted(REFERENCING.volume)).spec.initContainers,
  );
  await until('a pod without annotations is warned', async () =>
    /set injection\.fromVault/.test(await warningsOf(REFERENCING.volume)),
  );
  assert.ok((await admitted(REFERENCING.defined)).spec.initContainers);
});

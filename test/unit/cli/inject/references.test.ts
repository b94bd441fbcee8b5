import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { envOf, inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { GATE_MOUNT, LOGINS, withApp, workload } from '../../../support/inject/pods.ts';
import {
  DB,
  keyRef,
  OWNED,
  podWith,
  REFERENCING,
  UNSERVABLE,
  UNSERVED,
} from '../../../support/inject/references.ts';

const SETTINGS = { ...LOGINS, roleIds: [{ approle: 'web', namespaces: '', roleId: 'id' }] };
const policy = policyWith({ ...SETTINGS, fromVault: 'secret/apps/{namespace}' });

test('a secretKeyRef becomes a fileKeyRef in the same place, and the app mounts no files', async () => {
  const { spec } = await injected(policy, REFERENCING.variables);
  const [{ env, volumeMounts }] = spec.containers;
  assert.deepEqual(
    env.map(({ name, valueFrom }: KubeObject) => [name, valueFrom?.fileKeyRef?.key]),
    [
      ['USER', `${DB}#user`],
      ['REAL', undefined],
      ['LEVEL', `${DB}#level`],
      ['PASSWORD', `${DB}#password`],
      ['URL', undefined],
    ],
  );
  assert.deepEqual(volumeMounts, [GATE_MOUNT]);
  assert.equal(spec.initContainers[1].env[0].valueFrom.fileKeyRef.key, `${DB}#password`);
});

test('a container that names no secret is not held back by one', async () => {
  const pod = structuredClone(REFERENCING.variables);
  pod.spec.containers.push({ name: 'logs', image: 'logs' });
  assert.equal((await injected(policy, pod)).spec.containers.at(-1).volumeMounts, undefined);
});

test("a volume keeps its name, is read-only, and a private file makes our container the app's user", async () => {
  const { spec } = await injected(policy, REFERENCING.privateKey);
  assert.deepEqual(spec.volumes[0], { name: 'files', emptyDir: { medium: 'Memory' } });
  assert.deepEqual(spec.containers[0].volumeMounts, [
    { name: 'files', mountPath: '/files', readOnly: true, subPath: '..files' },
    GATE_MOUNT,
  ]);
  assert.equal(spec.initContainers[0].securityContext.runAsUser, 999);
  const { initContainers } = (await injected(policy, REFERENCING.volume)).spec;
  assert.equal(initContainers[0].securityContext.runAsUser, undefined);
});

test("our container runs as a volume's owner, and a second owner gets a warning, also in the next run", async () => {
  const once = await injected(policy, OWNED.byOne);
  assert.equal(once.spec.initContainers[0].securityContext.runAsUser, 999);
  assert.deepEqual(await injected(policy, once), once);
  const { stdout, stderr } = await inject(policy, OWNED.byTwo);
  assert.match(stderr, /^warning: .*belong to the user 999, not to 70/);
  assert.equal((await inject(policy, stdout)).stderr, stderr);
});

test('injecting again changes nothing, and without the setting gives the references back', async () => {
  for (const [name, pod] of Object.entries(REFERENCING)) {
    const original = workload(name === 'job' ? 'Job' : 'Deployment', pod);
    const once = await injected(policy, original);
    assert.ok(envOf(once.spec.template.spec.initContainers[0])['SECRET_REFERENCES'], name);
    assert.deepEqual(await injected(policy, once), once, name);
    if (pod.metadata.annotations) continue;
    const { stdout, stderr } = await inject(policyWith(SETTINGS), once);
    assert.match(stderr, /^warning: .*set injection\.fromVault/);
    const withoutReadOnly = parse(stdout, (key, value) => (key === 'readOnly' ? undefined : value));
    assert.deepEqual(withoutReadOnly.spec.template.spec, original.spec.template.spec, name);
  }
});

test('a reference that is added to an injected manifest is served by the next run', async () => {
  const once = await injected(policy, REFERENCING.volume);
  once.spec.containers[0].env = [keyRef('USER', 'user')];
  const { spec } = await injected(policy, once);
  assert.ok(spec.containers[0].env[0].valueFrom.fileKeyRef && spec.volumes[0].emptyDir);
});

test('the pod template of a custom resource needs no metadata', async () => {
  const template = { spec: withApp({ env: [keyRef('USER', 'user')] }) };
  const rollout = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout', spec: { template } };
  const { spec } = await injected(policy, rollout);
  assert.equal(spec.template.spec.initContainers[0].name, 'kubernetes-vault');
});

test('vault-as-secret works without the setting', async () => {
  const { spec } = await injected(policyWith(SETTINGS), REFERENCING.defined);
  assert.equal(spec.containers[0].env[0].valueFrom.fileKeyRef.key, 'payments-db#username');
});

test('what cannot be served is explained', async () => {
  const malformed = podWith(withApp({ env: [keyRef('A', 'a')] }), { 'as-secret': 'db = a/b' });
  for (const [pod, text] of [
    ...UNSERVABLE,
    ...UNSERVED,
    [malformed, 'write SECRET/ = PATH'] as const,
  ]) {
    const { stderr } = await inject(policy, pod, { agentAnnotations: true });
    assert.ok(stderr.includes(text), `${text} is not in: ${stderr}`);
  }
});

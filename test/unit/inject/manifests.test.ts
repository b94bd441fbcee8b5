import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { inject, policyWith } from '../../support/inject/inject.ts';
import { ourPod, SERVED } from '../../support/inject/pods.ts';

const policy = policyWith({ roleIds: [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }] });
const POD = `kind: Pod
metadata:
  name: web
  annotations: {pod.boostport.com/vault-approle: web, since: 2026-01-02, at: 12:30, answer: 'no'}
spec:
  initContainers:
  hostPID: no
  volumes: [{name: key, secret: {defaultMode: 0400}}]
  containers:
    - &app {name: a, volumeMounts: [{name: key, mountPath: /key}]}
    - {<<: *app, name: b}
`;

test('YAML means what it means to kubectl', async () => {
  const { stdout } = await inject(policy, POD, { namespace: 'shop' });
  const { metadata, spec } = parse(stdout, { version: '1.1' });
  assert.partialDeepStrictEqual(metadata.annotations, {
    since: '2026-01-02',
    at: '12:30',
    answer: 'no',
  });
  assert.deepEqual([spec.hostPID, spec.volumes[0].secret.defaultMode], [false, 0o400]);
  assert.deepEqual(
    spec.containers.map(({ volumeMounts }: { volumeMounts: [] }) => volumeMounts.length),
    [2, 2],
  );
});

test('other documents pass as they were written, and the items of a List are changed', async () => {
  const other =
    '---\n# Source: a chart\nkind: Thing\nid: 12345678901234567890 # exact\n---\n# empty\n';
  const list = JSON.stringify({ kind: 'List', items: [SERVED.token] });
  const { stdout } = await inject(policy, `${other}---\n${list}`);
  assert.equal(stdout.slice(0, other.length), other);
  assert.equal(parse(stdout.slice(other.length)).items[0].spec.initContainers.length, 1);
});

test('after a mistake, nothing is printed that kubectl could apply', async () => {
  const good = `${JSON.stringify(SERVED.token)}\n---\n`;
  for (const [by, manifest, error] of [
    [
      policy,
      good + JSON.stringify(ourPod({ env: 'A' })),
      /^error: Pod shop\/web: vault-env has the line "A"/,
    ],
    [policy, `${good}password: "hunter2`, /^error: the input is not valid YAML on line 3\n$/],
    [policy, `${good}a: *missing`, /^error: the input .*missing/],
    [
      policy,
      ourPod({}, { containers: 'app' }),
      /^error: the policy cannot read an object .*dry-run/,
    ],
    [policyWith({ watched: false }), POD, /Pod default\/web: no controller watches its namespace/],
    [{}, POD, /policy.json has no kubernetes-vault policy. .*helm template/],
  ] as const) {
    const { code, stdout, stderr } = await inject(by, manifest);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, error);
  }
});

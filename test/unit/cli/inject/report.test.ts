import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inject, policyWith } from '../../../support/inject/inject.ts';
import { agentPod } from '../../../support/inject/pods.ts';

const policy = policyWith({});

async function report(pod: object, options: { authPath?: string } = {}) {
  const { stdout } = await inject(policy, pod, { report: true, ...options });
  return { text: stdout, moves: stdout.match(/^move .*/gm) ?? [] };
}

test("the script reads roles only at the administrator's mount", async () => {
  const move = (mount: string) =>
    `move auth/${mount}/role/web auth/approle/role/web shop default false`;
  const at = (path: string) => agentPod({ 'auth-path': path });
  assert.deepEqual((await report(at('auth/kubernetes/'))).moves, [move('kubernetes')]);
  for (const pod of [agentPod(), at('auth/k8s/test')]) {
    assert.deepEqual((await report(pod, { authPath: 'k8s/test' })).moves, [move('k8s/test')]);
  }
  for (const path of ['auth/k8s-prod', 'auth/../kv/shop', 'auth/kubernetes/../k8s-prod']) {
    const { text, moves } = await report(at(path));
    assert.deepEqual(moves, []);
    assert.ok(text.includes(`it logs in at ${path}, but this cluster's mount (--auth-path) is`));
  }
});

test('an app whose names are not valid gets comments, and no command', async () => {
  const inNamespace = (namespace: string) => {
    const pod = agentPod();
    return { ...pod, metadata: { ...pod.metadata, namespace } };
  };
  for (const name of ['*', "a'], namespaces: ['*", '../admin', '-x', 'a\nid', 'a\\nb', '$(id)']) {
    for (const pod of [
      agentPod({ role: name }),
      agentPod({}, { serviceAccountName: name }),
      agentPod({}, { serviceAccountName: '', serviceAccount: name }),
      agentPod({ 'auth-path': name, [name]: name }),
      inNamespace(name),
    ]) {
      assert.match((await report(pod)).text, /^# 0 of 1 apps.*\n(#.*\n)+$/);
    }
  }
});

test('long names reach the script whole', async () => {
  const [role, serviceAccountName] = ['r'.repeat(300), 's'.repeat(253)];
  assert.deepEqual((await report(agentPod({ role }, { serviceAccountName }))).moves, [
    `move auth/kubernetes/role/${role} auth/approle/role/${role} shop ${serviceAccountName} false`,
  ]);
});

test('the report says what a rule for hostNetwork allows', async () => {
  const { text, moves } = await report(agentPod({}, { hostNetwork: true }));
  assert.match(text, /any process on its node can get its credential/);
  assert.match(moves.join(), / true$/);
});

test("the context goes into the report's commands, and not into an app's own text", async () => {
  const choice = { context: 'prod' };
  const pods = [agentPod(), agentPod({ role: 'kubectl get pods' })];
  const [good, odd] = await Promise.all(
    pods.map((pod) => inject(policy, pod, { report: true, choice })),
  );
  assert.match(good?.stdout ?? '', /^# {3}kubectl --context prod label namespace shop /m);
  assert.match(odd?.stdout ?? '', /role kubectl get pods$/m);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkRuntime, examineRefusedPods } from '../../../../../src/cli/doctor/pod/variables.ts';
import { answering } from '../../../../support/doctor/answering-client.ts';
import { asPod } from '../../../../support/kube/pod-json.ts';

test('a sandbox is reported only for a pod with variables from Vault', () => {
  const findings = (runtimeClassName: string, volumeName: string) =>
    checkRuntime(
      asPod({
        spec: {
          runtimeClassName,
          containers: [{ env: [{ valueFrom: { fileKeyRef: { volumeName } } }] }],
        },
      }),
    );
  assert.match(
    JSON.stringify(findings('kata', 'kubernetes-vault-env')),
    /pod.runtime.*kata.*a real Secret/,
  );
  assert.deepEqual(findings('gvisor', 'kubernetes-vault-env'), []);
  assert.deepEqual(findings('kata', 'other'), []);
});

test('variables that the kubelet can’t read are a failure, whatever the runtime is called', () => {
  const [finding] = checkRuntime({ spec: { runtimeClassName: 'untrusted' } }, true);
  assert.deepEqual([finding?.check, finding?.result], ['pod.runtime', 'failed']);
});

test('a watched workload whose pods have lost their fileKeyRef is named once', async () => {
  const refusal =
    'Error creating: Pod "web-x" is invalid: spec.containers[0].env[1].valueFrom: Invalid value: "": must specify one of: `fieldRef`';
  const event = (namespace: string, name: string, message = refusal) => ({
    message,
    involvedObject: { kind: 'Job', namespace, name },
  });
  const items = [
    event('shop', 'web'),
    event('shop', 'web'),
    event('shop', 'big', 'exceeded quota'),
    event('other', 'web'),
  ];
  const findings = await examineRefusedPods(answering({ items }), {
    kind: 'matching',
    regex: /^shop$/,
  });
  assert.deepEqual(
    findings.map(({ subject }) => subject),
    ['Job shop/web'],
  );
  assert.match(
    JSON.stringify(findings),
    /pods.refused.*webhook.*reinvocationPolicy.*a real Secret/,
  );
});

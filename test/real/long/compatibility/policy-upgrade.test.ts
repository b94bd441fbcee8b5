/** The admission policies and `inject`, in an upgrade from the last release and its rollback. The tests build on each other. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { AGENT_LABEL } from '../../../../src/cli/common/admission/policy.ts';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { CHART } from '../../../support/chart/helm.ts';
import {
  type KubeObject,
  renderedText,
  VALUES_FILES,
} from '../../../support/chart/rendered-chart.ts';
import { execute, type Output } from '../../../support/execute.ts';
import { TODAY } from '../../../support/former/comparison.ts';
import { formerCheckout, formerDist } from '../../../support/former/former-dist.ts';
import { agentPod, ourPod, SERVED } from '../../../support/inject/pods.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { until } from '../../../support/until.ts';
import { admissionOn, overlay } from '../../injection/admission.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const POLICIES = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
const BINDINGS = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicybindings';
const NAME = 'kv-kubernetes-vault.kubernetes-vault';
const AGENT_NAME = `${NAME}-agent-annotations`;
const OTHER_NAMES = [`${NAME}-event-warnings`, `${NAME}-repair`];
const UNSUPPORTED = agentPod({ 'agent-configmap': 'agent' });

const folder = new ScratchFolder('upgrade');
const formerDeploy = join(await formerCheckout(folder.path), 'deploy');
const formerProgram = join(await formerDist(), 'kubernetes-vault.mjs');
const program = builtProgram('kubernetes-vault');
const plane = await shared(startControlPlane());
const { admin, admitted, warningsOf, inEffect } = admissionOn(plane);
const helm = helmOn(plane);

for (const name of ['shop', 'strict', 'kubernetes-vault']) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
}
await kubectl(['label', 'namespace', 'shop', 'strict', 'default', `${AGENT_LABEL}=enabled`], admin);
const values = [
  `--values=${VALUES_FILES.get('injection')}`,
  '--set=initImage.tag=9.9.9',
  // No kubelet would run the pods of the upgrade check.
  '--set=upgradeCheck.enabled=false',
];
const formerChart = join(formerDeploy, 'helm/kubernetes-vault');
await helm.run('install', formerChart, ...values, '--set=watchNamespace=shop');
await inEffect('shop');
const before = await bothPods('shop');

test('`inject` does with a cluster of that release what its own program does', async () => {
  for (const [pod, ...args] of [
    [SERVED.restart],
    [ourPod({ env: 'DB = secret/db' })],
    [SERVED.agent, '--agent-annotations'],
    [UNSUPPORTED, '--agent-annotations'],
    [SERVED.agent, '--report', '--filename=-'],
  ]) {
    const expected = await inject(formerProgram, pod, ...args);
    assert.match(expected.stdout + expected.stderr, /id-of-web|has the line|not supported|✓/);
    assert.deepEqual(await inject(program, pod, ...args), expected);
  }
});

test('during and after `helm upgrade --reuse-values`, both kinds of pods are what they were', async () => {
  await podsStay('shop', before, async () => {
    await helm.run('upgrade', CHART, '--reuse-values', '--set=watchNamespace={shop,strict}');
    await until('the upgrade is in effect', () => isServed(SERVED.agent, 'strict'));
    await inEffect('strict');
  });
  assert.match(
    await warningsOf(UNSUPPORTED),
    quoting('deploy/policies/pieces/ignored-annotations.yaml', 'left to the Vault Agent Injector'),
  );
});

test("that release's `inject` does the same with today's policies as today's", async () => {
  const file = folder.write('policy.yaml', await renderedText('injection'));
  for (const from of [[], ['--policy', file]]) {
    for (const [pod, ...args] of [
      [SERVED.restart],
      [ourPod({ approle: 'wbe' })],
      [SERVED.agent, '--agent-annotations'],
    ]) {
      const expected = await inject(program, pod, ...from, ...args);
      assert.match(expected.stdout + expected.stderr, /id-of-web|wbe/);
      assert.deepEqual(await inject(formerProgram, pod, ...from, ...args), expected);
    }
  }
});

test('during and after a rollback, both kinds of pods are what they were, even if kubectl has changed a field', async () => {
  await kubectl(['scale', 'deployment', '--all', '-n', 'kubernetes-vault', '--replicas=5'], admin);
  const guide = readFileSync(join(TODAY, 'docs/how-to/upgrading.md'), 'utf8');
  const flags = /With Helm 4, add `(.+?)`/.exec(guide)?.[1] ?? assert.fail('no flags');
  await podsStay('shop', before, async () => {
    await helm.run('rollback', '1', ...flags.split(' '));
    await until('the rollback is in effect', async () => !(await isServed(SERVED.agent, 'strict')));
  });
  assert.deepEqual(await namesAt(POLICIES), [NAME, AGENT_NAME, ...OTHER_NAMES]);
});

test("injection.agentAnnotations=false removes the injector's policy and its warnings, and no other", async () => {
  await helm.run('upgrade', CHART, ...values);
  assert.deepEqual(await namesAt(BINDINGS), [NAME, AGENT_NAME, ...OTHER_NAMES]);
  await helm.run('upgrade', CHART, '--reuse-values', '--set=injection.agentAnnotations=false');
  assert.deepEqual(
    [await namesAt(POLICIES), await namesAt(BINDINGS)],
    [
      [NAME, ...OTHER_NAMES],
      [NAME, ...OTHER_NAMES],
    ],
  );
  await until('the pod is left alone', async () => !(await isServed(SERVED.agent, 'shop')));
  await until('there is no warning', async () => (await warningsOf(UNSUPPORTED)) === '');
  const annotated = await admitted(SERVED.variables);
  removeNewFields(annotated.spec.initContainers[0]);
  assert.deepEqual(annotated, before[0]);
  assert.match(
    await warningsOf(ourPod({ env: 'A' })),
    quoting('deploy/policies/pieces/malformed-lines.yaml', 'has the line', / "A"/),
  );
  await helm.uninstall();
  await until('the release is gone', async () => !(await isServed(SERVED.token, 'shop')));
});

test('during and after the upgrade of an overlay, both kinds of pods are what they were', async () => {
  const apply = (...args: string[]) => kubectl(['apply', '--kustomize', ...args], admin);
  const patching = (watched: string) => {
    const operations = [
      { op: 'replace', path: '/spec/matchConditions/0/expression', value: watched },
      { op: 'replace', path: '/spec/variables/0/expression', value: "'init:9.9.9'" },
      {
        op: 'replace',
        path: '/spec/variables/2/expression',
        value: "[{'approle': 'web', 'namespaces': '', 'roleId': 'id'}]",
      },
    ];
    const target = { kind: 'MutatingAdmissionPolicy', name: 'kubernetes-vault' };
    return { patches: [{ target, patch: JSON.stringify(operations) }] };
  };
  await apply(overlay(patching("request.namespace == 'default'"), [], formerDeploy));
  await inEffect('default');
  const next = overlay(patching('true'));
  const pods = await bothPods('default');
  await podsStay('default', pods, async () => {
    await apply(next);
    await until('the first policy has changed', () => isServed(SERVED.token, 'strict'));
  });
});

/** A pod with our annotations and one with the injector's, as they are admitted. */
async function bothPods(namespace: string): Promise<KubeObject[]> {
  const pods = await Promise.all(
    [SERVED.variables, SERVED.agent].map((pod) => admitted(pod, namespace)),
  );
  for (const { spec } of pods) {
    assert.equal(spec.initContainers[0].name, 'kubernetes-vault');
    removeNewFields(spec.initContainers[0]);
  }
  return pods;
}

/** Removes what this version adds to the sidecar on purpose. */
function removeNewFields(container: KubeObject): void {
  container.env = container.env.filter(({ name }: KubeObject) => name !== 'STARTUP_GRACE_PERIOD');
  delete container.startupProbe?.terminationGracePeriodSeconds;
}

/** Admits both pods again and again while `change` runs, and once more afterwards. */
async function podsStay(namespace: string, pods: KubeObject[], change: () => Promise<void>) {
  let isDone = false;
  const compare = async () => {
    for (let isLast = false; !isLast;) {
      isLast = isDone;
      assert.deepEqual(await bothPods(namespace), pods);
    }
  };
  const changed = change().finally(() => {
    isDone = true;
  });
  await Promise.all([changed, compare()]);
}

async function isServed(pod: KubeObject, namespace: string): Promise<boolean> {
  return (await admitted(pod, namespace)).spec.initContainers?.[0].name === 'kubernetes-vault';
}

async function namesAt(path: string): Promise<string[]> {
  const { items } = await plane.request<KubeObject>('GET', path);
  return items.map(({ metadata }: KubeObject) => metadata.name);
}

/** What `inject` prints, whether or not it succeeds. */
async function inject(file: string, pod: KubeObject, ...args: string[]) {
  const options = { env: admin, input: JSON.stringify(pod) };
  const { stdout, stderr }: Output = await execute(
    process.execPath,
    [file, 'inject', ...args],
    options,
  ).catch((failure) => failure);
  return { stdout, stderr };
}

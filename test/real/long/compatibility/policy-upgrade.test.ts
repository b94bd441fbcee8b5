/** From the last release in which one policy served our annotations and the injector's. The tests build on each other. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AGENT_LABEL } from '../../../../src/cli/common/admission/policy.ts';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { CHART } from '../../../support/chart/helm.ts';
import {
  type KubeObject,
  renderedText,
  VALUES_FILES,
} from '../../../support/chart/rendered-chart.ts';
import { execute, type Output } from '../../../support/execute.ts';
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

const ONE_POLICY = { version: '1.0.0-alpha.4', commit: 'd65d7782880e717b0486c45b004cacb9f8ffd6af' };
const POLICIES = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
const BINDINGS = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicybindings';
const NAME = 'kv-kubernetes-vault.kubernetes-vault';
const AGENT_NAME = `${NAME}-agent-annotations`;
const LATER_NAMES = [`${NAME}-event-warnings`, `${NAME}-repair`];
const UNSUPPORTED = agentPod({ 'agent-configmap': 'agent' });

const folder = new ScratchFolder('upgrade');
const formerDeploy = join(await formerCheckout(ONE_POLICY, folder.path), 'deploy');
const formerProgram = join(await formerDist(ONE_POLICY), 'kubernetes-vault.mjs');
const program = builtProgram('kubernetes-vault');
const plane = await shared(startControlPlane());
const { admin, admitted, warningsOf, inEffect } = admissionOn(plane);
const helm = helmOn(plane);

for (const name of ['shop', 'strict', 'kubernetes-vault']) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
}
await kubectl(['label', 'namespace', 'shop', 'strict', 'default', `${AGENT_LABEL}=enabled`], admin);
const values = ['--values', VALUES_FILES.get('injection') ?? '', '--set=initImage.tag=same'];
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
    assert.deepEqual(meaningOf(await inject(program, pod, ...args)), meaningOf(expected));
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

test("Helm has created the injector's policy and binding before it changed the first policy", async () => {
  // Resource versions are etcd's revisions, which count all writes.
  const revisionOf = async (path: string) =>
    Number((await plane.request<KubeObject>('GET', path)).metadata.resourceVersion);
  const changed = await revisionOf(`${POLICIES}/${NAME}`);
  assert.ok((await revisionOf(`${POLICIES}/${AGENT_NAME}`)) < changed);
  assert.ok((await revisionOf(`${BINDINGS}/${AGENT_NAME}`)) < changed);
});

test("that release's `inject` still serves our annotations, and stops at the injector's", async () => {
  const file = folder.write('policy.yaml', await renderedText('injection'));
  for (const from of [[], ['--policy', file]]) {
    for (const pod of [SERVED.restart, ourPod({ approle: 'wbe' }), SERVED.agent]) {
      const expected = await inject(program, pod, ...from);
      assert.deepEqual(meaningOf(await inject(formerProgram, pod, ...from)), meaningOf(expected));
    }
    for (const args of [['--agent-annotations'], ['--report', '--filename=-']]) {
      const { stdout, stderr } = await inject(formerProgram, SERVED.agent, ...from, ...args);
      assert.equal(stdout, '');
      assert.match(
        stderr,
        quoting('deploy/policies/own-annotations.yaml', /^error: .*/, 'upgrade this program'),
      );
    }
  }
});

test('during and after a rollback, both kinds of pods are what they were', async () => {
  await podsStay('shop', before, async () => {
    await helm.run('rollback', '1');
    await until('the rollback is in effect', async () => !(await isServed(SERVED.agent, 'strict')));
  });
  assert.deepEqual(await namesAt(POLICIES), [NAME]);
});

test("injection.agentAnnotations=false removes the injector's policy and its warnings, and no other", async () => {
  await helm.run('upgrade', CHART, ...values);
  assert.deepEqual(await namesAt(BINDINGS), [NAME, AGENT_NAME, ...LATER_NAMES]);
  await helm.run('upgrade', CHART, '--reuse-values', '--set=injection.agentAnnotations=false');
  assert.deepEqual(
    [await namesAt(POLICIES), await namesAt(BINDINGS)],
    [
      [NAME, ...LATER_NAMES],
      [NAME, ...LATER_NAMES],
    ],
  );
  await until('the pod is left alone', async () => !(await isServed(SERVED.agent, 'shop')));
  await until('there is no warning', async () => (await warningsOf(UNSUPPORTED)) === '');
  assert.deepEqual(withoutAdditions(await admitted(SERVED.variables)), before[0]);
  assert.match(
    await warningsOf(ourPod({ env: 'A' })),
    quoting('deploy/policies/warnings.yaml', 'has the line', / "A"/),
  );
  await helm.uninstall();
  await until('the release is gone', async () => !(await isServed(SERVED.token, 'shop')));
});

test("an overlay is upgraded in two steps, the injector's policy first, and the pods are what they were", async () => {
  const apply = (...args: string[]) => kubectl(['apply', '--kustomize', ...args], admin);
  const patching = (watched: string) => {
    const operations = [
      { op: 'replace', path: '/spec/matchConditions/0/expression', value: watched },
      { op: 'replace', path: '/spec/variables/0/expression', value: "'same-image'" },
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
    await apply(next, '--selector=app.kubernetes.io/component=agent-annotations');
    await until("the injector's policy is in effect", () => isServed(SERVED.agent, 'strict'));
  });
  assert.equal(await isServed(SERVED.token, 'strict'), false);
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
  for (const { spec } of pods) assert.equal(spec.initContainers[0].name, 'kubernetes-vault');
  return pods.map(withoutAdditions);
}

/**
 * What that release did not add to a pod: a sidecar's state, Velero's annotation, the empty defaults of variables, the
 * note for the doctor about the image's tag, the log level, the variable and probes of a pod that waits, and the file
 * for vault-refresh-at.
 */
function withoutAdditions(pod: KubeObject): KubeObject {
  const names = [
    'kubernetes-vault-state',
    'STATE_PATH',
    'POD_UID',
    'APP_VARIABLES',
    'KEEPS_EMPTY_VALUES',
    'COPY_NEEDS_VERSION',
    'LOG_LEVEL',
    'WAIT_FOR_SECRETS',
    'RUNS_TO_COMPLETION',
  ];
  const isAdded = (one: KubeObject) =>
    names.includes(one.name) ||
    one.path === 'pod.boostport.com/vault-refresh-at' ||
    Object.keys(one).join() === 'name';
  const annotations = { ...pod.annotations, 'backup.velero.io/backup-volumes-excludes': undefined };
  return JSON.parse(JSON.stringify({ ...pod, annotations }), (key, value) => {
    if (key === 'timeoutSeconds' || key === 'httpHeaders') return undefined;
    return Array.isArray(value) ? value.filter((one) => !isAdded(one)) : value;
  });
}

/** Admits both pods again and again while `change` runs, and once more afterwards. */
async function podsStay(namespace: string, pods: KubeObject[], change: () => Promise<void>) {
  let isDone = false;
  const compare = async () => {
    for (let isLast = false; !isLast; ) {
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

/** That release changes a manifest's layout, and the functions of its report's script differ. */
function meaningOf({ stdout, stderr }: Output): unknown[] {
  const isReport = stdout.startsWith('#');
  return [
    isReport
      ? stdout.replace(
          quoting('src/cli/inject/approle-script.ts', /^# /, 'Run this file', /.*^printf/ms),
          '',
        )
      : parse(stdout),
    stderr,
  ];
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

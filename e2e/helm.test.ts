import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { execute } from '../test/support/execute.ts';
import { APPS, readyApps, servedEach, tokensWork } from './support/apps.ts';
import { CONTROLLERS, leader, readyControllers } from './support/controllers.ts';
import { diagnosed, diagnosedHook } from './support/diagnostics.ts';
import { eventually } from './support/eventually.ts';
import { applyObjects, kubectl } from './support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from './support/leftovers.ts';
import { podSecurityOf } from './support/pod-security.ts';
import { quickStart } from './support/quick-start.ts';
import { deleteNamespaces, restart } from './support/users.ts';
import { vaultCli } from './support/vault-cli.ts';

const ROOT = join(import.meta.dirname, '..');
const CHART = join(ROOT, 'deploy', 'helm', 'kubernetes-vault');
const VALUES = join(ROOT, 'e2e', 'values', 'quick-start.yaml');
const RELEASE = 'kubernetes-vault';
const SELECTOR = 'app.kubernetes.io/name=kubernetes-vault';

let cluster: readonly string[];

/** The chart's controllers replace those of the quick start. */
before(
  diagnosedHook(async () => {
    cluster = await objectsOfCluster();
    await quickStart('up');
    await kubectl('delete', '--kustomize', join(ROOT, 'deploy', 'base'), '--ignore-not-found');
    const rights = ['role,rolebinding', 'kubernetes-vault-pods', `--namespace=${APPS}`];
    await kubectl('delete', ...rights);
    const token = await vaultCli('token', 'create', '-role=kubernetes-vault', '-field=token');
    const labels = {
      // The label of the quick start's own objects, which it removes afterwards.
      'kubernetes-vault-quick-start': 'plain',
      'pod-security.kubernetes.io/enforce': 'restricted',
    };
    await applyObjects(
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: CONTROLLERS, labels } },
      {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name: 'kubernetes-vault-token', namespace: CONTROLLERS },
        stringData: { token: token.trim() },
      },
    );
  }),
);
after(() => quickStart('down'));

test(
  'the chart installs working controllers under Pod Security `restricted`',
  diagnosed(async () => {
    assert.deepEqual(await podSecurityOf(CONTROLLERS), ['restricted']);
    await helm('install', RELEASE, CHART, ...options());
    await readyControllers(3, SELECTOR);
    await newPodsAreServed();
  }),
);

test(
  'the chart’s own test passes',
  diagnosed(async () => {
    await helm('test', RELEASE, `--namespace=${CONTROLLERS}`);
  }),
);

test(
  'uninstalling leaves nothing behind',
  diagnosed(async () => {
    await helm('uninstall', RELEASE, `--namespace=${CONTROLLERS}`, '--wait', '--timeout=3m');
    await eventually('its objects are gone', async () => {
      const kinds = 'all,configmaps,roles,rolebindings,networkpolicies,poddisruptionbudgets';
      const names = await kubectl('get', kinds, `--namespace=${CONTROLLERS}`, '--output=name');
      const left = names
        .trim()
        .split('\n')
        .filter((name) => name !== '' && !name.includes('kube-root-ca'));
      return left.length === 0;
    });
    await deleteNamespaces(CONTROLLERS);
    await quickStart('down');
    await nothingLeft(cluster);
  }),
);

async function newPodsAreServed(): Promise<void> {
  await leader(SELECTOR);
  await restart(APPS, 'deployment/sample-app');
  const pods = await readyApps(5);
  await servedEach(pods);
  await tokensWork(pods);
}

function options(): string[] {
  const prefix = process.env['E2E_IMAGE_PREFIX'];
  const registry = prefix ? [`--set=global.imageRegistry=${prefix}`] : [];
  return [
    `--namespace=${CONTROLLERS}`,
    `--values=${VALUES}`,
    '--wait',
    '--timeout=3m',
    ...registry,
  ];
}

/** Runs helm as a user does: on PATH, for the cluster of KUBECONFIG. */
async function helm(...args: readonly string[]): Promise<string> {
  return (await execute('helm', args)).stdout;
}

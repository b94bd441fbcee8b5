/** This file runs with a kubelet of 1.34 under the usual API server, and with Helm 3. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, afterEach, before, describe, test } from 'node:test';
import { oldKubeletProblem, type VariableOrigin } from '../../../src/shared/wire/old-kubelet.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { literally, quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { signalProgram } from '../../cluster/control.ts';
import { inState } from '../../cluster/layout.ts';
import { CONTROLLERS, DOCTOR } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { type PodSeen, podsOf, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  IDLE_APP,
  installBySetup,
  SHOP,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { restart } from '../../support/users.ts';

const ENV = { env: 'KEY = secret/apps/shop/api#key' };
const REFERENCE = [
  { name: 'KEY', valueFrom: { secretKeyRef: { name: 'from-vault.api', key: 'key' } } },
];
const problemWith = (origin: VariableOrigin) =>
  literally(oldKubeletProblem('v1.34.0', origin) ?? assert.fail('1.34 is too old'));
const USE_FILES = problemWith('vault-env');
const USE_VOLUME = problemWith('secretKeyRef');

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;

describe('variables on a kubelet of 1.34, under a newer API server', () => {
  before(
    diagnosed(async () => {
      assert.match(await kubectl('get', 'nodes'), / v1\.34\./);
      vault = await existingVault(reader);
      await installBySetup(reader);
      await kubectl('create', 'namespace', 'shop');
      await reader.typed('vault kv put secret/apps/shop/api key=one');
    }),
  );
  after(async () => {
    await uninstall(reader);
    await vault[Symbol.asyncDispose]();
  });

  test('no app starts, with or without a sidecar, and the warning says what to use instead', async () => {
    const pods = await Promise.all([
      start('Deployment', 'sidecar', ENV),
      start('Deployment', 'rollout', { ...ENV, 'on-change': 'rollout' }),
      start('Deployment', 'reference', { renew: 'false' }, REFERENCE),
    ]);
    for (const [index, pod] of pods.entries()) {
      await warningOf(pod, 'VaultSecretFailed', index < 2 ? USE_FILES : USE_VOLUME);
    }
    assert.doesNotMatch(await kubectl('get', 'events', SHOP), /VaultSecretDelivered/);
    assert.doesNotMatch(await kubectl('get', 'pods', SHOP), /Running/);
    await kubectl('delete', 'deployments', '--all', SHOP);
  });

  test('a Job fails', async () => {
    const pod = await start('Job', 'nightly', ENV);
    await kubectl('wait', SHOP, 'job/nightly', '--for=condition=Failed', '--timeout=1m');
    await warningOf(pod, 'VaultSecretFailed', USE_FILES);
  });

  test('files work instead', async () => {
    await start('Deployment', 'files', { secrets: 'key = secret/apps/shop/api#key' });
    await readyPods('shop', 'app=files', 1);
  });

  test('with the alpha gate, and no version in the push, a sidecar refuses and a running app is reported', async () => {
    const config = JSON.parse(readFileSync(inState('kubelet.json'), 'utf8'));
    const featureGates = { EnvFiles: true };
    writeFileSync(inState('kubelet.json'), JSON.stringify({ ...config, featureGates }));
    signalProgram('kubelet', 'SIGKILL');
    await kubectl('delete', 'clusterrolebinding', `${CONTROLLERS}:kubernetes-vault-nodes`);
    await restartControllers();

    const sidecar = await start('Deployment', 'probed', ENV);
    const running = await start('Deployment', 'quoted', { ...ENV, renew: 'false' });
    await warningOf(sidecar, 'VaultSecretFailed', USE_FILES);
    await readyPods('shop', 'app=quoted', 1);
    assert.equal((await environmentOf(running)).KEY, "'one'");

    await reader.typed(UPGRADE);
    await restartControllers();
    await warningOf(running, 'VaultSecretFailed', USE_FILES);
    await assert.rejects(reader.typed(`${DOCTOR} pod shop/${running.metadata.name}`), {
      stdout: quoting(
        'src/shared/wire/old-kubelet.ts',
        /pod\.kubelet .*/s,
        'this node has',
        / 1\.34/,
      ),
    });
  });

  test('none of this is taken for a theft', async () => {
    assert.doesNotMatch(await kubectl('get', 'events', SHOP), /#investigate-an-interception/);
  });
});

/** Creates a workload, and returns its pod. */
async function start(
  kind: string,
  name: string,
  annotations: Record<string, string>,
  env: readonly object[] = [],
): Promise<PodSeen> {
  const manifest = workload(
    kind,
    podAskingFor(annotations, { containers: [{ ...IDLE_APP, env }] }),
  );
  manifest.metadata.name = name;
  manifest.spec.template.metadata.labels.app = name;
  if (kind === 'Job') manifest.spec.backoffLimit = 0;
  else manifest.spec.selector.matchLabels.app = name;
  await applyObjects(manifest);
  return eventually(`${name} has a pod`, async () => (await podsOf('shop', `app=${name}`))[0]);
}

/** The controllers remember a node's version for a minute, and new ones do not. */
function restartControllers(): Promise<void> {
  return restart(CONTROLLERS, 'deployment/kubernetes-vault');
}

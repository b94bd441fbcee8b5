/** What the quick start leaves alone, and what it says when it can't continue. No pod runs here. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { MARK, NAMESPACES } from '../../../../quick-start/cluster.ts';
import { execute } from '../../../support/execute.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { findBinary } from '../../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const PROGRAM = join(import.meta.dirname, '../../../../quick-start/quick-start.mjs');

const plane = await shared(startControlPlane());
const home = new ScratchFolder('home');
// A real build would rewrite the programs that other tests are running.
const make = home.file('make');
writeFileSync(make, '#!/bin/sh\n', { mode: 0o755 });
const folders = [make, findBinary('kubectl'), findBinary('helm')].map((file) => dirname(file));
const env = {
  ...plane.laptop(),
  HOME: home.path,
  PATH: [...folders, process.env['PATH']].join(':'),
};

const kubectl = async (line: string) =>
  (await execute('kubectl', line.split(' '), { env })).stdout.trim();
const quickStart = (line: string) =>
  execute(process.execPath, [PROGRAM, ...line.split(' ')], { env });

async function neitherRuns(reason: RegExp): Promise<void> {
  for (const verb of ['up', 'down']) await assert.rejects(quickStart(`${verb} --yes`), reason);
}

async function createControllers(namespace: string, ...labels: string[]): Promise<void> {
  await kubectl(`create deployment kubernetes-vault -n ${namespace} --image=none`);
  for (const label of labels)
    await kubectl(`label deployment kubernetes-vault -n ${namespace} ${label}`);
}

async function createRole(name: string, namespace: string): Promise<void> {
  await kubectl(`create clusterrole ${name} --verb=get --resource=pods`);
  const subject = `--serviceaccount=${namespace}:default`;
  await kubectl(`create clusterrolebinding ${name} --clusterrole=${name} ${subject}`);
}

test('without a terminal or --yes, nothing is changed', async () => {
  await assert.rejects(quickStart('up'), /no terminal to ask on/);
  await assert.rejects(quickStart('down'), /no terminal to ask on/);
  await assert.rejects(quickStart('status'), /is not installed/);
});

test('an unknown context ends in advice', async () => {
  await assert.rejects(quickStart('up --yes --context=typo'), /kubectl config get-contexts/);
});

test('`up` leaves a cluster alone that has an installation in another namespace', async () => {
  await createControllers('default');
  await assert.rejects(quickStart('up --yes'), /already installed in the namespace default/);
  await kubectl('delete deployment kubernetes-vault -n default');
});

test('`up --secured` does not overwrite the binding of another Vault', async () => {
  await createRole('vault-token-review', 'default');
  await assert.rejects(quickStart('up --secured --yes'), /clusterrolebinding vault-token-review/);
});

test('neither `up` nor `down` touches a namespace without the label', async () => {
  for (const name of NAMESPACES) await kubectl(`create namespace ${name}`);
  await kubectl(`label namespace kubernetes-vault sample-app ${MARK}=plain`);
  await neitherRuns(/not created by this program: namespace vault\n/);
  await kubectl(`label namespace vault ${MARK}=plain`);
});

test('neither touches a Helm release without the label', async () => {
  await createControllers('kubernetes-vault', 'app.kubernetes.io/managed-by=Helm');
  await neitherRuns(/not created by this program: the Helm release/);
  await kubectl('delete deployment kubernetes-vault -n kubernetes-vault');
});

test('`up` does not install over the other kind, or over the controllers of 2.0.0', async () => {
  await kubectl(`label namespace vault --overwrite ${MARK}=secured`);
  await assert.rejects(quickStart('up --yes'), /isn't the plain one\n.*`down`/);
  await kubectl(`label namespace vault --overwrite ${MARK}=plain`);
  await createControllers('kubernetes-vault');
  await assert.rejects(quickStart('up --yes'), /installed without Helm\n.*`down`/);
  await kubectl('delete deployment kubernetes-vault -n kubernetes-vault');
});

test('another image of Vault is started with its own CLI, and one that can’t be pulled ends in advice', async () => {
  const image = 'hashicorp/vault:1.21';
  await kubectl('create serviceaccount default -n vault');
  await kubectl(`run vault -n vault --image=${image}`);
  const state = { waiting: { reason: 'ImagePullBackOff' } };
  const status = { containerStatuses: [{ name: 'vault', image, state }] };
  await plane.request('PATCH', '/api/v1/namespaces/vault/pods/vault/status', { status });
  await assert.rejects(
    quickStart(`up --yes --timeout=1 --vault-image=${image}`),
    /can't pull hashicorp\/vault:1.21: .*--vault-image/,
  );
  const deployment = JSON.parse(await kubectl('get deployment vault -n vault -o json'));
  const [container] = deployment.spec.template.spec.containers;
  assert.deepEqual([container.image, container.command[0]], [image, 'vault']);
});

test('`down` removes the cluster-wide objects of the quick start, and no others', async () => {
  await kubectl(`apply -k ${join(PROGRAM, '../../deploy/quick-start/injection')}`);
  await createRole('kubernetes-vault-pods', 'kubernetes-vault');
  // Only a controller manager would finish the removal of the namespaces.
  await assert.rejects(quickStart('down --yes --timeout=1'), /failed: Remove the namespaces/);
  const kinds = await kubectl('api-resources --api-group=admissionregistration.k8s.io -o name');
  const all = `clusterroles,clusterrolebindings,${kinds.split('\n').join(',')}`;
  assert.deepEqual((await kubectl(`get ${all} -o name`)).match(/(?<=\/).*vault.*/g), [
    'vault-token-review',
    'vault-token-review',
  ]);
  await assert.rejects(quickStart('up --yes'), /still being removed/);
});

/** The real controllers of Flux, as processes beside the node, and what its users ask of it. Only for long tests. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { ServerProcess } from '../../test/support/real/process/server-process.ts';
import { replaceFile, ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { inState } from '../cluster/layout.ts';
import { eventually } from './eventually.ts';
import { applyObjects, established, kubectl, kubectlJson } from './kubectl.ts';
import { deleteNamespaces } from './users.ts';

const NAMESPACE = 'flux-system';
const IN_FLUX = `--namespace=${NAMESPACE}`;
const CONTROLLERS = ['source-controller', 'kustomize-controller', 'helm-controller'] as const;
/** By default, Flux looks at a dependency every 30 s, and waits up to 15 minutes after a failure. */
const IMPATIENT = ['--requeue-dependency=2s', '--max-retry-delay=3s'];
const WITHIN_MS = 180_000;
const PAUSE_MS = 1_000;

/**
 * Installs Flux's CRDs and the namespace `flux-system`, and runs its three controllers. Their logs are beside those of
 * the node. Disposing of it deletes Flux's own objects, but nothing that they have deployed.
 * @param variables more of their environment, such as `SSL_CERT_FILE` for a registry with a private CA
 */
export async function startFlux(
  variables: Readonly<Record<string, string>> = {},
): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const crds = CONTROLLERS.map((name) => `--filename=${join(dirname(findBinary(name)), 'crds')}`);
  await kubectl('apply', '--server-side', ...crds);
  stack.defer(() => uninstall(crds));
  await established(...crds);
  await kubectl('create', 'namespace', NAMESPACE);

  const folder = new ScratchFolder('flux');
  replaceFile(folder.file('.kube/config'), await kubectl('config', 'view', '--raw', '--flatten'));
  const environment = Object.entries({
    RUNTIME_NAMESPACE: NAMESPACE,
    TMPDIR: folder.path,
    ...variables,
  }).map(([name, value]) => `${name}=${value}`);
  for (const name of CONTROLLERS) {
    const health = `127.0.0.1:${await freePort()}`;
    const flags = [...IMPATIENT, '--metrics-addr=0', `--health-addr=${health}`];
    if (name === 'source-controller') flags.push(...(await storageIn(folder)));
    const args = [...environment, findBinary(name), ...flags];
    const place = { cwd: folder.path, log: inState('logs', `${name}.log`) };
    const server = new ServerProcess({ name, path: 'env', args, ...place });
    stack.defer(() => server.kill());
    await server.ready(async () => (await fetch(`http://${health}/readyz`)).ok);
  }
  return stack.move();
}

/** The flags for the folder and the address from which the other controllers download what was fetched. */
async function storageIn(folder: ScratchFolder): Promise<string[]> {
  const [path, address] = [folder.file('artifacts'), `127.0.0.1:${await freePort()}`];
  mkdirSync(path);
  return [`--storage-path=${path}`, `--storage-addr=${address}`, `--storage-adv-addr=${address}`];
}

async function uninstall(crds: readonly string[]): Promise<void> {
  // The controllers, which would remove the finalizers, have ended.
  const kinds = 'kustomizations,helmreleases,helmcharts,gitrepositories,ocirepositories';
  const each =
    '{range .items[*]}{.kind}/{.metadata.name} --namespace={.metadata.namespace}{"\\n"}{end}';
  const objects = await kubectl('get', kinds, '--all-namespaces', `--output=jsonpath=${each}`);
  for (const object of objects.split('\n').filter(Boolean)) {
    const patch = '--patch={"metadata":{"finalizers":null}}';
    await kubectl('patch', ...object.split(' '), '--type=merge', patch);
  }
  await kubectl('delete', ...crds);
  await deleteNamespaces(NAMESPACE);
}

/**
 * Creates a GitRepository and a Kustomization that applies it, both with this name.
 * @param interval how often Flux fetches the branch `main`
 * @param spec the rest of the Kustomization's `spec`
 */
export async function followRepository(
  name: string,
  url: string,
  interval: string,
  spec: object,
): Promise<void> {
  const metadata = { name, namespace: NAMESPACE };
  await applyObjects(
    {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'GitRepository',
      metadata,
      spec: { url, ref: { branch: 'main' }, interval },
    },
    {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata,
      spec: { sourceRef: { kind: 'GitRepository', name }, ...spec },
    },
  );
}

/**
 * Like `flux reconcile kustomization NAME --with-source`: waits for a sync of this commit that began after the call.
 * @throws AssertionError with Flux's message if that sync has failed
 */
export async function reconcile(name: string, commit: string): Promise<void> {
  const request = randomUUID();
  const annotation = `reconcile.fluxcd.io/requestedAt=${request}`;
  const objects = [`gitrepository/${name}`, `kustomization/${name}`] as const;
  await kubectl('annotate', IN_FLUX, '--overwrite', ...objects, annotation);
  const probe = async () => {
    const { status = {} } = await kubectlJson<KubeObject>('get', IN_FLUX, objects[1]);
    const ready = status.conditions?.find(({ type }: KubeObject) => type === 'Ready');
    const hasEnded =
      status.lastHandledReconcileAt === request &&
      status.lastAttemptedRevision?.endsWith(commit) &&
      ready?.status !== 'Unknown';
    if (!hasEnded) throw new Error(JSON.stringify(status));
    return ready;
  };
  const what = `the Kustomization ${name} has ended its sync`;
  const { status, message } = await eventually(what, probe, WITHIN_MS, PAUSE_MS);
  assert.equal(status, 'True', message);
}

/** The real Argo CD, as processes beside the node, and what its users do with an Application. Only for long tests. */

import { once } from 'node:events';
import { mkdirSync, symlinkSync } from 'node:fs';
import { connect } from 'node:net';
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

const NAMESPACE = 'argocd';
const IN_ARGO_CD = `--namespace=${NAMESPACE}`;
const WITHIN_MS = 300_000;
const PAUSE_MS = 1_000;

/**
 * Installs Argo CD in the namespace `argocd`, and runs its two controllers, repo server and Redis. Their logs
 * are beside those of the node. Disposing of it deletes the Applications, but nothing that they have deployed.
 * @param variables more of their environment, such as `SSL_CERT_FILE` for a registry with a private CA
 */
export async function startArgoCd(
  variables: Readonly<Record<string, string>> = {},
): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const program = findBinary('argo-cd');
  const crds = ['application', 'applicationset', 'appproject'].map(
    (kind) => `--filename=${join(dirname(program), `${kind}-crd.yaml`)}`,
  );
  stack.defer(() => uninstall(crds));
  await install(crds);

  const folder = new ScratchFolder('argo-cd');
  replaceFile(folder.file('.kube/config'), await kubectl('config', 'view', '--raw', '--flatten'));
  const environment = Object.entries({ ...environmentIn(folder, program), ...variables }).map(
    ([name, value]) => `${name}=${value}`,
  );
  const start = async (name: string, port: number, command: readonly string[]) => {
    const place = { cwd: folder.path, log: inState('logs', `${name}.log`) };
    const args = [...environment, ...command];
    const server = new ServerProcess({ name, path: 'env', args, ...place });
    stack.defer(() => server.kill());
    await server.ready(() => accepts(port));
  };
  const [redis, repos, metrics] = [await freePort(), await freePort(), await freePort()];
  const shared = [`--redis=127.0.0.1:${redis}`, '--logformat=text'];
  await start('argocd-redis', redis, [
    findBinary('redis-server'),
    ...['--bind', '127.0.0.1', '--port', String(redis), '--save', ''],
  ]);
  await start('argocd-repo-server', repos, [
    ...[program, 'argocd-repo-server', ...shared, '--disable-tls'],
    ...[
      '--address=127.0.0.1',
      `--port=${repos}`,
      '--metrics-address=127.0.0.1',
      '--metrics-port=0',
    ],
  ]);
  await start('argocd-application-controller', metrics, [
    ...[program, 'argocd-application-controller', ...shared, IN_ARGO_CD],
    ...[`--repo-server=127.0.0.1:${repos}`, '--repo-server-plaintext', `--metrics-port=${metrics}`],
  ]);
  const webhook = await freePort();
  await start('argocd-applicationset-controller', webhook, [
    ...[program, 'argocd-applicationset-controller', IN_ARGO_CD, '--logformat=text'],
    ...[`--argocd-repo-server=127.0.0.1:${repos}`, '--repo-server-plaintext'],
    ...[`--webhook-addr=127.0.0.1:${webhook}`, '--metrics-addr=0', '--probe-addr=0'],
  ]);
  return stack.move();
}

function environmentIn(folder: ScratchFolder, program: string): Record<string, string> {
  // This version of Argo CD comes with Helm 3.
  mkdirSync(folder.file('bin'));
  symlinkSync(findBinary('older-helm'), folder.file('bin/helm'));
  return {
    PATH: [folder.file('bin'), dirname(program), process.env['PATH']].join(':'),
    TMPDIR: folder.path,
    // The destination `in-cluster` is then the cluster of ~/.kube/config.
    ARGOCD_FAKE_IN_CLUSTER: 'true',
    ARGOCD_GPG_ENABLED: 'false',
    ARGOCD_ASK_PASS_SOCK: folder.file('ask-pass.sock'),
    ARGOCD_PLUGINSOCKFILEPATH: folder.file('bin'),
  };
}

async function accepts(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
}

async function install(crds: readonly string[]): Promise<void> {
  await kubectl('apply', '--server-side', ...crds);
  await established(...crds);
  const labels = { 'app.kubernetes.io/part-of': 'argocd' };
  const named = (name: string) => ({ metadata: { name, namespace: NAMESPACE, labels } });
  await applyObjects(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    { apiVersion: 'v1', kind: 'ConfigMap', ...named('argocd-cm') },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      ...named('argocd-secret'),
      // Argo CD's API server would create this key, and the controller waits for it.
      stringData: { 'server.secretkey': 'signs no session' },
    },
    {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'AppProject',
      ...named('default'),
      spec: {
        sourceRepos: ['*'],
        destinations: [{ server: '*', namespace: '*' }],
        clusterResourceWhitelist: [{ group: '*', kind: '*' }],
      },
    },
  );
}

async function uninstall(crds: readonly string[]): Promise<void> {
  // The controller, which would remove the finalizers, has ended.
  const { items } = await kubectlJson<KubeObject>('get', 'applications', IN_ARGO_CD);
  for (const { metadata } of items) await patch(metadata.name, { metadata: { finalizers: null } });
  await kubectl('delete', ...crds);
  await deleteNamespaces(NAMESPACE);
}

/** Changes an Application by a merge patch. */
export async function patch(name: string, change: object): Promise<void> {
  const text = JSON.stringify(change);
  await kubectl('patch', 'application', name, IN_ARGO_CD, '--type=merge', `--patch=${text}`);
}

/**
 * Waits until an Application meets a condition, and returns the Application.
 * @throws Error with what Argo CD says about the Application
 */
export function untilApplication(
  name: string,
  what: string,
  isMet: (application: KubeObject) => unknown,
): Promise<KubeObject> {
  const probe = async () => {
    const application = await kubectlJson<KubeObject>('get', 'application', name, IN_ARGO_CD);
    if (isMet(application)) return application;
    const { sync, health, conditions, operationState } = application.status ?? {};
    const state = [sync?.status, health?.status, operationState?.message, conditions];
    throw new Error(JSON.stringify(state));
  };
  return eventually(`the Application ${name} ${what}`, probe, WITHIN_MS, PAUSE_MS);
}

/** Waits until an Application is Synced and Healthy, and no sync runs. After a commit, `refresh` it first. */
export function untilHealthy(name: string): Promise<KubeObject> {
  return untilApplication(
    name,
    'is Synced and Healthy',
    ({ operation, status }) =>
      !operation && status?.sync?.status === 'Synced' && status.health?.status === 'Healthy',
  );
}

/** Makes Argo CD read the sources now, and compare them with the cluster. Returns the Application after that. */
export async function refresh(name: string): Promise<KubeObject> {
  const annotation = 'argocd.argoproj.io/refresh';
  await patch(name, { metadata: { annotations: { [annotation]: 'hard' } } });
  return await untilApplication(
    name,
    'is refreshed',
    ({ metadata }) => !metadata.annotations?.[annotation],
  );
}

/** Starts a sync, with the request that Argo CD's API server writes for the button Sync. */
export async function startSync(name: string, request: object = {}): Promise<void> {
  const { spec } = await untilApplication(name, 'has no sync', ({ operation }) => !operation);
  const sync = { syncOptions: spec.syncPolicy?.syncOptions, ...request };
  await patch(name, { operation: { sync }, status: { operationState: null } });
}

/** Like `startSync`, and waits for the end. Returns its `phase`, such as `Succeeded` or `Failed`, and its `message`. */
export async function sync(name: string, request: object = {}): Promise<KubeObject> {
  await startSync(name, request);
  const { status } = await untilApplication(
    name,
    'has ended its sync',
    ({ status }) => status?.operationState?.finishedAt,
  );
  return status.operationState;
}

/** Installs kubernetes-vault with `setup` and Helm, and the chart vault-secrets in each namespace or once for all. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseDocument } from 'yaml';
import type { Grant } from '../../src/shared/wire/access.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { CHART, helmSucceeds } from '../../test/support/chart/helm.ts';
import { type KubeObject, theOnly } from '../../test/support/chart/rendered-chart.ts';
import { WRITER_CHART } from '../../test/support/chart/writer-chart.ts';
import { entryPointOf } from '../../test/support/images/entry-point.ts';
import { post } from '../../test/support/init/post.ts';
import { freePorts } from '../../test/support/installation/config.ts';
import { builtProgram } from '../../test/support/installation/programs.ts';
import { serviceEndpoints } from '../../test/support/kubelet/service-endpoints.ts';
import { collectionOf, createAll, objectsIn } from '../../test/support/real/kube-objects.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { Administrator } from '../../test/support/setup.ts';
import { until } from '../../test/support/until.ts';
import { type Program, startProgram } from '../rig/program.ts';
import type { Groups } from './measure.ts';
import { createPod, keepProbing, reportPhase, sandboxOf } from './process-pod.ts';
import {
  copyName,
  createNamespace,
  type Stage,
  secretsOf,
  signingKeys,
  type VaultSecret,
} from './stage.ts';

/** The name of the release, its namespace, its Deployment and its Service. */
const NAME = 'kubernetes-vault';
const READY_WITHIN_MS = 120_000;
const SHARED_NAMESPACE = 'vault-secrets';

type Containers = [sidecar: Program, idle: Program];

/** A release of the chart vault-secrets. */
interface Release {
  readonly namespace: string;
  readonly values: object;
}

export async function installWriterInEachNamespace(stage: Stage): Promise<Groups> {
  const controllers = await installControllers(stage);
  const writers: Program[] = [];
  for (const [index, namespace] of stage.namespaces.entries()) {
    const entries = stage.names.map((name) => [
      copyName('ours', name),
      { from: pathOf({ namespace, name }) },
    ]);
    const values = { secrets: Object.fromEntries(entries) };
    writers.push(...(await startWriter(stage, { namespace, values }, `127.9.1.${index + 1}`)));
  }
  return { ours: [...controllers, ...writers], controllers, writers };
}

/** The writer has a grant for exactly the paths that it reads, as it has after `convert`. */
export async function installSharedWriter(stage: Stage): Promise<Groups> {
  const secrets = secretsOf(stage);
  await createNamespace(stage, SHARED_NAMESPACE);
  const grant = { namespaces: [SHARED_NAMESPACE], read: secrets.map(pathOf), write: [] };
  const controllers = await installControllers(stage, [grant]);
  const entries = secrets.map((secret) => {
    const name = copyName('ours', secret.name);
    return [
      `${secret.namespace}.${name}`,
      { name, namespaces: [secret.namespace], from: pathOf(secret) },
    ];
  });
  const values = { shared: true, secrets: Object.fromEntries(entries) };
  const [writer, idle] = await startWriter(
    stage,
    { namespace: SHARED_NAMESPACE, values },
    '127.9.1.1',
  );
  return {
    ours: [...controllers, writer, idle],
    writer: [writer],
    idle: [idle],
    ...Object.fromEntries(controllers.map((one, index) => [`controller-${index + 1}`, [one]])),
  };
}

function pathOf({ namespace, name }: VaultSecret): string {
  return `secret/apps/${namespace}/${name}`;
}

export async function installControllers(
  stage: Stage,
  grants: readonly Grant[] = [],
): Promise<Program[]> {
  const deployment = await installChart(stage, grants);
  const pods: KubeObject[] = [];
  for (let replica = 1; replica <= deployment.spec.replicas; replica += 1) {
    pods.push(await createPod(stage, deployment, `127.9.0.${replica}`));
  }
  const publish = serviceEndpoints(stage.plane, { namespace: NAME, service: NAME });
  await publish(
    pods.map(({ metadata, status }) => ({ name: metadata.name, address: status.podIP })),
  );
  return await Promise.all(pods.map((pod) => startController(stage, pod)));
}

/** Returns the controllers' Deployment. */
async function installChart(
  { plane, vault }: Stage,
  grants: readonly Grant[],
): Promise<KubeObject> {
  const { issuer } = await plane.request<KubeObject>('GET', '/.well-known/openid-configuration');
  const administrator = new Administrator(vault);
  await administrator.setsUp({
    cluster: { name: 'prod', id: 'bench', issuer, keys: await signingKeys(plane), policyApi: 'v1' },
    vault: { address: vault.addr, addressForPods: vault.addr, ca: vault.caPem },
    kv: 'secret',
    folder: 'apps',
    namespace: NAME,
    namespaces: ['*'],
    grants,
  });
  await helmSucceeds(
    'install',
    NAME,
    CHART,
    `--kubeconfig=${plane.laptop().KUBECONFIG}`,
    `--namespace=${NAME}`,
    '--create-namespace',
    '--no-hooks',
    `--values=${administrator.folder.file('values.setup.yaml')}`,
    // Reverse connections would need the cluster's DNS.
    '--set=namespaceRoles.reversePort=0',
  );
  return await plane.request('GET', `/apis/apps/v1/namespaces/${NAME}/deployments/${NAME}`);
}

async function startController(stage: Stage, pod: KubeObject): Promise<Program> {
  const [container] = pod.spec.containers;
  const { folder, env, localized } = await sandboxOf(stage, pod, container);
  const args: string[] = container.args.map(localized);
  const configFile = args[args.indexOf('--config') + 1] ?? '';
  // The controllers share this machine's ports.
  const ports = await freePorts();
  const config = parseDocument(localized(readFileSync(configFile, 'utf8')));
  config.setIn(['health', 'port'], ports.health);
  config.setIn(['prometheus', 'port'], ports.metrics);
  config.set('peerPort', ports.peer);
  writeFileSync(configFile, String(config));

  const controller = stage.undo.use(
    startProgram({
      name: pod.metadata.name,
      // The program's first line has the options of its image.
      command: builtProgram('kubernetes-vault'),
      args,
      env: {
        ...env,
        PATH: dirname(process.execPath),
        KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS: 'true',
      },
      log: join(folder, 'controller.log'),
    }),
  );
  const get = (path: string) => fetch(`http://127.0.0.1:${ports.health}${path}`);
  await ready(controller, get);
  keepProbing(stage, container, get);
  return controller;
}

async function startWriter(stage: Stage, release: Release, host: string): Promise<Containers> {
  const port = await freePort(host);
  const deployment = await installWriterChart(stage, release, port);
  const programs = await startPod(stage, deployment, { host, port });
  await stage.plane.request(
    'PATCH',
    `${collectionOf(deployment)}/${deployment.metadata.name}/status`,
    {
      status: { replicas: 1, readyReplicas: 1, availableReplicas: 1 },
    },
  );
  return programs;
}

/** Starts a pod of a Deployment: our sidecar, which listens at that address, and one container whose command is `node`. */
export async function startPod(
  stage: Stage,
  deployment: KubeObject,
  { host, port }: { readonly host: string; readonly port: number },
): Promise<Containers> {
  const { namespace } = deployment.metadata;
  await until('the admission policy is in effect', async () => {
    return (await createPod(stage, deployment, host, '?dryRun=All')).spec.initContainers;
  });
  const pod = await createPod(stage, deployment, host);
  const [sidecar, idle] = [...pod.spec.initContainers, ...pod.spec.containers];
  const { folder, env, localized } = await sandboxOf(stage, pod, sidecar);
  const { options, variables } = entryPointOf('init');
  const CREDENTIALS_PATH = localized('/var/run/secrets/boostport.com');
  const start = (name: string, args: readonly string[]) =>
    stage.undo.use(
      startProgram({
        name: `the ${name} container in ${namespace}`,
        command: process.execPath,
        args,
        env: { ...variables, ...env, CREDENTIALS_PATH, LISTEN_ADDRESS: host },
        log: join(folder, `${name}.log`),
      }),
    );
  const get = (path: string) => post({ host, port, path, method: 'GET' });

  const program = start('sidecar', [...options, builtProgram('kubernetes-vault-init')]);
  await reportPhase(stage, pod, 'Pending');
  await ready(program, get);
  await reportPhase(stage, pod, 'Running');
  for (const container of [sidecar, idle]) keepProbing(stage, container, get);
  return [program, start('idle', idle.command.slice(1))];
}

/** Returns the writer's Deployment. */
async function installWriterChart(
  { lab, plane, intervalSeconds }: Stage,
  { namespace, values }: Release,
  port: number,
): Promise<KubeObject> {
  const common = {
    image: 'kubernetes-vault-init',
    refresh: `${intervalSeconds}s`,
    podAnnotations: { [ANNOTATION.initPort]: String(port) },
  };
  const file = join(lab.folder(), 'values.json');
  writeFileSync(file, JSON.stringify({ ...common, ...values }));
  const flags = [`--namespace=${namespace}`, `--values=${file}`];
  const objects = objectsIn(await helmSucceeds('template', 'secrets', WRITER_CHART, ...flags));
  await createAll(plane, objects);
  return theOnly('Deployment', objects);
}

async function ready(
  program: Program,
  get: (path: string) => Promise<{ status: number }>,
): Promise<void> {
  const isReady = async () => (await get('/readyz')).status === 200;
  await Promise.race([until('the container is ready', isReady, READY_WITHIN_MS), program.died]);
}

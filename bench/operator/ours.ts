/** Installs kubernetes-vault with `setup` and Helm, and runs its programs as the chart's Deployments say. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseDocument } from 'yaml';
import { VAULT_SECRET } from '../../src/shared/wire/vault-secret.ts';
import { CHART, helmSucceeds } from '../../test/support/chart/helm.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { entryPointOf } from '../../test/support/images/entry-point.ts';
import { post } from '../../test/support/init/post.ts';
import { freePorts } from '../../test/support/installation/config.ts';
import { builtProgram } from '../../test/support/installation/programs.ts';
import { serviceEndpoints } from '../../test/support/kubelet/service-endpoints.ts';
import { collectionOf } from '../../test/support/real/kube-objects.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { Administrator } from '../../test/support/setup.ts';
import { until } from '../../test/support/until.ts';
import { type Launch, type Program, startProgram } from '../rig/program.ts';
import { createPod, keepProbing, type Place, reportPhase, sandboxOf } from './process-pod.ts';
import { copyName, type Installed, type SecretInVault, type Stage, signingKeys } from './stage.ts';

/** The name of the release, its namespace, its Deployment and its Service. */
const NAME = 'kubernetes-vault';
const READY_WITHIN_MS = 120_000;
const WRITER_IP = '127.9.1.1';

type Servers = Pick<Stage, 'plane' | 'vault' | 'intervalSeconds'>;
type Containers = [sidecar: Program, idle: Program];

/** The controllers already run, because the leader's polls are part of the writer's work. */
export async function installOurs(stage: Stage): Promise<Installed> {
  const controllers = await installControllers(stage, true);
  const deployment = await deploymentOf(stage, `${NAME}-writer`);
  const pod = await createPod(stage, deployment, WRITER_IP);
  return {
    objectFor: vaultSecretFor,
    async start() {
      const writer = await startWriter(stage, pod);
      await stage.plane.request(
        'PATCH',
        `${collectionOf(deployment)}/${deployment.metadata.name}/status`,
        {
          status: { replicas: 1, readyReplicas: 1, availableReplicas: 1 },
        },
      );
      return { ours: [...controllers, writer], writer: [writer] };
    },
  };
}

export function vaultSecretFor({ namespace, name }: SecretInVault): KubeObject {
  const { apiVersion, kind } = VAULT_SECRET;
  const metadata = { namespace, name: copyName('ours', name) };
  return { apiVersion, kind, metadata, spec: { from: `./${name}` } };
}

/**
 * Installs the chart, and says how to start its writer. No controller runs.
 * @param addressForPods where the writer finds Vault
 */
export async function installWriter(
  stage: Place & Servers,
  addressForPods: string,
  program: string,
): Promise<Launch> {
  await installChart(stage, true, addressForPods);
  const pod = await createPod(stage, await deploymentOf(stage, `${NAME}-writer`), WRITER_IP);
  return await launchOfWriter(stage, pod, program);
}

export async function installControllers(stage: Stage, realSecrets = false): Promise<Program[]> {
  await installChart(stage, realSecrets);
  const deployment = await deploymentOf(stage, NAME);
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

async function installChart(
  { plane, vault, intervalSeconds }: Servers,
  realSecrets: boolean,
  addressForPods = vault.addr,
): Promise<void> {
  const { issuer } = await plane.request<KubeObject>('GET', '/.well-known/openid-configuration');
  const administrator = new Administrator(vault);
  await administrator.setsUp({
    cluster: { name: 'prod', id: 'bench', issuer, keys: await signingKeys(plane), policyApi: 'v1' },
    vault: { address: vault.addr, addressForPods, ca: vault.caPem },
    kv: 'secret',
    folder: 'apps',
    namespace: NAME,
    namespaces: ['*'],
    ...(realSecrets && { realSecrets }),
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
    `--set=realSecrets.refresh=${intervalSeconds}s`,
  );
}

function deploymentOf({ plane }: Place, name: string): Promise<KubeObject> {
  return plane.request('GET', `/apis/apps/v1/namespaces/${NAME}/deployments/${name}`);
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

async function launchOfWriter(
  stage: Place,
  pod: KubeObject,
  program = builtProgram('kubernetes-vault-writer'),
): Promise<Launch & { port: number }> {
  const [container] = pod.spec.containers;
  const { folder, env, localized } = await sandboxOf(stage, pod, container);
  const directory = localized(container.args[0]);
  const configFile = join(directory, 'kubernetes-vault.yml');
  const port = await freePort(WRITER_IP);
  const config = parseDocument(localized(readFileSync(configFile, 'utf8')));
  config.setIn(['health', 'port'], port);
  writeFileSync(configFile, String(config));
  return {
    port,
    name: pod.metadata.name,
    command: process.execPath,
    // The chart's command has the options of Node between Node itself and the program.
    args: [...container.command.slice(1, -1), program, directory],
    env: { ...env, LISTEN_ADDRESS: WRITER_IP },
    log: join(folder, 'writer.log'),
  };
}

async function startWriter(stage: Stage, pod: KubeObject): Promise<Program> {
  const { port, ...launch } = await launchOfWriter(stage, pod);
  const writer = stage.undo.use(startProgram(launch));
  const get = (path: string) => fetch(`http://${WRITER_IP}:${port}${path}`);
  await ready(writer, get);
  await reportPhase(stage, pod, 'Running');
  keepProbing(stage, pod.spec.containers[0], get);
  return writer;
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

async function ready(
  program: Program,
  get: (path: string) => Promise<{ status: number }>,
): Promise<void> {
  const isReady = async () => (await get('/readyz')).status === 200;
  await Promise.race([until('the container is ready', isReady, READY_WITHIN_MS), program.died]);
}

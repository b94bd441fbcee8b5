import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { stringify } from 'yaml';
import { entryPointOf } from '../../test/support/images/entry-point.ts';
import { POD_NAMESPACE, POD_ROLE } from '../rig/names.ts';
import { type Launch, type Program, startProgram } from '../rig/program.ts';
import type { ControllerEnvironment, InitEnvironment, Subject } from './subject.ts';

/** The controller is executed, not given to a Node: its first line has the options of its image. */
const PINNED_NODE = { PATH: `${dirname(process.execPath)}:${process.env['PATH'] ?? ''}` };

/**
 * The project's own programs, as they were built in that checkout.
 * @throws when they were not
 */
export function ourSubject(checkout = join(import.meta.dirname, '../..')): Subject {
  const controller = resolve(checkout, 'dist/kubernetes-vault.mjs');
  const init = resolve(checkout, 'dist/kubernetes-vault-init.mjs');
  for (const file of [controller, init]) {
    if (!existsSync(file)) throw new Error(`${file} is missing: run 'npm run build' first`);
  }
  const read = (file: string) => readFileSync(resolve(checkout, file), 'utf8');
  return {
    name: 'kubernetes-vault',
    role: 'ours',
    dist: dirname(controller),
    hasKey: (name) => read('docs/configuration.schema.json').includes(`"${name}"`),
    startController: (environment) =>
      startController(controller, environment, heapVariables(environment, read('Dockerfile'))),
    startInit: (environment) => startInit(init, environment),
  };
}

/** Unless the image sets a percentage, Node gives the heap half of a container's limit, but at least 256 MiB. */
function heapVariables(
  { limitMib }: ControllerEnvironment,
  dockerfile: string,
): Record<string, string> {
  if (limitMib === undefined) return {};
  const percent = /--max-old-space-size-percentage=(\d+)/.exec(dockerfile)?.[1];
  const heapMib = percent ? (limitMib * Number(percent)) / 100 : Math.max(256, limitMib / 2);
  return { NODE_OPTIONS: `--max-old-space-size=${Math.floor(heapMib)}` };
}

async function startController(
  file: string,
  environment: ControllerEnvironment,
  variables: Record<string, string>,
): Promise<Program> {
  const launch = prepareController(environment);
  const env = { ...PINNED_NODE, ...variables, ...launch.env };
  return startProgram({ ...launch, command: file, env });
}

/** Writes a controller's configuration, and returns what it is started with. */
export function prepareController(environment: ControllerEnvironment): Omit<Launch, 'command'> {
  const { folder, kube, serviceAccountFolder, podName } = environment;
  const config = join(folder, 'kubernetes-vault.yml');
  writeFileSync(config, stringify(configuration(environment)), { mode: 0o600 });
  return {
    name: 'the controller',
    args: ['--config', config, '--log-level', 'info'],
    env: {
      KUBERNETES_SERVICE_HOST: kube.host,
      KUBERNETES_SERVICE_PORT: String(kube.port),
      KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: serviceAccountFolder,
      KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS: 'true',
      ...(podName && { HOSTNAME: podName, POD_IP: '127.0.0.1' }),
    },
    log: join(folder, 'controller.log'),
  };
}

/**
 * As the quick start has it, but that it watches the cluster by a pattern, as the floor does, and
 * that ports and folders are such as the machine does not use.
 */
function configuration(environment: ControllerEnvironment): object {
  const { vault, home, ports, folder, sections, namespaceRoles } = environment;
  return {
    raftDir: join(folder, 'raft'),
    vault,
    kubernetes: {
      watchNamespace: `~^${POD_NAMESPACE}$`,
      serviceNamespace: home.namespace,
      service: home.service,
    },
    authorization: { rules: [{ approles: [POD_ROLE], namespaces: [POD_NAMESPACE] }] },
    namespaceRoles,
    prometheus: { address: '127.0.0.1', port: ports.metrics },
    health: { port: ports.health },
    peerPort: ports.peer,
    ...sections,
  };
}

function startInit(file: string, { address, port, folder, settings }: InitEnvironment): Program {
  const { options, variables } = entryPointOf('init');
  return startProgram({
    name: 'the init container',
    command: process.execPath,
    args: [...options, file],
    env: {
      ...variables,
      ...settings,
      CREDENTIALS_PATH: folder,
      LISTEN_ADDRESS: address,
      LISTEN_PORT: String(port),
    },
    log: join(folder, 'init.log'),
  });
}

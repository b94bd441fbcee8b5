import { randomUUID } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { DEFAULT_INIT_PORT } from '../../../src/shared/wire/push.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { aPod, type PodBuilder } from '../kube/pods.ts';
import { patientApi } from '../kubelet/patient-api.ts';
import { PodOnNode } from '../kubelet/pod-on-node.ts';
import { type PodWriter, podWriter } from '../kubelet/pod-writer.ts';
import { freePort } from '../real/process/free-port.ts';
import { makeRole } from '../real/provision-vault.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';
import { podAddresses } from './addresses.ts';
import { type ConfigChange, type ConfigInput, configText, freePorts } from './config.ts';
import { Controller } from './controller.ts';
import { type Image, initProcess, initWithin } from './image.ts';
import { initEnvironment } from './init-environment.ts';
import { Pod, type PodSetup } from './pod.ts';
import { collectPrinted, type Printed } from './printed.ts';
import { leaks, secretsIn } from './secrets.ts';
import { type ServerOptions, type Servers, startServers } from './servers/servers.ts';
import { shared } from './shared.ts';

export interface InstallationOptions extends Partial<ServerOptions> {
  /** The controller and the pods reach the servers through proxies, which can cause faults. */
  readonly proxied?: boolean;
}

/** The settings of a pod. */
export interface PodWish {
  readonly role?: string;
  readonly name?: string;
  readonly namespace?: string;
  /** Its address. By default a loopback address of its own. */
  readonly ip?: string;
  /** The program of its init container. By default the program's code in this process. */
  readonly image?: Image | undefined;
  /** Variables besides those of the manifests. Undefined omits one of them. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
  /** Other changes of the pod. */
  readonly but?: (pod: PodBuilder) => PodBuilder;
}

/** The program to start. */
export interface ProgramChoice {
  /** The folder of another version's programs. By default that of the checkout. */
  readonly dist?: string;
  /** Variables besides those of a controller's pod. */
  readonly environment?: Readonly<Record<string, string>>;
}

const INIT_CONTAINER = 'install';
const DEFAULTS: ServerOptions = {
  roles: ['web'],
  podNamespaces: ['shop'],
  tls: false,
  persistent: false,
};

/** Real servers that are set up for a controller, and a node for pods. Disposing ends everything. */
export async function startInstallation(options: InstallationOptions = {}): Promise<Installation> {
  const all = { ...DEFAULTS, ...options };
  const servers = await startServers(all);
  const [initPort, ports] = [await freePort(), await freePorts()];
  return new Installation({ servers, options: all, initPort, ports });
}

/** One for all tests of a file. */
export function sharedInstallation(options?: InstallationOptions): Promise<Installation> {
  return shared(startInstallation(options));
}

interface Deps {
  readonly servers: Servers;
  readonly options: ServerOptions & InstallationOptions;
  readonly initPort: number;
  readonly ports: ConfigInput['ports'];
}

/** Use `startInstallation`. */
export class Installation implements AsyncDisposable {
  readonly servers: Servers;
  readonly printed: Printed = collectPrinted();
  /** The port of the init containers, as in their annotations. */
  readonly initPort: number;
  readonly ports: ConfigInput['ports'];
  /** Vault's address for the controller and the pods. */
  readonly vaultAddr: string;
  readonly #deps: Deps;
  readonly #folder = new ScratchFolder('installation');
  readonly #nextAddress = podAddresses();
  readonly #writer: PodWriter;
  readonly #controllers: Controller[] = [];
  #environment: Promise<Readonly<Record<string, string>>> | undefined;
  #isOver = false;
  #pods = 0;

  constructor(deps: Deps) {
    const { servers, options, initPort } = deps;
    this.#deps = deps;
    this.servers = servers;
    this.initPort = initPort;
    this.ports = deps.ports;
    this.vaultAddr = options.proxied ? servers.vaultProxy.url : servers.vault.addr;
    // A test can kill the API server without ending the pods.
    this.#writer = podWriter(patientApi(servers.plane, () => this.#isOver));
  }

  /** The addresses of the controller's health checks and metrics, by https if configured. */
  get endpoints() {
    const { metrics, health } = this.ports;
    const at = (port: number, scheme = 'http') => `${scheme}://127.0.0.1:${port}`;
    const secureMetrics = `${at(metrics, 'https')}/metrics`;
    return { health: at(health), metrics: `${at(metrics)}/metrics`, secureMetrics };
  }

  /** Starts a controller, and waits until it watches the pods. */
  async controller(change?: ConfigChange, program: ProgramChoice = {}): Promise<Controller> {
    return await (await this.startController(change, program)).watches();
  }

  /** Starts a controller. */
  startController(change?: ConfigChange, program?: ProgramChoice): Promise<Controller> {
    return this.startWithFile(this.writeConfig(change), program);
  }

  /** Starts a controller with this configuration file. */
  async startWithFile(config: string, program: ProgramChoice = {}): Promise<Controller> {
    const environment = { ...(await this.controllerEnvironment()), ...program.environment };
    const controller = new Controller(environment, config, program);
    this.#controllers.push(controller);
    this.printed.add('controller', () => controller.printed);
    return controller;
  }

  /** Writes a controller's configuration, and returns the path of its file. */
  writeConfig(change?: ConfigChange): string {
    const { servers, options, ports } = this.#deps;
    const input = {
      vaultAddr: this.vaultAddr,
      vaultCaFile: this.#vaultCaFile(),
      token: servers.token,
      home: servers.home,
      podNamespaces: options.podNamespaces,
      roles: options.roles,
      ports,
      raftDir: this.file('raft'),
    };
    return this.write(`${randomUUID()}/kubernetes-vault.yml`, configText(input, change));
  }

  /**
   * The environment of a controller's pod: the API server's address, and the files of its service account.
   * They are written once, because controllers that start side by side read the same ones.
   */
  controllerEnvironment(): Promise<Readonly<Record<string, string>>> {
    this.#environment ??= this.#writeEnvironment();
    return this.#environment;
  }

  async #writeEnvironment(): Promise<Readonly<Record<string, string>>> {
    const { plane, kubeProxy, home } = this.servers;
    const { port, caPem } = this.#deps.options.proxied ? kubeProxy : plane;
    const directory = this.file('service-account');
    await plane.writeServiceAccountDir(home.namespace, home.serviceAccount, directory, caPem);
    return {
      KUBERNETES_SERVICE_HOST: plane.address,
      KUBERNETES_SERVICE_PORT: String(port),
      KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: directory,
      KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS: 'true',
    };
  }

  /** A pod whose init container has started. */
  async pod(wish: PodWish = {}): Promise<Pod> {
    const pod = await this.createPod(wish);
    await pod.start();
    return pod;
  }

  /** A pod whose init container has succeeded. */
  async servedPod(wish?: PodWish): Promise<Pod> {
    return await (await this.pod(wish)).served();
  }

  /** Several pods, created and started at the same time. */
  pods(count: number, wish: Omit<PodWish, 'name'> = {}): Promise<Pod[]> {
    return Promise.all(Array.from({ length: count }, () => this.pod(wish)));
  }

  /** A pod with an IP address, whose init container has not started yet. */
  async createPod(wish: PodWish = {}): Promise<Pod> {
    this.#pods += 1;
    const { name = `pod-${this.#pods}`, role = 'web', image = initWithin } = wish;
    const { ip = this.anotherIp() } = wish;
    const namespace = wish.namespace ?? this.#deps.options.podNamespaces[0] ?? '';
    const folder = this.#volume();
    const plain = aPod({ name, namespace }).annotated(role, INIT_CONTAINER);
    const pod = (wish.but ?? same)(plain.withInitPort(this.initPort).withIp(ip));
    const uid = await this.#writer.create(pod);
    const environment = initEnvironment({
      roleId: this.servers.roleIds.get(role.toLowerCase()),
      vaultAddr: this.vaultAddr,
      vaultCaFile: this.#vaultCaFile(),
      ...{ role, ip, port: this.initPort, folder },
      more: wish.environment ?? {},
    });
    return await this.#onNode(pod, { uid, ip, port: this.initPort, folder, environment, image });
  }

  /** The same from a manifest. Its init container gets only these variables, an address and a volume. */
  async createPodFrom(manifest: KubeObject, variables: object): Promise<Pod> {
    const { metadata, spec } = manifest;
    const path = `/api/v1/namespaces/${metadata.namespace}/pods`;
    const { uid } = (await this.servers.plane.request<KubeObject>('POST', path, manifest)).metadata;
    const [ip, port, folder] = [this.anotherIp(), DEFAULT_INIT_PORT, this.#volume()];
    const environment = { ...variables, CREDENTIALS_PATH: folder, LISTEN_ADDRESS: ip };
    // Only its status is written.
    const pod = aPod(metadata).annotated('', spec.initContainers[0].name).withIp(ip);
    return await this.#onNode(pod, { uid, ip, port, folder, environment, image: initProcess });
  }

  async #onNode(pod: PodBuilder, setup: PodSetup): Promise<Pod> {
    const onNode = new PodOnNode(pod, this.#writer);
    await onNode.report(same);
    return new Pod(setup, onNode, this.printed);
  }

  #volume(): string {
    return mkdtempSync(this.file('volume-'));
  }

  /** A loopback address that no pod has had. */
  anotherIp(): string {
    return this.#nextAddress();
  }

  /** Changes what users control about pods: metadata, or whether the pod exists. */
  get users(): Pick<PodWriter, 'change' | 'remove'> {
    return this.#writer;
  }

  /** A path in a folder that is removed with the installation. */
  file(name: string): string {
    return this.#folder.file(name);
  }

  /** Writes a file there in one step, and returns its path. */
  write(name: string, text: string): string {
    return this.#folder.write(name, text);
  }

  /** Vault's answer to a token that looks itself up. */
  async lookedUp(token: string) {
    type Answer = { data: { path: string; accessor: string; ttl: number } };
    const { vault } = this.servers;
    return (await vault.requestAs<Answer>(token, 'GET', 'auth/token/lookup-self')).data;
  }

  /** Creates an AppRole for the controller's own login, and returns `vault.auth` of its configuration. */
  async ownAppRole(role: string, settings: object): Promise<object> {
    const { vault } = this.servers;
    const roleId = await makeRole(vault, role, settings);
    type Minted = { data: { secret_id: string } };
    const { data } = await vault.request<Minted>('POST', `auth/approle/role/${role}/secret-id`);
    return { approle: { roleId, secretIdFile: this.write('secret-id', `${data.secret_id}\n`) } };
  }

  /** All known secrets: those of the servers, and those in requests to Vault. */
  secrets(): string[] {
    const { plane, vault, token, vaultProxy } = this.servers;
    const passed = secretsIn(vaultProxy.calls);
    return [...new Set([...passed, token, vault.rootToken, plane.adminToken])];
  }

  /** The places where a program has printed one of them. */
  leaks(): string[] {
    return leaks(this.secrets(), this.printed.all());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#controllers.map((controller) => controller.kill()));
    await this.servers[Symbol.asyncDispose]();
    this.#folder.remove();
  }

  #vaultCaFile(): string | undefined {
    const { servers, options } = this.#deps;
    return options.tls && !options.proxied ? servers.vault.caFile : undefined;
  }
}

function same(pod: PodBuilder): PodBuilder {
  return pod;
}

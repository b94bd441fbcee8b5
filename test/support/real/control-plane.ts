import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { type Etcd, startEtcd } from './etcd.ts';
import { Plane, type PlaneAccess } from './plane.ts';
import { freePort, requireFree } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';
import { createTestCa } from './test-ca.ts';

const AUDIT_FILE = 'audit.log';
const NAMES = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc', 'localhost'];

/**
 * Only the endpoint reconciler `none` accepts a loopback address. The other options avoid work that the tests
 * do not need.
 */
const TEST_FLAGS = [
  '--endpoint-reconciler-type=none',
  '--profiling=false',
  '--etcd-compaction-interval=0',
  '--etcd-count-metric-poll-period=0',
  '--etcd-db-metric-poll-interval=0',
];

/** A kube-apiserver, with the flags that decide which APIs it serves. */
export interface ApiServer {
  readonly program: 'kube-apiserver' | 'older-kube-apiserver';
  readonly flags: readonly string[];
}

const USUAL: ApiServer = { program: 'kube-apiserver', flags: [] };

/** The settings of a control plane. */
export interface ControlPlaneOptions {
  /** The IP address that kube-apiserver binds to; 127.0.0.1 by default. */
  readonly address?: string;
  /** Record each change of a Lease in this namespace, with its author: see `auditFile`. */
  readonly auditLeasesOf?: string;
  /** Record each request of this namespace's service accounts: see `auditFile`. */
  readonly auditAccountsOf?: string;
  /** Another version of kube-apiserver than the usual one. */
  readonly apiServer?: ApiServer;
}

/**
 * Starts etcd and kube-apiserver with RBAC, without a kubelet, scheduler or controller manager. Pods need no
 * service account, and the namespaces `default` and `kube-system` exist.
 */
export async function startControlPlane(options: ControlPlaneOptions = {}): Promise<ControlPlane> {
  const { address = '127.0.0.1' } = options;
  const folder = new ScratchFolder('control-plane');
  const ca = await createTestCa('Kubernetes test CA');
  const serving = await ca.issue('kube-apiserver', [address, ...NAMES]);
  const adminToken = `admin-${randomBytes(16).toString('hex')}`;
  const etcd = await startEtcd(folder);
  const port = await freePort(address);
  const flags = [
    `--etcd-servers=${etcd.url}`,
    `--bind-address=${address}`,
    `--advertise-address=${address}`,
    `--secure-port=${port}`,
    `--tls-cert-file=${folder.write('tls.crt', serving.certPem)}`,
    `--tls-private-key-file=${folder.write('tls.key', serving.keyPem)}`,
    '--service-cluster-ip-range=10.96.0.0/16',
    ...accessFlags(folder, adminToken),
    ...auditFlags(folder, options),
    ...TEST_FLAGS,
  ];
  const access = { address, port, caPem: ca.caPem, adminToken };
  const plane = new ControlPlane(access, folder, etcd, flags);
  await plane.replaceApiServer(options.apiServer ?? USUAL);
  return plane;
}

/** A real Kubernetes API. Use `startControlPlane`. */
export class ControlPlane extends Plane {
  readonly #etcd: Etcd;
  readonly #flags: readonly string[];
  #version = USUAL;
  #apiServer: ServerProcess | undefined;

  constructor(access: PlaneAccess, folder: ScratchFolder, etcd: Etcd, flags: readonly string[]) {
    super(access, folder);
    this.#etcd = etcd;
    this.#flags = flags;
  }

  /** The audit log, if there is one: a line of JSON (audit.k8s.io/v1) for each request. */
  get auditFile(): string {
    return this.folder.file(AUDIT_FILE);
  }

  get apiServerPid(): number {
    if (this.#apiServer === undefined) throw new Error('kube-apiserver has not started');
    return this.#apiServer.pid;
  }

  async startApiServer(): Promise<void> {
    await requireFree(this.port, this.address);
    const probe = async () => {
      await this.request('GET', '/readyz');
      await this.request('GET', '/api/v1/namespaces/kube-system');
      await this.request('GET', '/api/v1/namespaces/default');
    };
    const { program, flags } = this.#version;
    this.#apiServer = await ServerProcess.start(
      program,
      [...this.#flags, ...flags],
      this.folder,
      probe,
    );
  }

  /** Starts another kube-apiserver on the same data, as an upgrade of the cluster does. */
  async replaceApiServer(version: ApiServer): Promise<void> {
    await this.killApiServer();
    this.#version = version;
    await this.startApiServer();
  }

  async killApiServer(): Promise<void> {
    await this.#apiServer?.kill();
  }

  /** Pauses kube-apiserver (connections stay open, and there are no answers) until `resume…`. */
  pauseApiServer(): void {
    this.#apiServer?.pause();
  }

  resumeApiServer(): void {
    this.#apiServer?.resume();
  }

  /** etcd forgets its history, and kube-apiserver restarts with an empty watch cache. */
  async forgetHistory(): Promise<void> {
    await this.#etcd.compact();
    await this.killApiServer();
    await this.startApiServer();
  }

  async serviceAccountToken(namespace: string, name: string, spec: object = {}): Promise<string> {
    const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`;
    return (await this.request<{ status: { token: string } }>('POST', path, { spec })).status.token;
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.killApiServer(), this.#etcd.process.kill()]);
    this.folder.remove();
  }
}

function accessFlags(folder: ScratchFolder, adminToken: string): string[] {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = String(privateKey.export({ type: 'sec1', format: 'pem' }));
  const keyFile = folder.write('service-accounts.key', signingKey);
  const tokenFile = folder.write('tokens.csv', `${adminToken},admin,1,"system:masters"\n`);
  return [
    '--authorization-mode=RBAC',
    `--token-auth-file=${tokenFile}`,
    '--service-account-issuer=https://kubernetes.default.svc.cluster.local',
    `--service-account-key-file=${keyFile}`,
    `--service-account-signing-key-file=${keyFile}`,
    // No controller creates the account `default`, which this plugin would give to every pod.
    '--disable-admission-plugins=ServiceAccount',
    '--allow-privileged=true',
  ];
}

function auditFlags(folder: ScratchFolder, options: ControlPlaneOptions): string[] {
  const rules = [...leaseChanges(options.auditLeasesOf), ...requestsOf(options.auditAccountsOf)];
  if (rules.length === 0) return [];
  const policy = {
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Policy',
    omitStages: ['RequestReceived'],
    rules: [...rules, { level: 'None' }],
  };
  const file = folder.write('audit-policy.json', JSON.stringify(policy));
  return [`--audit-policy-file=${file}`, `--audit-log-path=${folder.file(AUDIT_FILE)}`];
}

function leaseChanges(namespace: string | undefined): object[] {
  if (namespace === undefined) return [];
  const leases = [{ group: 'coordination.k8s.io', resources: ['leases'] }];
  const verbs = ['create', 'update', 'patch', 'delete'];
  return [{ level: 'RequestResponse', namespaces: [namespace], resources: leases, verbs }];
}

function requestsOf(namespace: string | undefined): object[] {
  if (namespace === undefined) return [];
  return [{ level: 'Metadata', userGroups: [`system:serviceaccounts:${namespace}`] }];
}

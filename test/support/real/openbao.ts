import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { hostPort } from '../../../src/shared/base/ip.ts';
import { AdminClient, RequestFailed } from './admin-client.ts';
import {
  AUDIT_DEVICE,
  AUDIT_FILE,
  auditDevice,
  type OpenBaoSetup,
  openBaoConfig,
} from './openbao-config.ts';
import { freePort, requireFree } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';
import { createTestCa, type TestCa } from './test-ca.ts';

/** The settings of an OpenBao. */
export interface OpenBaoOptions {
  /** The IP address that it listens on. 127.0.0.1 by default. */
  readonly address?: string;
  /** Use https, with a certificate of a new CA. */
  readonly tls?: boolean;
  /** Record each request with its author: see `auditFile`. */
  readonly audit?: boolean;
  /** Keep the active node through a pause of a few seconds, which a busy machine can cause. Elections take longer. */
  readonly isPatient?: boolean;
  /** Accept requests and storage entries of at least twice the default size. */
  readonly hasRaisedLimits?: boolean;
  /** Starts a proxy for the cluster port, and returns the port that the other nodes connect to instead. */
  readonly clusterProxy?: ((clusterPort: number) => Promise<number>) | undefined;
}

type Headers = Readonly<Record<string, string>>;

/** Starts an OpenBao that keeps its state in memory. After `restart` it is empty. */
export function startOpenBao(options: OpenBaoOptions = {}): Promise<OpenBao> {
  return OpenBao.create(options, 'inmem');
}

/** Starts an OpenBao on raft storage, whose state survives `stop`, `kill` and `restart`. */
export function startOpenBaoPersistent(options: OpenBaoOptions = {}): Promise<OpenBao> {
  return OpenBao.create(options, 'raft');
}

/**
 * A real OpenBao, initialized and unsealed. Disposing ends it and removes its files. `BAO` can name
 * HashiCorp's Vault instead. Where the two differ, the server is asked for its features.
 */
export class OpenBao implements AsyncDisposable {
  readonly addr: string;
  /** Random, and the same after a restart. */
  readonly rootToken: string;
  /** The CA of `tls`, and a file with it. */
  readonly caPem: string | undefined;
  readonly caFile: string;
  /** With `tls`: another address, which requires a client certificate, and the files of one. */
  readonly strict: {
    readonly addr: string;
    readonly clientCert: string;
    readonly clientKey: string;
  };
  readonly #setup: OpenBaoSetup;
  readonly #folder: ScratchFolder;
  readonly #client: AdminClient;
  #process: ServerProcess | undefined;
  /** The node whose cluster this one joins. */
  readonly #first: OpenBao | undefined;
  readonly #ca: TestCa | undefined;
  #unsealKey = '';

  private constructor(
    setup: OpenBaoSetup,
    folder: ScratchFolder,
    ca: TestCa | undefined,
    first?: OpenBao,
  ) {
    const caPem = ca && `${ca.caPem}\n`;
    this.addr = setup.addr;
    this.rootToken = first?.rootToken ?? `root-${randomBytes(16).toString('hex')}`;
    this.caPem = caPem;
    this.caFile = folder.file('ca.crt');
    this.strict = {
      addr: `https://${hostPort(setup.address, setup.strictPort)}`,
      clientCert: folder.file('client.crt'),
      clientKey: folder.file('client.key'),
    };
    this.#setup = setup;
    this.#folder = folder;
    this.#ca = ca;
    this.#first = first;
    this.#client = new AdminClient(`${setup.addr}/v1/`, {}, caPem);
  }

  /** Use `startOpenBao` or `startOpenBaoPersistent`. */
  static async create(
    options: OpenBaoOptions,
    storage: 'inmem' | 'raft',
    first?: OpenBao,
  ): Promise<OpenBao> {
    const { address = '127.0.0.1', tls = false, audit = false, isPatient = false } = options;
    const port = await freePort(address);
    const folder = new ScratchFolder('openbao');
    const addr = `${tls ? 'https' : 'http'}://${hostPort(address, port)}`;
    const clusterPort = await freePort(address);
    const strictPort = await freePort(address);
    const strictClusterPort = await freePort(address);
    const clusterProxyPort = await options.clusterProxy?.(clusterPort);
    const ports = { port, clusterPort, clusterProxyPort, strictPort, strictClusterPort };
    const { hasRaisedLimits = false } = options;
    const setup = { address, ...ports, addr, storage, tls, audit, isPatient, hasRaisedLimits };
    mkdirSync(folder.file('data'));
    folder.write('config.json', openBaoConfig(setup, folder));
    const inherited = first === undefined ? undefined : first.#ca;
    const ca = tls ? (inherited ?? (await createTestCa('OpenBao test CA'))) : undefined;
    if (ca !== undefined) await writeTls(folder, address, ca);
    const bao = new OpenBao(setup, folder, ca, first);
    await bao.start();
    return bao;
  }

  /** Starts a standby in the cluster of this node, which has raft storage. Dispose of it too. */
  addNode(clusterProxy?: OpenBaoOptions['clusterProxy']): Promise<OpenBao> {
    return OpenBao.create({ ...this.#setup, clusterProxy }, 'raft', this);
  }

  /** The process id; 0 while it is stopped. */
  get pid(): number {
    return this.#process?.pid ?? 0;
  }

  /** The only key share, for tests that unseal it as a person does. */
  get unsealKey(): string {
    return this.#unsealKey;
  }

  /** The file of the audit device, if there is one: a line of JSON for each request and each answer. */
  get auditFile(): string {
    return this.#folder.file(AUDIT_FILE);
  }

  /** The errors that it has logged, such as why it couldn't revoke a lease. */
  get errors(): string[] {
    return readFileSync(this.#folder.file('openbao.log'), 'utf8').match(/^.*\[ERROR\].*$/gm) ?? [];
  }

  /** Starts it again after `stop` or `kill`, on the same port, and unseals it unless it should stay `sealed`. */
  async start({ sealed = false } = {}): Promise<void> {
    await requireFree(this.#setup.port, this.#setup.address);
    const args = ['server', `-config=${this.#folder.file('config.json')}`];
    const status = () => this.#client.request<{ initialized: boolean }>('GET', 'sys/init');
    this.#process = await ServerProcess.start('openbao', args, this.#folder, status);
    if (sealed) return;
    await ((await status()).initialized ? this.unseal() : this.#initialize());
    if (this.#setup.audit) await this.#requireAudit();
  }

  /** Ends it normally. Its port, and with raft storage its state, are kept for `start`. */
  async stop(): Promise<void> {
    await this.#process?.stop();
    this.#process = undefined;
  }

  /** Kills it, like a crash. */
  async kill(): Promise<void> {
    await this.#process?.kill();
    this.#process = undefined;
  }

  /** `stop` and `start`. */
  async restart(): Promise<void> {
    await this.stop();
    await this.start();
  }

  /** Pauses it (connections stay open, and there are no answers) until `resume`. */
  pause(): void {
    this.#process?.pause();
  }

  resume(): void {
    this.#process?.resume();
  }

  /** Takes a certificate of another CA, without a restart. After that, `request` no longer trusts it. */
  async takeCertificateOf(ca: TestCa, names = [this.#setup.address]): Promise<void> {
    const { certPem, keyPem } = await ca.issue('tls', names);
    this.#folder.write('tls.crt', certPem);
    this.#folder.write('tls.key', keyPem);
    if (this.#process?.pid) process.kill(this.#process.pid, 'SIGHUP');
  }

  /** Seals it: every request is answered with 503 until `unseal`. */
  async seal(): Promise<void> {
    await this.request('PUT', 'sys/seal');
  }

  /** Unseals it and waits until it is active, or a standby if it has joined another node. */
  async unseal(): Promise<void> {
    await this.#client.request('PUT', 'sys/unseal', { key: this.#unsealKey });
    const health = this.#first ? 'sys/health?standbyok=true' : 'sys/health';
    await this.#process?.ready(() => this.#client.request('GET', health));
  }

  /**
   * A request with the root token; `path` is what follows `/v1/`.
   * @throws RequestFailed if the answer is not 2xx.
   */
  request<T = unknown>(
    method: string,
    path: string,
    body?: unknown,
    headers?: Headers,
  ): Promise<T> {
    return this.#client.request(method, path, body, {
      'x-vault-token': this.rootToken,
      ...headers,
    });
  }

  /** A request without a body, with another token. */
  requestAs<T = unknown>(token: string, method: string, path: string): Promise<T> {
    return this.#client.request(method, path, undefined, { 'x-vault-token': token });
  }

  /** Whether it has namespaces: the community edition of HashiCorp's Vault has none. */
  async hasNamespaces(): Promise<boolean> {
    try {
      await this.request('LIST', 'sys/namespaces');
      return true;
    } catch (error) {
      if (!(error instanceof RequestFailed) || error.status !== 404) throw error;
      // An empty list is answered with 404 as well, but without an error.
      const { errors }: { errors: string[] } = JSON.parse(error.answer);
      return errors.length === 0;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    this.#folder.remove();
  }

  async #join(first: OpenBao): Promise<void> {
    const leader = { leader_api_addr: first.addr, leader_ca_cert: first.caPem };
    await this.#client.request('POST', 'sys/storage/raft/join', leader);
    this.#unsealKey = first.#unsealKey;
    await this.unseal();
  }

  async #initialize(): Promise<void> {
    if (this.#first !== undefined) return await this.#join(this.#first);
    const shares = { secret_shares: 1, secret_threshold: 1 };
    type Initialized = { keys_base64: [string]; root_token: string };
    const first = await this.#client.request<Initialized>('PUT', 'sys/init', shares);
    this.#unsealKey = first.keys_base64[0];
    await this.unseal();
    const token = { id: this.rootToken, policies: ['root'], no_parent: true };
    await this.#client.request('POST', 'auth/token/create', token, {
      'x-vault-token': first.root_token,
    });
  }

  /** OpenBao's configuration has the audit device. HashiCorp's Vault gets one through its API. */
  async #requireAudit(): Promise<void> {
    const { data } = await this.request<{ data: object }>('GET', 'sys/audit');
    if (Object.keys(data).length > 0) return;
    const device = { type: 'file', ...auditDevice(this.#folder) };
    await this.request('POST', `sys/audit/${AUDIT_DEVICE}`, device);
  }
}

async function writeTls(folder: ScratchFolder, address: string, ca: TestCa): Promise<void> {
  folder.write('ca.crt', `${ca.caPem}\n`);
  for (const [file, names] of [
    ['tls', [address, 'localhost', '*.vault']],
    ['client', ['client']],
  ] as const) {
    const { certPem, keyPem } = await ca.issue(file, names);
    folder.write(`${file}.crt`, certPem);
    folder.write(`${file}.key`, keyPem);
  }
}

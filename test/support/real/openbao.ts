import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { hostPort } from '../../../src/base/ip.ts';
import { AdminClient, RequestFailed } from './admin-client.ts';
import {
  AUDIT_DEVICE,
  AUDIT_FILE,
  auditDevice,
  type OpenBaoSetup,
  openBaoConfig,
} from './openbao-config.ts';
import { findBinary } from './process/binaries.ts';
import { freePort, requireFree } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';
import { createTestCa } from './test-ca.ts';

/** The settings of an OpenBao. */
export interface OpenBaoOptions {
  /** The IP address that it listens on. 127.0.0.1 by default. */
  readonly address?: string;
  /** A fixed port instead of a free one. */
  readonly port?: number;
  /** Use https, with a certificate of a new CA. */
  readonly tls?: boolean;
  /** Record each request with its author: see `auditFile`. */
  readonly audit?: boolean;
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
  #unsealKey = '';

  private constructor(setup: OpenBaoSetup, folder: ScratchFolder, caPem: string | undefined) {
    this.addr = setup.addr;
    this.rootToken = `root-${randomBytes(16).toString('hex')}`;
    this.caPem = caPem;
    this.caFile = folder.file('ca.crt');
    this.strict = {
      addr: `https://${hostPort(setup.address, setup.strictPort)}`,
      clientCert: folder.file('client.crt'),
      clientKey: folder.file('client.key'),
    };
    this.#setup = setup;
    this.#folder = folder;
    this.#client = new AdminClient(`${setup.addr}/v1/`, {}, caPem);
  }

  /** Use `startOpenBao` or `startOpenBaoPersistent`. */
  static async create(options: OpenBaoOptions, storage: 'inmem' | 'raft'): Promise<OpenBao> {
    findBinary('openbao');
    const { address = '127.0.0.1', tls = false, audit = false } = options;
    const port = options.port ?? (await freePort(address));
    const folder = new ScratchFolder('openbao');
    const addr = `${tls ? 'https' : 'http'}://${hostPort(address, port)}`;
    const clusterPort = await freePort(address);
    const strictPort = await freePort(address);
    const setup = { address, port, clusterPort, strictPort, addr, storage, tls, audit };
    mkdirSync(folder.file('data'));
    writeFileSync(folder.file('config.json'), openBaoConfig(setup, folder));
    const bao = new OpenBao(setup, folder, tls ? await writeTls(folder, address) : undefined);
    await bao.start();
    return bao;
  }

  /** The process id; 0 while it is stopped. */
  get pid(): number {
    return this.#process?.pid ?? 0;
  }

  /** The file with all its output so far. */
  get logFile(): string {
    return this.#folder.file('log');
  }

  /** The file of the audit device, if there is one: a line of JSON for each request and each answer. */
  get auditFile(): string {
    return this.#folder.file(AUDIT_FILE);
  }

  /** Starts it again after `stop` or `kill`, on the same port, and unseals it. */
  async start(): Promise<void> {
    await requireFree(this.#setup.port, this.#setup.address);
    const args = ['server', `-config=${this.#folder.file('config.json')}`];
    const path = findBinary('openbao');
    const cwd = this.#folder.path;
    const started = new ServerProcess({ name: 'openbao', path, args, cwd, log: this.logFile });
    this.#process = started;
    try {
      let initialized = false;
      await started.ready(async () => {
        ({ initialized } = await this.#call<{ initialized: boolean }>('GET', 'sys/init'));
      });
      if (!initialized) this.#unsealKey = await this.#initialize();
      else await this.unseal();
      if (this.#setup.audit) await this.#requireAudit();
    } catch (error) {
      this.#folder.keep();
      await this.stop();
      throw error;
    }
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

  /** Seals it: every request is answered with 503 until `unseal`. */
  async seal(): Promise<void> {
    await this.request('PUT', 'sys/seal');
  }

  /** Unseals it and waits until it is active. */
  async unseal(): Promise<void> {
    await this.#unsealWith(this.#unsealKey);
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
    return this.#call(method, path, body, { 'x-vault-token': this.rootToken, ...headers });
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

  #call<T>(method: string, path: string, body?: unknown, headers?: Headers): Promise<T> {
    return this.#client.request<T>(method, path, body, headers);
  }

  async #initialize(): Promise<string> {
    const shares = { secret_shares: 1, secret_threshold: 1 };
    type Initialized = { keys_base64: [string]; root_token: string };
    const { keys_base64: keys, root_token: first } = await this.#call<Initialized>(
      'PUT',
      'sys/init',
      shares,
    );
    await this.#unsealWith(keys[0]);
    const token = { id: this.rootToken, policies: ['root'], no_parent: true };
    await this.#call('POST', 'auth/token/create', token, { 'x-vault-token': first });
    return keys[0];
  }

  /** OpenBao's configuration has the audit device. HashiCorp's Vault gets one through its API. */
  async #requireAudit(): Promise<void> {
    const { data } = await this.request<{ data: object }>('GET', 'sys/audit');
    if (Object.keys(data).length > 0) return;
    const device = { type: 'file', ...auditDevice(this.#folder) };
    await this.request('POST', `sys/audit/${AUDIT_DEVICE}`, device);
  }

  async #unsealWith(key: string): Promise<void> {
    await this.#call('PUT', 'sys/unseal', { key });
    await this.#process?.ready(() => this.#call('GET', 'sys/health'));
  }
}

async function writeTls(folder: ScratchFolder, address: string): Promise<string> {
  const ca = await createTestCa('OpenBao test CA');
  const caPem = `${ca.caPem}\n`;
  writeFileSync(folder.file('ca.crt'), caPem);
  for (const [file, names] of [
    ['tls', [address, 'localhost', '*.vault']],
    ['client', ['client']],
  ] as const) {
    const { certPem, keyPem } = await ca.issue(file, names);
    writeFileSync(folder.file(`${file}.crt`), certPem);
    writeFileSync(folder.file(`${file}.key`), keyPem, { mode: 0o600 });
  }
  return caPem;
}

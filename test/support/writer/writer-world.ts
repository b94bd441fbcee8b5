import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stoppable } from '../../../src/shared/base/clock.ts';
import type { VaultClient, VaultRequest } from '../../../src/shared/vault/client/vault-client.ts';
import { parseExpiry } from '../../../src/shared/wire/expiry.ts';
import { LIST_SECRETS_HEADER } from '../../../src/shared/wire/secret-changes.ts';
import type { Api } from '../../../src/writer/api.ts';
import type { Entry } from '../../../src/writer/list.ts';
import { Writer } from '../../../src/writer/writer.ts';
import { virtualPod } from '../init/virtual-pod.ts';
import { ScratchFolder } from '../real/scratch-folder.ts';
import { createTestCa } from '../real/test-ca.ts';
import { ModelVault } from '../secrets/model-vault.ts';
import { virtualClock } from '../virtual-clock.ts';
import { ModelApi } from './model-api.ts';

const ca = await createTestCa();
/** Vault issues these in turn. */
export const PAIRS = await Promise.all(Array.from({ length: 40 }, () => ca.issue('a.test', [])));
export const CERTIFICATE_SECONDS = 3_600;
export const ROTATION_SECONDS = 600;

export type Entries = Readonly<Record<string, Partial<Entry>>>;

/** The list as the chart renders it. */
export function listOf(release: string, entries: Entries): string {
  const list = Object.entries(entries).map(
    ([name, entry]): Entry => ({
      name,
      namespaces: ['shop'],
      type: 'Opaque',
      labels: {},
      annotations: { 'secret.boostport.com/written-by': `shop/${release}` },
      from: [],
      keys: {},
      binaryKeys: {},
      constants: {},
      takeOver: false,
      list: `shop/${release}-writer`,
      ...entry,
    }),
  );
  return JSON.stringify(list);
}

/** Passes a request on, and can delay it, delay its answer, or fail. */
export type Link = <Answer>(to: 'vault' | 'api', send: () => Promise<Answer>) => Promise<Answer>;

/**
 * Writers on virtual time, with a refresh of a minute. Their Vault has KV at `secret/` and `old/`, a CA at `pki/`, and
 * a static role.
 */
export class WriterWorld implements Disposable {
  readonly clock = virtualClock();
  readonly vault = new ModelVault(this.clock, { token: 10 * 86_400 });
  readonly api = new ModelApi();
  kvFolder = 'secret/apps';
  /** The version of the KV engine at `old/`, which has one secret. */
  oldKvVersion = 1;
  certificatesIssued = 0;
  /** Replaces fields in the answers of `pki/`. */
  issuedFields: object = {};
  readonly #folder = new ScratchFolder('writers');
  #pods = 0;

  advanceSeconds(seconds: number): Promise<void> {
    return this.clock.advanceAsync(seconds * 1_000);
  }

  valuesOf(name: string, namespace = 'shop'): Record<string, string> | undefined {
    return this.api.secrets.get(`${namespace}/${name}`)?.values;
  }

  /** Changes a release's ConfigMap, as `helm upgrade` does. */
  upgrade(entries: Entries, release = 'secrets'): void {
    this.api.lists.set(`shop/${release}-writer`, listOf(release, entries));
  }

  /** Upgrades a release, and gives a new pod a moment to do its first refresh. */
  async start(entries: Entries, release = 'secrets'): Promise<WriterPod> {
    this.upgrade(entries, release);
    const pod = this.newPod(release);
    await this.advanceSeconds(0);
    return pod;
  }

  newPod(release = 'secrets'): WriterPod {
    const name = `pod-${++this.#pods}/.kubernetes-secrets.json`;
    const syncVolume = () =>
      this.#folder.write(name, this.api.lists.get(`shop/${release}-writer`) ?? '');
    return new WriterPod(this, syncVolume);
  }

  readonly askVault = async (request: VaultRequest): Promise<string> => {
    const answer = this.vault.isAway ? undefined : this.#answer(request.path);
    return answer ? JSON.stringify(answer) : await this.vault.client.send(request);
  };

  #answer(path: string): object | undefined {
    const now = Math.floor(this.clock.wallClock() / 1_000);
    const version = String(this.oldKvVersion);
    if (path.startsWith('sys/internal/ui/mounts/old/'))
      return { data: { type: 'kv', path: 'old/', options: { version } } };
    if (path.startsWith('old/'))
      return { data: version === '1' ? { a: '1' } : { data: { a: '1' }, metadata: { version } } };
    if (path.startsWith('sys/internal/ui/mounts/pki/'))
      return { data: { type: 'pki', path: 'pki/' } };
    if (path.startsWith('pki/issue/')) {
      const serial_number = ++this.certificatesIssued;
      const { certPem: certificate, keyPem: private_key } =
        PAIRS[serial_number % PAIRS.length] ?? {};
      const expiration = now + CERTIFICATE_SECONDS;
      return {
        data: { certificate, private_key, serial_number, expiration, ...this.issuedFields },
      };
    }
    if (!path.startsWith('database/static-creds/')) return undefined;
    const password = `password-${Math.floor(now / ROTATION_SECONDS)}`;
    return { data: { password, ttl: ROTATION_SECONDS - (now % ROTATION_SECONDS) } };
  }

  [Symbol.dispose](): void {
    this.#folder.remove();
  }
}

/** A pod whose sidecar is the real writer. */
export class WriterPod {
  link: Link = (_to, send) => send();
  /** Puts the release's current list into the pod's volume, as the kubelet does. Returns the file's path. */
  readonly syncVolume: () => string;
  readonly #world: WriterWorld;
  readonly #listFile: string;
  #run: ReturnType<typeof virtualPod> & { kill(): void };

  constructor(world: WriterWorld, syncVolume: () => string) {
    [this.#world, this.syncVolume, this.#listFile] = [world, syncVolume, syncVolume()];
    this.setRefreshAt('');
    this.#run = this.#start();
  }

  get log(): string {
    return JSON.stringify(this.#run.lines);
  }

  setRefreshAt(value: string): void {
    const folder = join(dirname(this.#listFile), 'pod.boostport.com');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, 'vault-refresh-at'), value);
  }

  /** Requests that are on their way still arrive. */
  kill(): void {
    this.#run.kill();
  }

  restart(): void {
    this.kill();
    this.#run = this.#start();
  }

  async answerTo(path: string): Promise<string> {
    return (await this.#run.get(path)).body;
  }

  async isReady(): Promise<boolean> {
    return (await this.#run.get('/livez/secrets')).status === 200;
  }

  /** The text that the readiness probe gets, without and with `shared: true`. */
  async probe(name: 'secrets' | 'shared'): Promise<string> {
    return (await this.#run.get(`/livez/${name}`)).body.trim();
  }

  /** What the leader hears about the Secrets' changes. */
  async changes(headers: object = { [LIST_SECRETS_HEADER]: 'true' }) {
    const { secrets } = parseExpiry((await this.#run.get('/expiry', headers)).body);
    return secrets && Object.fromEntries(secrets);
  }

  async expiryBody(headers: object): Promise<string> {
    return (await this.#run.get('/expiry', headers)).body;
  }

  /** Each as its reason, followed by its names, keys and editors. */
  async problems(): Promise<string[]> {
    const { problems = [] } = parseExpiry((await this.#run.get('/expiry')).body);
    return problems.map(({ reason, names, keys = [], editors = [] }) =>
      [reason, ...names, ...keys, ...editors].join(' ').replaceAll('Secret ', ''),
    );
  }

  #start() {
    const world = this.#world;
    const clock = stoppable(world.clock);
    let isAlive = true;
    const over: Link = (to, send) => (isAlive ? this.link(to, send) : new Promise(() => {}));
    const vault: VaultClient = {
      send: (request) => over('vault', () => world.askVault(request)),
      close() {},
    };
    const api: Api = (...request) => over('api', () => world.api.send(...request));
    const volume = this.#listFile.replace(/\/[^/]+$/, '');
    const run = virtualPod({
      clock,
      vault,
      environment: {
        KEEP_RENEWING: 'true',
        SECRETS_REFRESH: '1m',
        VAULT_KV_FOLDER: world.kvFolder,
        POD_NAMESPACE: 'shop',
        ANNOTATIONS_PATH: volume,
        TEMPLATES_PATH: volume,
        CREDENTIALS_PATH: volume,
      },
      newToken: async () => world.vault.logIn(),
      planPodSecrets: (deps) => new Writer(deps, this.#listFile, api),
    });
    const kill = () => {
      isAlive = false;
      clock.stop();
    };
    return { ...run, kill };
  }
}

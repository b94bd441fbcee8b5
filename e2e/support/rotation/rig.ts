/** Slow apps whose database logins change under load, for the tests and the benchmark's scenario `rotation`. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandsIn } from '../../../test/support/docs/markdown.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CREATE_SHOP, type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { eventually } from '../eventually.ts';
import { imageOf } from '../images.ts';
import { applyObjects, kubectl } from '../kubectl.ts';
import { readyPods } from '../pods.ts';
import { passage, type Reader } from '../reader.ts';
import { guide, installBySetup, SHOP, UPGRADE } from '../shop.ts';
import { Load } from './load.ts';
import { queryOnce } from './query.ts';
import { LEASE_SECONDS, REFRESH_SECONDS, REPLICAS, START_SECONDS } from './settings.ts';

/** An app, and how it gets its login. Its name is also that of its database role, or of its KV secret. */
export interface App {
  readonly name: string;
  readonly annotations: Readonly<Record<string, string>>;
  readonly labels?: object;
  readonly env?: readonly object[];
  readonly envFrom?: readonly object[];
  /** A Deployment by default. */
  readonly kind?: 'StatefulSet' | 'DaemonSet';
  /** `REPLICAS` by default. For a DaemonSet, the number of nodes. */
  readonly replicas?: number;
  /** The `minAvailable` of its PodDisruptionBudget, if it has one. */
  readonly minAvailable?: number;
  /** How long a pod keeps running after its deletion. */
  readonly stopSeconds?: number;
  /** More of the workload's `spec`. */
  readonly spec?: object;
  /** With `/`, it is ready only while it can log in. */
  readonly readinessPath?: string;
}

export const replicasOf = ({ replicas = REPLICAS }: App) => replicas;
/** The app's workload as kubectl and the metrics name it, such as `deployment/web`. */
export const workloadOf = ({ kind, name }: App) => `${kind?.toLowerCase() ?? 'deployment'}/${name}`;
export const leasePath = (name: string) => `database/creds/shop.${name}`;
export const kvPath = (name: string) => `secret/data/apps/shop/${name}`;

/** An app with variables from this path of Vault. */
export function appWithVariables(name: string, path: string, onChange: string): App {
  const from = path.replace('/data/', '/');
  const annotations = {
    'pod.boostport.com/vault-env': `username = ${from}#username\npassword = ${from}#password`,
    'pod.boostport.com/vault-on-change': onChange,
  };
  return { name, annotations };
}

/** An app with rollouts, and a database user for each pod. */
export function appWithLease(name: string): App {
  return appWithVariables(name, leasePath(name), 'rollout');
}

/** An app with rollouts that uses the real Secret of its name. */
export function appWithRealSecret(name: string): App {
  const annotations = { 'pod.boostport.com/vault-on-change': 'rollout' };
  return { name, annotations, envFrom: [{ secretRef: { name } }] };
}

/** Helm's arguments for a writer that keeps the app's KV secret in a real Secret. */
export function writerValues(name: string): string {
  const values = `refresh=${REFRESH_SECONDS}s,secrets.${name}.from=secret/apps/shop/${name}`;
  return `deploy/helm/vault-secrets ${SHOP} --set global.imageRegistry=$REGISTRY,${values}`;
}

interface Pace {
  /** The max TTL of a database user. */
  readonly leaseSeconds: number;
  /** How long an app takes to start. */
  readonly startSeconds: number;
}

const SLOW: Pace = { leaseSeconds: LEASE_SECONDS, startSeconds: START_SECONDS };
export const BRISK: Pace = { leaseSeconds: 180, startSeconds: 2 };

export class RotationRig implements AsyncDisposable {
  readonly pace: Pace;
  readonly #reader: Reader;
  readonly #vault: OpenBao;
  readonly #postgres: Postgres;

  private constructor(reader: Reader, vault: OpenBao, postgres: Postgres, pace: Pace) {
    this.pace = pace;
    this.#reader = reader;
    this.#vault = vault;
    this.#postgres = postgres;
  }

  /**
   * Starts PostgreSQL, and installs kubernetes-vault by `apply`.
   * @param reader the administrator of this Vault
   * @param leased the names of the apps that get a database role
   */
  static async start(reader: Reader, vault: OpenBao, leased: readonly string[], pace = SLOW) {
    await vault.request('POST', 'sys/mounts/database', { type: 'database' });
    const grants = [{ namespaces: ['shop'], read: leased.map(leasePath) }];
    reader.writes('access.yaml', JSON.stringify({ grants }));
    await kubectl('create', 'namespace', 'shop');
    await installBySetup(reader, '-f access.yaml');
    await reader.typed(`${UPGRADE} --set rollouts.minLifetime=1m`);
    return await RotationRig.attach(reader, vault, leased, pace);
  }

  /**
   * Like `start`, for an installation that has the namespace `shop`, the database engine and the grants.
   * @param connection Vault's name for this rig's PostgreSQL. Rigs that share a Vault need different names.
   */
  static async attach(
    reader: Reader,
    vault: OpenBao,
    leased: readonly string[],
    pace: Pace,
    connection = 'shop',
  ) {
    await using undo = new AsyncDisposableStack();
    const rig = undo.use(new RotationRig(reader, vault, await startPostgres(ADDRESSES.node), pace));
    await rig.#connectVault(leased, connection);
    const data = Object.fromEntries(
      ['app.ts', 'query.ts'].map((file) => [
        file,
        readFileSync(join(import.meta.dirname, file), 'utf8'),
      ]),
    );
    const metadata = { name: 'app', namespace: 'shop' };
    await applyObjects({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
    undo.move();
    return rig;
  }

  /** Creates a user, writes it to the app's KV secret, and returns its name. The former user stays valid. */
  async changeLogin(name: string): Promise<string> {
    const [username, password] = [`${name}-${Date.now()}`, randomBytes(16).toString('hex')];
    await this.#postgres.run(`CREATE USER "${username}" PASSWORD '${password}' IN ROLE shop;`);
    await this.#vault.request('POST', kvPath(name), { data: { username, password } });
    return username;
  }

  /** Gives the app's future users another max TTL than that of the pace. */
  async setLifetime({ name }: App, seconds: number): Promise<void> {
    await this.#vault.request('POST', `database/roles/shop.${name}`, { max_ttl: seconds });
  }

  async revokeOneLease({ name }: App): Promise<void> {
    const path = leasePath(name);
    const { data } = await this.#vault.request<{ data: { keys: string[] } }>(
      'LIST',
      `sys/leases/lookup/${path}`,
    );
    await this.#reader.typed(`vault lease revoke -sync ${path}/${data.keys[0]}`);
  }

  /**
   * Changes the password of Vault's administrator in PostgreSQL alone, and ends its sessions, which Vault would keep using.
   * By default, the administrator gets its first password back.
   */
  setAdminPassword(password = this.#postgres.admin.password): Promise<void> {
    return this.#postgres.run(`ALTER USER admin PASSWORD '${password}';
      SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'admin';`);
  }

  dropUser(username: string): Promise<void> {
    return this.#postgres.run(`DROP USER "${username}";`);
  }

  /** The users that Vault has created for the app and not yet dropped, sorted. */
  async usersOf({ name }: App): Promise<string[]> {
    const { port, admin } = this.#postgres;
    // A user's name has the first eight characters of its role's.
    const pattern = `v-%-shop.${name.slice(0, 3)}-%`;
    const sql = `SELECT coalesce(json_agg(usename), '[]') FROM pg_user WHERE usename LIKE '${pattern}'`;
    return JSON.parse(await queryOnce({ host: ADDRESSES.node, port, ...admin }, sql)).toSorted();
  }

  async installWriter(name: string): Promise<void> {
    await this.#reader.typed(`helm install secrets ${writerValues(name)} --wait`);
  }

  async deploy(app: App): Promise<void> {
    await applyObjects(...objectsOf(app, this.#postgres.port, this.pace));
    await readyPods('shop', `app=${app.name}`, replicasOf(app));
  }

  /** Deploys the app, and returns a load that all of its replicas have answered. */
  async serve(app: App): Promise<Load> {
    await this.deploy(app);
    const address = await kubectl('get', SHOP, `svc/${app.name}`, '-o=jsonpath={.spec.clusterIP}');
    // kube-proxy learns of ready pods a little later, and the requests until then must not count.
    await using trial = new Load(address);
    await allAnswer(app, trial);
    const load = new Load(address);
    await allAnswer(app, load);
    return load;
  }

  /** Waits until the app's pods are gone. */
  async remove(app: App): Promise<void> {
    await kubectl('delete', SHOP, workloadOf(app), `service/${app.name}`, '--cascade=foreground');
  }

  [Symbol.asyncDispose]() {
    return this.#postgres[Symbol.asyncDispose]();
  }

  async #connectVault(leased: readonly string[], connection: string): Promise<void> {
    const { port, admin } = this.#postgres;
    const { leaseSeconds } = this.pace;
    await this.#postgres.run(CREATE_SHOP);
    const commands = commandsIn(passage(guide('how-to/database', 'Connect Vault to the database')))
      .replace('vault secrets enable database', '')
      .replace(/(config\/|db_name=)shop/g, `$1${connection}`)
      // A lease that is not extended ends before its rollout is due.
      .replace('=1h max_ttl=24h', `=${leaseSeconds / 2} max_ttl=${leaseSeconds}`)
      .replace(/^vault write database\/roles.*/ms, (role) =>
        leased.map((name) => role.replaceAll('shop.web', `shop.${name}`)).join(''),
      );
    await this.#reader.typed(`PGHOST=${ADDRESSES.node} PGPORT=${port} PGDATABASE=postgres
      PGUSER=${admin.username} PGPASSWORD=${admin.password}\n${commands}`);
  }
}

function allAnswer(app: App, { answers }: Load) {
  return eventually(
    'all replicas have answered',
    async () => new Set(answers.map(({ pod }) => pod)).size === replicasOf(app),
  );
}

function objectsOf(app: App, port: number, pace: Pace): object[] {
  const { name, annotations, labels, env = [], envFrom, kind, spec } = app;
  const { minAvailable, readinessPath = '/ready', stopSeconds = 5 } = app;
  const variables = { PGHOST: ADDRESSES.node, PGPORT: port, START_SECONDS: pace.startSeconds };
  const probe = { httpGet: { path: '/ready', port: 8080 }, periodSeconds: 2, timeoutSeconds: 5 };
  const container = {
    name: 'web',
    image: imageOf('kubernetes-vault-sample-app'),
    command: ['/usr/bin/node', '/code/app.ts'],
    env: [
      ...Object.entries(variables).map(([key, value]) => ({ name: key, value: String(value) })),
      ...env,
    ],
    envFrom,
    volumeMounts: [{ name: 'code', mountPath: '/code' }],
    // `restart` spreads its restarts over ten times the 30 s that this probe allows.
    startupProbe: { ...probe, failureThreshold: 15 },
    readinessProbe: { ...probe, httpGet: { ...probe.httpGet, path: readinessPath } },
    // A pod that is being deleted gets requests until kube-proxy has heard of it.
    lifecycle: { preStop: { sleep: { seconds: stopSeconds } } },
  };
  const [metadata, selector] = [{ name, namespace: 'shop' }, { app: name }];
  const template = {
    metadata: { labels: { ...selector, ...labels }, annotations },
    spec: { containers: [container], volumes: [{ name: 'code', configMap: { name: 'app' } }] },
  };
  const replicas = kind === 'DaemonSet' ? undefined : replicasOf(app);
  const workload = { replicas, selector: { matchLabels: selector }, template, ...spec };
  const service = { selector, ports: [{ port: 80, targetPort: 8080 }] };
  const budget = {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata,
    spec: { minAvailable, selector: { matchLabels: selector } },
  };
  return [
    ...(minAvailable ? [budget] : []),
    { apiVersion: 'apps/v1', kind: kind ?? 'Deployment', metadata, spec: workload },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: service },
  ];
}

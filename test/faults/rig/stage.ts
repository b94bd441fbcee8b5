import { randomBytes } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { leaks } from '../../support/installation/secrets.ts';
import { patientApi } from '../../support/kubelet/patient-api.ts';
import { serviceEndpoints } from '../../support/kubelet/service-endpoints.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { until } from '../../support/until.ts';
import { type Cluster, HOME, leaseNamed } from './cluster.ts';
import { Crowd } from './crowd.ts';
import { ENGINE, type Engine } from './election.ts';
import { type Figures, figuresOf } from './figures.ts';
import { Harm } from './harm.ts';
import { judge } from './judge.ts';
import { Node } from './node.ts';
import { machineOf, OPERATOR } from './record.ts';
import { Recorder } from './recorder.ts';

/** The context of a scenario: that of node:test, or something similar. */
export interface Told {
  readonly name: string;
  diagnostic(message: string): void;
}

export interface StageOptions {
  /** The number of controllers that start at the same moment. */
  readonly controllers: number;
  /** Their election. By default that of ELECTION. */
  readonly engine?: Engine;
}

/** After a scenario, everything must work again within this time. */
const HEALS_WITHIN_MS = 45_000;

/**
 * Runs a scenario with running controllers, and checks the record. If it fails, all logs are kept in a folder
 * that the error names.
 */
export async function onStage(
  cluster: Cluster,
  t: Told,
  options: StageOptions,
  scenario: (stage: Stage) => Promise<void>,
): Promise<void> {
  // The Lease of the leader, and the one that names the Raft cluster.
  const leases = [cluster.service, `${cluster.service}-cluster`];
  await Promise.allSettled(leases.map((name) => leaseNamed(cluster, name).delete()));
  await using stage = new Stage(cluster, t);
  try {
    await stage.start(options.controllers, options.engine);
    await scenario(stage);
    await stage.end();
  } catch (cause) {
    throw new Error(`${t.name}: look into ${stage.keepEvidence()}`, { cause });
  }
  if (process.env['FAULT_EVIDENCE']) t.diagnostic(`look into ${stage.keepEvidence()}`);
}

/** Machines with controllers, pods that arrive, and a recorder. Use `onStage`. */
export class Stage implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly nodes: Node[] = [];
  readonly crowd: Crowd;
  readonly recorder: Recorder;
  readonly lease: ReturnType<typeof leaseNamed>;
  readonly harm: Harm;
  readonly #t: Told;
  readonly folder = new ScratchFolder('faults');
  readonly #clusterKey = randomBytes(32).toString('base64');
  readonly #tellService: ReturnType<typeof serviceEndpoints>;
  #isOver = false;
  #figures: Figures | undefined;

  constructor(cluster: Cluster, t: Told) {
    this.cluster = cluster;
    this.#t = t;
    writeFileSync(this.folder.file('cluster.key'), `${this.#clusterKey}\n`, { mode: 0o600 });
    this.recorder = new Recorder(cluster, (address) => this.#nameOf(address));
    this.lease = leaseNamed(cluster, cluster.service);
    this.harm = new Harm(cluster, this.recorder);
    this.crowd = new Crowd(this);
    const api = patientApi(cluster.plane, () => this.#isOver);
    this.#tellService = serviceEndpoints(api, { namespace: HOME, service: cluster.service });
  }

  /** Adds a machine on which no controller runs yet. */
  async addNode(engine = ENGINE): Promise<Node> {
    const node = new Node(this, await this.cluster.network.machine(), engine);
    this.nodes.push(node);
    return node;
  }

  /** Adds machines, starts a controller on each at the same moment, and waits until they can lead. */
  async start(count: number, engine = ENGINE): Promise<void> {
    const added: Node[] = [];
    while (added.length < count) added.push(await this.addNode(engine));
    await Promise.all(added.map((node) => node.start()));
    await Promise.all(added.map((node) => node.ready()));
  }

  /** Waits until a running controller holds the Lease. */
  async leader(): Promise<Node> {
    return await until('a controller that runs holds the Lease', async () => {
      const node = await this.holderNode();
      return node?.isMeantToRun && node;
    });
  }

  /** The machine that the Lease names. */
  async holderNode(): Promise<Node | undefined> {
    const holder = await this.lease.holder();
    return this.nodes.find(({ name }) => holder !== undefined && machineOf(holder) === name);
  }

  /** Waits until another one leads. */
  async leadsAfter(node: Node): Promise<void> {
    await until(`${node.name} has a successor`, async () => (await this.leader()) !== node);
  }

  /** The record so far. */
  figures(): Figures {
    return figuresOf(this.recorder.record());
  }

  /**
   * Waits until everything works after all faults: every pod is served, every running controller is ready,
   * and one of them leads and serves more pods.
   * @throws Error with the violations in the record
   */
  async end(): Promise<Figures> {
    if (this.#figures !== undefined) return this.#figures;
    this.crowd.stopArriving();
    await this.crowd.serves(undefined, HEALS_WITHIN_MS);
    await this.leader();
    for (const _ of [1, 2, 3]) this.crowd.add();
    await this.crowd.serves();
    // Creates a pod now, because the pods' watch reports its recovery only with the first event.
    const running = this.nodes.filter((node) => node.isMeantToRun);
    await Promise.all(running.map((node) => node.ready(HEALS_WITHIN_MS)));
    const record = this.recorder.record();
    const crashes = this.nodes.flatMap(({ crash }) => crash ?? []);
    const wrong = [...judge(record), ...crashes, ...this.#leaks()];
    if (wrong.length > 0) throw new Error(wrong.slice(0, 20).join('\n'));
    this.#figures = figuresOf(record);
    this.#t.diagnostic(inWords(this.#figures));
    return this.#figures;
  }

  /** Writes all logs and the record into a folder, and returns its path. */
  keepEvidence(): string {
    const folder = mkdtempSync(join(tmpdir(), 'kubernetes-vault-evidence-'));
    const lines = this.recorder.record().map((entry) => JSON.stringify(entry));
    writeFileSync(join(folder, 'record.jsonl'), `${lines.join('\n')}\n`);
    for (const { name, printed } of this.nodes) writeFileSync(join(folder, `${name}.log`), printed);
    return folder;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    this.recorder[Symbol.dispose]();
    await Promise.all(this.nodes.map((node) => node.kill()));
    for (const { machine } of this.nodes) await machine.remove();
    await this.crowd.end().catch(() => {});
    this.folder.remove();
  }

  /** Updates the pods of the Service. */
  async publish(): Promise<void> {
    const pods = this.nodes.filter(({ isInService }) => isInService);
    await this.#tellService(pods.map(({ name, machine }) => ({ name, address: machine.address })));
  }

  #nameOf(address: string): string {
    return this.nodes.find(({ machine }) => machine.address === address)?.name ?? OPERATOR;
  }

  #leaks(): string[] {
    const { token, vault, plane } = this.cluster;
    const logs = new Map(this.nodes.map(({ name, printed }) => [name, printed]));
    const secrets = [token, vault.rootToken, plane.adminToken, this.#clusterKey];
    return leaks(secrets, logs);
  }
}

function inWords({ pods, silence, p99Ms, duplicates, takeovers }: Figures): string {
  const leaders = takeovers.map(({ write, how }) => `${write.by} (${how})`);
  const quiet = `longest silence ${Math.round(silence.ms)} ms`;
  const waits = `p99 ${Math.round(p99Ms)} ms`;
  return `${pods} pods, ${waits}, ${quiet}, ${duplicates} duplicates, leaders: ${leaders.join(', ')}`;
}

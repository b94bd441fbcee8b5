import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { configText } from '../../support/installation/config.ts';
import { Controller } from '../../support/installation/controller.ts';
import type { Machine } from '../../support/network/machine.ts';
import { until, within } from '../../support/until.ts';
import { HOME, POD_NAMESPACE, ROLE } from './cluster.ts';
import type { Engine } from './election.ts';
import type { Stage } from './stage.ts';

const PORTS = { metrics: 9_090, health: 8_080, peer: 45_680 } as const;
/** The controllers' ports for each other. */
const PEER_DOORS = [
  { transport: 'tcp', port: PORTS.peer },
  { transport: 'tcp', port: 45_679 },
  { transport: 'tcp', port: 45_678 },
  { transport: 'udp', port: 45_678 },
] as const;
const STOPS_WITHIN_MS = 15_000;

/** A machine on which a controller runs, one process after another. */
export class Node {
  readonly name: string;
  readonly raftDir: string;
  readonly machine: Machine;
  readonly peerPort = PORTS.peer;
  readonly peerDoors = PEER_DOORS;
  /** The election of its next controller. */
  engine: Engine;
  /** Whether it has a pod. That is the case until its controller is stopped normally. */
  isInService = false;
  /** The result of a controller that ended unexpectedly. */
  crash: string | undefined;
  readonly #stage: Stage;
  #controller: Controller | undefined;
  #printed = '';

  constructor(stage: Stage, machine: Machine, engine: Engine) {
    this.#stage = stage;
    this.machine = machine;
    this.name = machine.name;
    this.raftDir = stage.folder.file(`raft/${machine.name}`);
    this.engine = engine;
  }

  /** Whether a controller has been started here, and not stopped. */
  get isMeantToRun(): boolean {
    return this.#controller !== undefined;
  }

  /** The whole output of this machine's controllers. */
  get printed(): string {
    return this.#printed + (this.#controller?.printed ?? '');
  }

  /** Starts a controller, without waiting until it is ready. */
  async start(): Promise<void> {
    const { cluster, folder } = this.#stage;
    const config = folder.file(`${this.name}.yml`);
    writeFileSync(config, this.#config(), { mode: 0o600 });
    const account = folder.file(`${this.name}-account`);
    const { plane } = cluster;
    // Like a kubelet, which keeps it also while the API server is unavailable.
    if (!existsSync(account)) {
      await plane.writeServiceAccountDir(HOME, cluster.serviceAccount, account);
    }
    const environment = {
      KUBERNETES_SERVICE_HOST: plane.address,
      KUBERNETES_SERVICE_PORT: String(plane.port),
      KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: account,
      POD_IP: this.machine.address,
      HOSTNAME: this.name,
    };
    this.isInService = true;
    await this.#stage.publish();
    const controller = new Controller(environment, config, { enter: this.machine.enter });
    this.#controller = controller;
    void controller.ended.then((code) => {
      if (this.#controller === controller) this.crash ??= `${this.name} ended with ${code}`;
    });
  }

  /**
   * Waits until it leads, or could become the leader.
   * @throws Error with its readiness instead
   */
  async ready(withinMs = 20_000): Promise<void> {
    await until(`${this.name} is ready`, () => this.#readyOrThrow(), withinMs);
  }

  isReady(): Promise<boolean> {
    return this.#readyOrThrow().catch(() => false);
  }

  async #readyOrThrow(): Promise<boolean> {
    const health = `http://${this.machine.address}:${PORTS.health}/readyz`;
    const answer = await fetch(health, { signal: AbortSignal.timeout(1_000) });
    if (answer.ok) return true;
    throw new Error(await answer.text());
  }

  /** Sends SIGTERM, and expects exit code 0. */
  async stop(): Promise<void> {
    assert.equal(await this.#end('SIGTERM'), 0, `${this.name} has not exited with 0`);
    this.isInService = false;
    await this.#stage.publish();
  }

  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** One step of a rolling update. `change` runs between the two controllers. */
  async restart(change?: () => void): Promise<void> {
    await this.stop();
    change?.();
    await this.start();
    await this.ready();
  }

  signal(signal: NodeJS.Signals): void {
    this.#stage.harm.note(`${this.name}: ${signal}`);
    this.#controller?.signal(signal);
  }

  /** Replaces its pod by one with empty volumes. No controller can be running. */
  loseDisk(): void {
    rmSync(this.raftDir, { recursive: true, force: true });
  }

  async #end(signal: 'SIGTERM' | 'SIGKILL'): Promise<number> {
    const controller = this.#controller;
    if (controller === undefined) return 0;
    this.signal(signal);
    this.#controller = undefined;
    const code = await within(`${this.name} has ended`, controller.ended, STOPS_WITHIN_MS);
    this.#printed += controller.printed;
    return code;
  }

  #config(): string {
    const { cluster, folder } = this.#stage;
    const input = {
      vaultAddr: cluster.vault.addr,
      vaultCaFile: undefined,
      token: cluster.token,
      home: { namespace: HOME, service: cluster.service },
      podNamespaces: [POD_NAMESPACE],
      roles: [ROLE],
      ports: PORTS,
      raftDir: this.raftDir,
    };
    const ofRaft = { cluster: { keyFile: folder.file('cluster.key') } };
    const election = { election: this.engine, ...(this.engine === 'raft' && ofRaft) };
    return configText(input, { prometheus: { address: '0.0.0.0' }, election });
  }
}

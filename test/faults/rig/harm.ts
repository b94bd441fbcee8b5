import type { Traffic } from '../../support/network/machine.ts';
import { PODS, SERVERS } from '../../support/network/network.ts';
import { until } from '../../support/until.ts';
import { type Cluster, HOME } from './cluster.ts';
import type { Node } from './node.ts';
import { type Act, ALL_MACHINES } from './record.ts';
import type { Recorder } from './recorder.ts';

/** If the API server is unavailable, the rights must be removed within this time. */
const RIGHTS_WITHIN_MS = 45_000;

/** Faults of controllers other than signals. Each is recorded. A server's fault returns the function that ends it. */
export class Harm {
  readonly #cluster: Cluster;
  readonly #recorder: Recorder;
  readonly #delayed = new Map<string, readonly Act[]>();

  constructor(cluster: Cluster, recorder: Recorder) {
    this.#cluster = cluster;
    this.#recorder = recorder;
  }

  /** Adds the fault to the record. */
  note(what: string): void {
    this.#recorder.add({ kind: 'fault', what });
  }

  /** Drops these packets of the machine until `repair`. */
  async cut(node: Node, traffic: Traffic): Promise<void> {
    this.note(`${node.name}: packets get lost: ${JSON.stringify(traffic)}`);
    this.#delays(node.name, actsTo(traffic.peer));
    await node.machine.drop(traffic);
  }

  /** Like `cut`, for all traffic between the controllers. */
  async cutPeers({ name, machine, peerDoors }: Node, way: Traffic['way']): Promise<void> {
    this.note(`${name}: packets of peers get lost: ${way}`);
    for (const { transport, port } of peerDoors) {
      await machine.drop({ way, transport, ownPort: port });
      await machine.drop({ way, transport, peerPort: port });
    }
  }

  /** Cuts the machine off from the network until `repair`. */
  async unplug(node: Node): Promise<void> {
    this.note(`${node.name}: unplugged`);
    this.#delays(node.name, ['mint', 'push']);
    await node.machine.unplug();
  }

  /**
   * Makes it look as if no process listened on that machine's peer port, like an attacker who forges resets:
   * until `repair`, connections break, and new ones are refused.
   */
  async forgeResets(node: Node): Promise<void> {
    this.note(`${node.name}: resets in the name of its peer port`);
    await node.machine.refuse(node.peerPort);
    await node.machine.breakConnections(node.peerPort);
  }

  async repair(node: Node): Promise<void> {
    const start = performance.now();
    await node.machine.heal();
    await node.machine.plugIn();
    this.note(`${node.name}: packets come and go again`);
    this.#arrivesAgain(node.name, start);
  }

  /** Vault accepts connections, and does not answer. */
  pauseVault(): () => void {
    this.note('Vault is paused');
    this.#delays(ALL_MACHINES, ['mint']);
    this.#cluster.vault.pause();
    return () => {
      const start = performance.now();
      this.#cluster.vault.resume();
      this.#arrivesAgain(ALL_MACHINES, start);
    };
  }

  async sealVault(): Promise<() => Promise<void>> {
    this.note('Vault is sealed');
    await this.#cluster.vault.seal();
    return () => this.#cluster.vault.unseal().then(() => this.note('Vault is unsealed'));
  }

  /** Connections to the API server stay open, and there are no answers. */
  pauseApiServer(): () => void {
    this.note('the API server is paused');
    this.#cluster.plane.pauseApiServer();
    return () => {
      this.#cluster.plane.resumeApiServer();
      this.note('the API server continues');
    };
  }

  async killApiServer(): Promise<() => Promise<void>> {
    const { plane } = this.#cluster;
    this.note('the API server is killed');
    await plane.killApiServer();
    return () => plane.startApiServer().then(() => this.note('the API server is back'));
  }

  /** Removes the rights in the controllers' own namespace. */
  async takeRights(): Promise<() => Promise<void>> {
    const { plane, serviceAccount } = this.#cluster;
    const role = `/apis/rbac.authorization.k8s.io/v1/namespaces/${HOME}/roles/${serviceAccount}`;
    const { rules } = await plane.request<{ rules: readonly object[] }>('GET', role);
    const set = (to: readonly object[]) =>
      plane.request('PATCH', role, { rules: to }, 'application/merge-patch+json');
    this.note('no rights');
    await set([]);
    return async () => {
      await until('the rights are as before', () => set(rules), RIGHTS_WITHIN_MS);
      this.note('rights as before');
    };
  }

  #delays(machine: string, acts: readonly Act[]): void {
    for (const of of acts) this.#recorder.add({ kind: 'cut', machine, of });
    this.#delayed.set(machine, acts);
  }

  #arrivesAgain(machine: string, repairStart: number): void {
    for (const of of this.#delayed.get(machine) ?? []) {
      this.#recorder.add({
        kind: 'repaired',
        machine,
        of,
        tookMs: performance.now() - repairStart,
      });
    }
    this.#delayed.delete(machine);
  }
}

/** The kinds of acts of a machine that do not arrive if packets to this address are lost. */
function actsTo(peer: string | undefined): Act[] {
  if (peer === undefined) return ['mint', 'push'];
  if (peer === PODS) return ['push'];
  return peer === SERVERS.vault ? ['mint'] : [];
}

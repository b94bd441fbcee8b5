import { KINDS } from '../../embedded/api-server/kinds.ts';
import { aPod, type PodBuilder } from '../../support/kube/pods.ts';
import type { SimCluster } from './sim-cluster.ts';
import { SimInitContainer } from './sim-init-container.ts';

/** A pod on a node: its init container, and the kubelet that writes its status. */
export class SimPod {
  readonly name: string;
  readonly ip: string;
  /** The present or last start. */
  container: SimInitContainer | undefined;
  /** The number of that start, from 1, and its time. */
  starts = 0;
  startedAt = 0;
  /** When its init container last succeeded. */
  servedAt: number | undefined;
  /** Whether its init container has succeeded and was not restarted since. */
  isServed = false;
  /** The starts that succeeded. */
  readonly goodStarts = new Set<number>();
  isDeleted = false;
  readonly #cluster: SimCluster;
  readonly #role: string;
  #written: PodBuilder;

  constructor(cluster: SimCluster, number: number, namespace: string, role: string) {
    this.#cluster = cluster;
    this.#role = role;
    this.name = `pod-${number}`;
    this.ip = `10.1.${number >> 8}.${number & 255}`;
    this.#written = aPod({ name: this.name, namespace }).annotated(role).pending();
    this.#write(this.#written);
    this.#later(200, () => {
      this.#write(this.#written.withIp(this.ip));
      this.#start((pod) => pod.withInitRunning());
    });
  }

  /** The node reboots: a new sandbox, all containers start again, and the phase stays the same. */
  reboot(): void {
    const { container, isServed } = this;
    if (container === undefined) return;
    container.kill();
    this.#start((pod) => (isServed ? pod.withNewSandbox() : pod.withInitRestarted(137)));
  }

  delete(): void {
    this.isDeleted = true;
    this.container?.kill();
    this.#cluster.podAt.delete(this.ip);
    const { namespace, name } = this.#written.build().metadata;
    this.#cluster.api.delete({ kind: KINDS.pods, namespace, name }, { gracePeriodSeconds: 0 });
  }

  #start(running: (pod: PodBuilder) => PodBuilder): void {
    this.starts += 1;
    this.startedAt = this.#cluster.clock.now();
    this.isServed = false;
    this.container = new SimInitContainer(this.#cluster, this.#role, (exitCode) => {
      if (!this.isDeleted) this.#later(50, () => this.#ended(exitCode));
    });
    // The kubelet reports a start a little later.
    this.#later(30, () => this.#write(running(this.#written)));
  }

  #ended(exitCode: number): void {
    const ended = this.#written.withInitEnded(exitCode);
    if (exitCode === 0) {
      this.isServed = true;
      this.servedAt = this.#cluster.clock.now();
      this.goodStarts.add(this.starts);
      return this.#write(ended.running());
    }
    this.#write(ended);
    this.#later(10_000, () => this.#start((pod) => pod.withInitRestarted(exitCode)));
  }

  #write(pod: PodBuilder): void {
    if (this.isDeleted) return;
    this.#written = pod;
    this.#cluster.api.put(KINDS.pods, { ...pod.build() });
  }

  /** Runs within that time, unless the init container starts again first. */
  #later(mostMs: number, run: () => void): void {
    const { clock, random } = this.#cluster;
    const { starts } = this;
    clock.callAt(clock.now() + 1 + random() * mostMs, () => this.starts === starts && run());
  }
}

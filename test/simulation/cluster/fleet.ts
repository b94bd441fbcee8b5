import assert from 'node:assert/strict';
import { GOOD_WEATHER } from '../raft/network.ts';
import { World } from '../raft/world.ts';
import { FleetJudge } from './fleet-judge.ts';
import { RaftGroups } from './raft-groups.ts';
import { type Disk, SimController } from './sim-controller.ts';
import { SimGossip } from './sim-gossip.ts';
import { SimLease } from './sim-lease.ts';

/** A Deployment of controllers: pods with addresses and volumes, their network, and the Lease. */
export class Fleet {
  readonly world: World;
  readonly groups: RaftGroups;
  readonly gossip: SimGossip;
  readonly api: SimLease;
  readonly judge: FleetJudge;
  /** The addresses of all pods. */
  readonly pods = new Set<string>();
  /** The running processes, by start time. */
  running: SimController[] = [];
  /** The longest time (ms) for a request to the API server to arrive, and for its answer. */
  apiDelayMs = 10;
  isApiDown = false;
  readonly #withoutApi = new Set<string>();
  readonly #cuts = new Set<string>();
  #names = 0;
  #ips = 0;

  constructor(seed: number) {
    this.world = new World(seed);
    this.groups = new RaftGroups(this.world);
    this.gossip = new SimGossip(this.world, (one, other) => this.areConnected(one, other));
    this.api = new SimLease((write) => {
      this.judge.written(write);
      this.#showLease();
    });
    this.judge = new FleetJudge(this);
    this.#observe();
  }

  newName(what: string): string {
    this.#names += 1;
    return `${what}-${this.#names}`;
  }

  /** A new pod. By default it has an address that no pod had before. */
  addPod(ip = `10.0.0.${++this.#ips}`, disk: Disk = { content: undefined }): SimController {
    this.pods.add(ip);
    this.#showPods();
    return this.#start(ip, disk);
  }

  /** The container starts again in the same pod, with the same volume. */
  restart({ ip, disk }: SimController): SimController {
    return this.#start(ip, disk);
  }

  /** The pod and its volume are gone, and soon the Service no longer lists it. */
  removePod(one: SimController): void {
    one.kill();
    this.pods.delete(one.ip);
    this.#showPods();
  }

  /** The controller is stopped, and its pod is removed after the grace period. */
  stopPod(one: SimController): void {
    one.leave();
    this.world.after(3_000, () => this.removePod(one));
  }

  controllers(): SimController[] {
    this.running = this.running.filter(({ isUp }) => isUp);
    return this.running;
  }

  /** The controllers that are not leaving. */
  staying(): SimController[] {
    return this.controllers().filter(({ isLeaving, isPaused }) => !isLeaving && !isPaused);
  }

  leaders(): SimController[] {
    return this.controllers().filter((one) => one.isLeader());
  }

  areConnected(one: string, other: string): boolean {
    const isStopped = this.running.some(
      ({ isPaused, ip }) => isPaused && (ip === one || ip === other),
    );
    return !isStopped && !this.#cuts.has(`${one}>${other}`) && !this.#cuts.has(`${other}>${one}`);
  }

  reachesApi({ ip }: { readonly ip: string }): boolean {
    return !this.isApiDown && !this.#withoutApi.has(ip);
  }

  /** Cuts the connection between two controllers in both directions. */
  cut(one: string, other: string): void {
    this.#cuts.add(`${one}>${other}`);
    this.groups.cut(`${one}:45679`, `${other}:45679`);
    this.groups.cut(`${other}:45679`, `${one}:45679`);
  }

  /** Cuts these controllers off from all others. */
  split(ips: ReadonlySet<string>): void {
    for (const one of this.pods) {
      for (const other of this.pods) if (ips.has(one) && !ips.has(other)) this.cut(one, other);
    }
  }

  cutFromApi(ip: string): void {
    this.#withoutApi.add(ip);
  }

  heal(): void {
    this.#cuts.clear();
    this.#withoutApi.clear();
    this.isApiDown = false;
    this.groups.heal();
    Object.assign(this.groups.weather, GOOD_WEATHER);
    for (const one of this.controllers()) one.resume();
  }

  /** Advances the time until the condition is true. */
  until(what: string, withinMs: number, isSo: () => boolean): void {
    const end = this.world.now + withinMs;
    while (!isSo()) {
      assert.ok(this.world.now < end, `${what}: not within ${withinMs} ms`);
      this.world.advance(100);
    }
  }

  #start(ip: string, disk: Disk): SimController {
    const one = new SimController(this, ip, disk);
    this.running.push(one);
    return one;
  }

  #showLease(): void {
    const { sight } = this.api;
    for (const one of this.controllers()) {
      this.world.after(5 + this.apiDelayMs * this.world.random(), () => {
        if (this.reachesApi(one)) one.feed({ kind: 'seen', sight });
      });
    }
  }

  #showPods(): void {
    const ips = [...this.pods];
    for (const one of this.controllers()) {
      this.world.after(100 + 500 * this.world.random(), () => {
        if (this.reachesApi(one)) one.feed({ kind: 'pods', ips });
      });
    }
  }

  #observe(): void {
    this.world.after(50, () => {
      this.judge.observe();
      this.#observe();
    });
  }
}

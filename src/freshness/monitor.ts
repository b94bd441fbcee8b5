import type { Term } from '../base/term.ts';
import type { PodEvent } from '../kube/pod-facts.ts';
import { type CheckParts, Checks, type Findings } from './checks.ts';
import type { RunningPod, WatchedPod } from './running-pod.ts';

/**
 * Knows what keeps the secrets of running pods from being current. Every controller keeps track of the pods, and only
 * the leader asks their sidecars and writes Events.
 */
export class FreshnessMonitor implements Disposable {
  readonly #parts: CheckParts;
  readonly #pods = new Map<string, RunningPod | 'unknown'>();
  /** The pods that the current list has not reported yet. */
  #unlisted = new Set<string>();
  #isListed = false;
  #term: Term | undefined;
  #checks: Checks | undefined;

  constructor(parts: CheckParts) {
    this.#parts = parts;
  }

  take(event: PodEvent): void {
    if (event.kind === 'pod') this.#see(event.facts);
    if (event.kind === 'gone') this.#forget(event.uid);
    if (event.kind === 'sync-started') this.#unlisted = new Set(this.#pods.keys());
    if (event.kind !== 'sync-finished') return;
    for (const uid of this.#unlisted) this.#forget(uid);
    this.#isListed = true;
    this.#start();
  }

  /** Checks the pods until the term is over or another one starts. */
  lead(term: Term): void {
    this[Symbol.dispose]();
    this.#term = term;
    term.signal.addEventListener('abort', () => {
      if (this.#term === term) this[Symbol.dispose]();
    });
    this.#start();
  }

  /** Undefined unless this controller leads, and has listed all pods. */
  findings(): Findings | undefined {
    return this.#checks?.findings();
  }

  [Symbol.dispose](): void {
    this.#checks?.[Symbol.dispose]();
    this.#checks = undefined;
    this.#term = undefined;
  }

  #start(): void {
    if (!this.#isListed || this.#term?.signal.aborted !== false) return;
    this.#checks ??= new Checks(this.#parts, this.#pods, this.#term);
  }

  #see({ uid, running }: WatchedPod): void {
    this.#unlisted.delete(uid);
    if (running === undefined) return this.#forget(uid);
    const before = this.#pods.get(uid);
    if (running === 'unknown') {
      this.#forget(uid);
      return void this.#pods.set(uid, running);
    }
    // Until its sidecar has started for the first time, the pod is the delivery's business.
    if (running.kind === 'sidecar' && running.target === undefined && before === undefined) return;
    this.#pods.set(uid, running);
    this.#checks?.changed(running, before === 'unknown' ? undefined : before);
  }

  #forget(uid: string): void {
    const pod = this.#pods.get(uid);
    this.#unlisted.delete(uid);
    this.#pods.delete(uid);
    if (typeof pod === 'object') this.#checks?.forget(pod);
  }
}

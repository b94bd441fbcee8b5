import type { Term } from '../base/term.ts';
import type { PodFacts } from '../kube/pod-facts.ts';
import { PodKeeper } from '../kube/pod-keeper.ts';
import { type CheckParts, Checks, type Findings } from './checker.ts';
import type { RunningPod } from './running-pod.ts';

/**
 * Knows what keeps the secrets of running pods from being current. Every controller keeps track of the pods, and only
 * the leader asks their sidecars and writes Events.
 */
export class FreshnessMonitor extends PodKeeper<RunningPod | 'unknown', Checks> {
  readonly #parts: CheckParts;

  constructor(parts: CheckParts) {
    super();
    this.#parts = parts;
  }

  /** Undefined unless this controller leads, and has listed all pods. */
  findings(): Findings | undefined {
    return this.work?.findings();
  }

  protected startWork(term: Term): Checks {
    return new Checks(this.#parts, this.pods, term);
  }

  protected see({ uid, running }: PodFacts & { readonly running?: RunningPod | 'unknown' }): void {
    if (running === undefined) return this.forget(uid);
    const before = this.pods.get(uid);
    if (running === 'unknown') {
      this.forget(uid);
      return void this.pods.set(uid, running);
    }
    // Until its sidecar has started for the first time, the pod is the delivery's business.
    if (running.kind === 'sidecar' && running.target === undefined && before === undefined) return;
    this.pods.set(uid, running);
    this.work?.changed(running, before === 'unknown' ? undefined : before);
  }

  protected forget(uid: string): void {
    const pod = this.pods.get(uid);
    this.pods.delete(uid);
    if (typeof pod === 'object') this.work?.forget(pod);
  }
}

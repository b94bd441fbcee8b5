import type { Term } from '../../shared/base/term.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { PodKeeper } from '../../shared/kube/pod-keeper.ts';
import type { OldestCheck } from '../../shared/telemetry/metrics/oldest-checks.ts';
import type { RunningPod } from '../pods/running-pod.ts';
import { Checker, type CheckerDeps, type Findings } from './checker.ts';
import { PollHistory } from './poll-history.ts';
import type { WriterFindings } from './writers/writer-checker.ts';

/**
 * Stores the running pods that have secrets. Every controller does this, so that a new leader can start at once. Only
 * the leader runs a Checker (`this.work`), which polls the sidecars and writes Events about stale secrets.
 * A pod is stored as 'unknown' if it cannot be checked: the leader may not connect to its sidecar, or its init
 * container did not report what it delivered.
 */
export class FreshnessMonitor extends PodKeeper<RunningPod | 'unknown', Checker> {
  readonly #deps: CheckerDeps;
  readonly #history = new PollHistory();

  constructor(deps: CheckerDeps) {
    super();
    this.#deps = deps;
  }

  /** Returns undefined unless this controller is the leader and has listed all pods. */
  findings(): Findings | undefined {
    return this.work?.findings();
  }

  /** Returns undefined unless this controller is the leader, and has tried to list the writers of real Secrets. */
  writers(): WriterFindings | undefined {
    return this.work?.writers.findings();
  }

  /** Returns undefined unless this controller is the leader, and has sidecars to poll. */
  oldestCheck(): OldestCheck | undefined {
    return this.work && this.#history.schedule.oldestCheck(this.#deps.clock.now());
  }

  /** Whether the findings cover this pod, so that it is healthy if they don't list it. */
  isChecked(uid: string): boolean {
    const pod = this.pods.get(uid);
    if (this.work === undefined || typeof pod !== 'object') return false;
    const { unchecked, silent, schedule } = this.#history;
    // A sidecar behind a NetworkPolicy opens a connection only when it has something to report.
    const wouldConnect = pod.kind === 'sidecar' && pod.target?.connectsFrom !== undefined;
    if (silent.has(uid) && !wouldConnect) return false;
    return !unchecked.has(uid) && !schedule.isNotYetPolled(uid);
  }

  protected startWork(term: Term): Checker {
    return new Checker(this.#deps, this.pods, term, this.#history);
  }

  protected see({ uid, running }: PodFacts & { readonly running?: RunningPod | 'unknown' }): void {
    if (running === undefined) return this.forget(uid);
    const previous = this.pods.get(uid);
    if (running === 'unknown') {
      this.forget(uid);
      this.pods.set(uid, running);
      return;
    }
    // A sidecar has no `target` address until it has started. Before its first start, src/controller/delivery reports the pod's
    // problems.
    if (running.kind === 'sidecar' && running.target === undefined && previous === undefined)
      return;
    this.pods.set(uid, running);
    this.work?.update(running, previous === 'unknown' ? undefined : previous);
  }

  protected forget(uid: string): void {
    const pod = this.pods.get(uid);
    this.pods.delete(uid);
    if (typeof pod !== 'object') return;
    this.#history.forget(pod);
    this.work?.forget(pod);
  }
}

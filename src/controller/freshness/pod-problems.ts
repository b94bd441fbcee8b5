import { inBackground } from '../../shared/base/background.ts';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { type WakeTimer, wakeTimer } from '../../shared/base/driver.ts';
import type { Term } from '../../shared/base/term.ts';
import { forEachInSlices } from '../../shared/base/time-slices.ts';
import type { EventReporterDeps } from '../../shared/kube/events/events-api.ts';
import type { RunningProblem } from '../../shared/wire/problems/running-pods.ts';
import { asksForRollout } from '../pods/rollout-pod.ts';
import type { PodIdentity, PodWithoutSidecar } from '../pods/running-pod.ts';
import type { PodStore } from '../pods/store.ts';
import { runningOf, type StoredPod } from '../pods/stored-pod.ts';
import { type EventReporter, eventReporter } from './event-reporter.ts';
import {
  canExpire,
  problemsWithoutSidecar,
  type Replacement,
  type TokenKeepAlive,
} from './problems.ts';

export interface PodProblemsDeps extends EventReporterDeps {
  readonly clock: Clock;
  readonly pods: PodStore;
  readonly tokens: TokenKeepAlive;
  readonly canUseVault: () => boolean;
}

export interface PodWithProblems {
  readonly pod: PodIdentity;
  readonly problems: readonly RunningProblem[];
}

/** Pods without a sidecar are evaluated this often, because their secrets expire without any event. */
export const RESYNC_MS = 15_000;
/** The limit for Events is per second. */
const TICK_MS = 1_000;

/**
 * The one list of running pods' problems during a term, for Events, the metrics and the status. A sidecar's come from its
 * poll, and those of a pod that a rollout would replace from its workload's turn. The others follow from the pod alone.
 */
export class PodProblems implements Disposable {
  /** The UIDs of the pods without a sidecar of which the leader can't tell whether their token is still valid. */
  readonly unchecked = new Set<string>();
  readonly #deps: PodProblemsDeps;
  readonly #byUid = new Map<string, PodWithProblems>();
  readonly #events: EventReporter;
  readonly #ticker: WakeTimer;
  readonly #cleanup = new DisposableStack();

  constructor(deps: PodProblemsDeps, term: Term) {
    const { clock, pods } = deps;
    this.#deps = deps;
    this.#events = eventReporter(deps);
    const reportWhileLeading = () => {
      if (term.isValid(clock.now())) this.#events.reportDue(clock.now());
      this.#planEvents();
    };
    this.#ticker = this.#cleanup.adopt(wakeTimer(clock, reportWhileLeading), (one) => one.stop());
    this.#cleanup.use(pods.listen(this));
    this.#cleanup.use(inBackground((signal) => this.#keepResyncing(signal)));
  }

  all(): PodWithProblems[] {
    return [...this.#byUid.values()];
  }

  of(uid: string): readonly RunningProblem[] {
    return this.#byUid.get(uid)?.problems ?? [];
  }

  set(pod: PodIdentity, problems: readonly RunningProblem[]): void {
    if (problems.length === 0 && !this.#byUid.has(pod.uid)) return;
    if (problems.length === 0) this.#byUid.delete(pod.uid);
    else this.#byUid.set(pod.uid, { pod, problems });
    const reported = problems.filter(({ skipsEventsAndMetrics }) => !skipsEventsAndMetrics);
    this.#events.update(pod, reported, this.#deps.clock.now());
    this.#planEvents();
  }

  /** Takes what a workload's turn has found out about one of its pods. */
  setReplacement(uid: string, replacement: Replacement | undefined): void {
    const pod = this.#deps.pods.get(uid);
    const running = runningOf(pod);
    if (running?.kind === 'no-sidecar' && dependsOnWorkload(running, pod))
      this.#evaluate(running, replacement);
  }

  changed(pod: StoredPod): void {
    const running = runningOf(pod);
    if (running === undefined) this.removed(pod);
    else if (running.kind === 'no-sidecar' && !dependsOnWorkload(running, pod))
      this.#evaluate(running);
  }

  removed({ uid }: StoredPod): void {
    this.#events.forget(uid);
    this.#byUid.delete(uid);
    this.unchecked.delete(uid);
  }

  [Symbol.dispose](): void {
    this.#cleanup.dispose();
  }

  async #keepResyncing(signal: AbortSignal): Promise<never> {
    const { clock, pods } = this.#deps;
    const resync = (pod: StoredPod) => {
      const running = runningOf(pod);
      // A problem that stays the same is evaluated too, so that its warning is repeated.
      if (running?.kind === 'no-sidecar' && (canExpire(running) || this.#byUid.has(pod.uid)))
        this.changed(pod);
    };
    await forEachInSlices(clock, pods.all(), (pod) => this.changed(pod), signal);
    for (;;) {
      await pause(clock, RESYNC_MS, signal);
      await forEachInSlices(clock, pods.all(), resync, signal);
    }
  }

  #evaluate(pod: PodWithoutSidecar, replacement?: Replacement): void {
    const { tokens, canUseVault, clock } = this.#deps;
    const problems = problemsWithoutSidecar(pod, tokens, clock.wallClock(), replacement);
    if (problems === 'unknown') {
      this.unchecked.add(pod.uid);
      return this.set(pod, []);
    }
    this.unchecked.delete(pod.uid);
    // Without Vault, no pod can be replaced, whatever else is in the way.
    const withOwner = (one: RunningProblem): RunningProblem =>
      one.obstacle && !canUseVault() ? { ...one, owner: 'platform' } : one;
    this.set(pod, problems.map(withOwner));
  }

  /** Without Events there are no ticks, because waking up is most of what an idle process costs. */
  #planEvents(): void {
    if (this.#events.hasDue) this.#ticker.set(this.#deps.clock.now() + TICK_MS);
  }
}

/** The warning of such a pod has to say what will replace it, or what is in the way. */
function dependsOnWorkload(running: PodWithoutSidecar, pod: StoredPod | undefined): boolean {
  return asksForRollout(pod?.replica) && running.held.report !== undefined && canExpire(running);
}

/** Puts together what the leader does about running pods and their workloads. The program and every simulation use this. */

import type { Term } from '../shared/base/term.ts';
import type { OldestChecks } from '../shared/telemetry/metrics/oldest-checks.ts';
import { Checker, type CheckerDeps } from './freshness/checker.ts';
import { registerFreshnessMetrics } from './freshness/metrics.ts';
import { PodProblems, type PodProblemsDeps } from './freshness/pod-problems.ts';
import { PollHistory } from './freshness/poll-history.ts';
import { checkVariables, type VariablesDeps } from './freshness/variables.ts';
import type { WorkloadsDeps } from './workloads/deps.ts';
import { createMemory, type Memory } from './workloads/memory.ts';
import { Reconciler } from './workloads/reconcile.ts';
import { registerRolloutMetrics } from './workloads/report/metrics.ts';

export type LeaderDeps = WorkloadsDeps & CheckerDeps & PodProblemsDeps & VariablesDeps;

/** The parts that run during one term. */
export interface Work extends Disposable {
  readonly problems: PodProblems;
  readonly checker: Checker;
  readonly reconciler: Reconciler;
}

/** Every controller has one. Its work starts when it leads and all pods have been listed, and ends with its term. */
export class Leader implements Disposable {
  /** What outlives a term, so that a leader whose Lease keeps lapsing doesn't start over each time. */
  readonly memory: Memory;
  readonly #polls = new PollHistory();
  readonly #deps: LeaderDeps;
  #term: Term | undefined;
  #work: Work | undefined;

  constructor(deps: LeaderDeps) {
    const { pods, metrics, settings } = deps;
    this.#deps = deps;
    this.memory = createMemory(deps);
    pods.listen(this.#polls);
    pods.listen({ listed: () => this.#start() });
    registerFreshnessMetrics(metrics, () => this.#work?.checker);
    if (settings.rollouts.enabled) registerRolloutMetrics(metrics, () => this.#work?.reconciler);
  }

  get work(): Work | undefined {
    return this.#work;
  }

  /** Works until the term is over or another one starts. */
  lead(term: Term): void {
    this[Symbol.dispose]();
    this.#term = term;
    term.signal.addEventListener('abort', () => {
      if (this.#term === term) this[Symbol.dispose]();
    });
    this.#start();
  }

  oldestChecks(): OldestChecks {
    if (this.#work === undefined) return {};
    const sidecars = this.#polls.schedule.oldestCheck(this.#deps.clock.now());
    return { ...this.memory.schedule.oldestChecks(), sidecars };
  }

  [Symbol.dispose](): void {
    this.#work?.[Symbol.dispose]();
    this.#work = undefined;
    this.#term = undefined;
  }

  #start(): void {
    const [deps, term] = [this.#deps, this.#term];
    if (this.#work || !deps.pods.isListed || term?.signal.aborted !== false) return;
    const parts = new DisposableStack();
    const problems = parts.use(new PodProblems(deps, term));
    const records = { problems, history: this.#polls, realSecrets: this.memory.realSecrets };
    const checker = parts.use(new Checker(deps, records, term));
    const reconciler = parts.use(new Reconciler({ ...deps, ...this.memory, problems, term }));
    parts.use(checkVariables(deps));
    this.#work = { problems, checker, reconciler, [Symbol.dispose]: () => parts.dispose() };
  }
}

import { forEachInSlices } from '../../shared/base/time-slices.ts';
import type { MayStop } from './act/may-stop.ts';
import type { Recorder } from './act/recorder.ts';
import { pace } from './decide/pacing.ts';
import { Ramps } from './decide/ramps.ts';
import type { WorkloadStatus } from './decide/workload-status.ts';
import type { TermDeps } from './deps.ts';
import type { KnownWorkload } from './known-workload.ts';
import type { Observer } from './observe/observer.ts';
import type { EventReporter } from './report/event-reporter.ts';
import type { TrackedWorkload } from './tracked-workload.ts';
import type { TrackedWorkloads } from './tracked-workloads.ts';
import type { Change } from './versions-annotation.ts';

interface EvaluatorDeps extends TermDeps {
  readonly workloads: TrackedWorkloads;
  readonly observer: Observer;
  readonly mayStop: MayStop;
  readonly recorder: Recorder;
  readonly events: EventReporter;
}

/** Idle workloads are evaluated this often, a share in each tick, because a lease nears its end without any event. */
const RESYNC_EVERY_TICKS = 15;

/** Applies the pure rules of decide/ to the workloads with rollouts, and gives each its status. */
export class Evaluator {
  readonly #deps: EvaluatorDeps;
  readonly #ramps: Ramps;
  #ticks = 0;
  #toResync: TrackedWorkload[] = [];

  constructor(deps: EvaluatorDeps) {
    this.#deps = deps;
    this.#ramps = new Ramps(deps.settings.rollouts.maxConcurrent);
  }

  /** Returns the workloads that need a turn. Only those whose rollouts may start now are left in the state `due`. */
  async evaluateAndPace(signal: AbortSignal): Promise<TrackedWorkload[]> {
    const { clock, workloads, mayStop } = this.#deps;
    // A start that ends between two slices has to count too, although the workload's status doesn't show it yet.
    const starting = new Set(workloads.all().filter(({ isStarting }) => isStarting));
    const statuses = new Map<TrackedWorkload, WorkloadStatus>();
    mayStop.recountRollouts();
    const evaluate = (one: TrackedWorkload) => statuses.set(one, this.#evaluate(one));
    await forEachInSlices(clock, this.#nextToEvaluate(), evaluate, signal);
    const entries = workloads
      .all()
      .filter((one) => statuses.has(one) || one.waitsForTurn() || starting.has(one))
      .map((workload) => {
        const { known } = workload;
        const isStarting = starting.has(workload);
        const status = statuses.get(workload) ?? { ...known.status, progress: { state: 'due' } };
        const { owner, facts, revisions, pods, recordedSecrets = [], blocker } = known;
        return {
          workload,
          owner,
          facts,
          revisions,
          pods,
          recordedSecrets,
          blocker,
          status,
          isStarting,
        };
      });
    const now = clock.wallClock();
    const decisions = pace(entries, this.#ramps.update(entries, clock.now()), now);
    for (const entry of entries.filter(({ isStarting }) => !isStarting)) {
      const progress = decisions.get(entry);
      this.#setStatus(entry.workload, progress ? { ...entry.status, progress } : entry.status, now);
    }
    return entries
      .map(({ workload }) => workload)
      .filter((one) => !starting.has(one) && (statuses.has(one) || one.isDue()));
  }

  /** Brings one workload's status up to date, without pacing. */
  update(workload: TrackedWorkload): void {
    this.#setStatus(workload, this.#evaluate(workload), this.#deps.clock.wallClock());
  }

  noteStart({ owner }: KnownWorkload, changes: readonly Change[]): void {
    this.#ramps.noteStart(owner, changes);
  }

  #nextToEvaluate(): TrackedWorkload[] {
    const { workloads, observer } = this.#deps;
    const all = workloads.all();
    const ticksLeft = RESYNC_EVERY_TICKS - (this.#ticks % RESYNC_EVERY_TICKS);
    this.#ticks += 1;
    if (ticksLeft === RESYNC_EVERY_TICKS) this.#toResync = [...all];
    for (const one of this.#toResync.splice(0, Math.ceil(this.#toResync.length / ticksLeft)))
      one.resync();
    const news = observer.takeNews();
    return all.filter(
      (one) => !one.isStarting && (!one.isIdle() || news.has(one.known.owner.namespace)),
    );
  }

  #evaluate(workload: TrackedWorkload): WorkloadStatus {
    const { clock, observer, mayStop, recorder, events } = this.#deps;
    const { known } = workload;
    const before = known.revisions;
    if (known.limits?.budgets)
      workload.setBudgets(mayStop.balance(known.limits.budgets, known.owner));
    const status = workload.evaluate(observer.evidence, clock.wallClock());
    if (known.revisions !== before) recorder.markChanged(known.owner.namespace);
    const current = known.revisions.at(-1);
    if (current && current.hash !== before.at(-1)?.hash)
      events.revisionChanged(known, current, status.vault);
    return status;
  }

  #setStatus(workload: TrackedWorkload, status: WorkloadStatus, now: number): void {
    const { events } = this.#deps;
    const { known } = workload;
    const { progress: previous, hasCompleted } = known.status;
    workload.setStatus(status, now);
    const wasInProgress =
      previous.state === 'rolling' ||
      previous.state === 'stuck' ||
      (previous.state === 'waiting' && previous.reason === 'promotion');
    const isComplete = status.progress.state === 'current' && status.isComplete && !known.blocker;
    if (wasInProgress && isComplete && !hasCompleted) events.rolloutCompleted(known);
  }
}

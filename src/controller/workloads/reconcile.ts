/**
 * The leader's loop over the workloads. Once a second, it observes and decides for all of them, because rollouts are paced
 * across the cluster. Then each workload gets its turn to act and to report.
 */

import { inBackground, waitAtMost } from '../../shared/base/background.ts';
import { pause } from '../../shared/base/clock.ts';
import { forEachInSlices } from '../../shared/base/time-slices.ts';
import { type Owner, ownerKey } from '../../shared/kube/owner.ts';
import { MayStop } from './act/may-stop.ts';
import { Recorder } from './act/recorder.ts';
import { Starter } from './act/roll-out.ts';
import { podsToRotate } from './decide/deadlines.ts';
import type { TermDeps } from './deps.ts';
import { Evaluator } from './evaluator.ts';
import type { KnownWorkload } from './known-workload.ts';
import type { Memory } from './memory.ts';
import { Fetcher } from './observe/fetcher.ts';
import { Observer } from './observe/observer.ts';
import { EventReporter } from './report/event-reporter.ts';
import { reportPods } from './report/replacement.ts';
import type { TrackedWorkload } from './tracked-workload.ts';
import { TrackedWorkloads } from './tracked-workloads.ts';

const TICK_MS = 1_000;

export class Reconciler implements Disposable {
  readonly #deps: TermDeps & Memory;
  /** The workloads with rollouts. Healing also has others. */
  readonly #workloads = new TrackedWorkloads((dropped) => this.#events.forget(dropped.known));
  readonly #observer: Observer;
  readonly #fetcher: Fetcher;
  readonly #evaluator: Evaluator;
  readonly #recorder: Recorder;
  readonly #mayStop: MayStop;
  readonly #starter: Starter;
  readonly #events: EventReporter;
  /** The keys of the workloads whose turn has yet to end. None has two turns at once. */
  readonly #inTurn = new Set<string>();
  readonly #running = new DisposableStack();
  #hasCheckedAll = false;

  constructor(deps: TermDeps & Memory) {
    const { settings, obsoletePods, healings } = deps;
    const workloads = this.#workloads;
    const events = new EventReporter(deps, settings.namespaceRoles);
    const recorder = new Recorder(deps);
    const observer = this.#running.use(new Observer({ ...deps, workloads, recorder }));
    const mayStop = new MayStop({ ...deps, workloads, observer });
    const parts = { ...deps, workloads, events, recorder, observer, mayStop };
    this.#deps = deps;
    this.#events = events;
    this.#recorder = recorder;
    this.#observer = observer;
    this.#mayStop = mayStop;
    this.#fetcher = new Fetcher(parts);
    this.#evaluator = new Evaluator(parts);
    this.#starter = new Starter({ ...parts, fetcher: this.#fetcher, evaluator: this.#evaluator });
    this.#running.use(inBackground((signal) => obsoletePods.run(signal)));
    if (settings.rollouts.enabled || healings)
      this.#running.use(inBackground((signal) => this.#run(signal)));
  }

  workloads(): KnownWorkload[] {
    return this.#workloads.all().flatMap((one) => (one.isReportable() ? one.known : []));
  }

  /** Unlike `workloads`, this includes those that have no pod. */
  workloadsWithOutage(): KnownWorkload[] {
    return this.#workloads.all().flatMap(({ known }) => (known.outage ? known : []));
  }

  /** Until this is true, a workload that has a problem may not show it yet. */
  hasCheckedAll(): boolean {
    return this.#hasCheckedAll || !this.#deps.settings.rollouts.enabled;
  }

  [Symbol.dispose](): void {
    this.#running.dispose();
  }

  async #run(signal: AbortSignal): Promise<never> {
    const { clock, term, settings } = this.#deps;
    if (settings.rollouts.enabled) await this.#observer.start(signal);
    for (;;) {
      const nextTickAt = clock.now() + TICK_MS;
      if (term.isValid(clock.now())) await this.#tick(signal);
      await pause(clock, nextTickAt - clock.now(), signal);
    }
  }

  async #tick(signal: AbortSignal): Promise<void> {
    if (this.#observer.hasRecords) await this.#reconcileRollouts(signal);
    await this.#healInTurns(signal);
    this.#events.writeWarnings(this.#deps.clock.now());
  }

  async #reconcileRollouts(signal: AbortSignal): Promise<void> {
    const { clock, healings } = this.#deps;
    await this.#observer.observe(signal);
    await this.#fetcher.fetchDue(signal);
    const evaluated = await this.#evaluator.evaluateAndPace(signal);
    await this.#recorder.save(this.#workloads, signal);

    const turns: Promise<void>[] = [];
    const takeTurn = (workload: TrackedWorkload) => {
      const { owner } = workload.known;
      this.#beginHealingIfNeeded(workload.known);
      // Pacing has already limited the rollouts, so they don't queue behind the deletions.
      const isDue = workload.isDue();
      if (!isDue && healings?.of(owner)) return;
      const turn = this.#takeTurn(owner, signal, isDue);
      // If the term ends between two slices, nothing else waits for this turn.
      turn.catch(() => {});
      turns.push(turn);
    };
    await forEachInSlices(clock, evaluated, takeTurn, signal);
    await waitAtMost(clock, TICK_MS, Promise.all(turns), signal);
    this.#hasCheckedAll ||= this.#workloads.all().every((one) => one.isChecked());
  }

  #beginHealingIfNeeded({ owner, status, verdicts }: KnownWorkload): void {
    if (status.correction || podsToRotate(verdicts).length > 0) this.#deps.healings?.begin(owner);
  }

  /**
   * These turns follow each other, so that the API server gets one request at a time. A slow one goes on by itself, and the
   * workloads that a tick doesn't reach come first in the next.
   */
  async #healInTurns(signal: AbortSignal): Promise<void> {
    const { clock, healings } = this.#deps;
    if (healings === undefined) return;
    const endsAt = clock.now() + TICK_MS;
    const owners = healings.inTurns(() => clock.now() < endsAt);
    const takeTurn = (owner: Owner) =>
      waitAtMost(clock, TICK_MS, this.#takeTurn(owner, signal), signal);
    await forEachInSlices(clock, owners, takeTurn, signal);
  }

  /** Starts the workload's rollout if that is due, deletes a pod that no rollout replaces, and reports what is left. */
  async #takeTurn(owner: Owner, signal: AbortSignal, isDue = false): Promise<void> {
    const { clock, healings, settings } = this.#deps;
    const key = ownerKey(owner);
    const workload = this.#workloads.get(owner);
    if (this.#inTurn.has(key)) return;
    // The record gives a replacement its versions, so it is written first.
    const mayAct = workload === undefined || !this.#recorder.isBusy(owner.namespace);
    this.#inTurn.add(key);
    if (workload && isDue && mayAct) {
      await this.#starter.start(workload, signal);
      this.#beginHealingIfNeeded(workload.known);
    }
    workload?.updateDeadlines(clock.wallClock());

    const healing = healings?.of(owner);
    const turn = { workload, mayStop: this.#mayStop, signal };
    const hasNewHold = mayAct && healing !== undefined && (await healing.step(turn));

    this.#inTurn.delete(key);
    if (workload === undefined) return;
    if (workload.takePodNews() || hasNewHold) reportPods(this.#deps, workload, healing);
    const mayWarn = workload.mayWarn(clock.now(), settings.rollouts.intervalMs);
    if (mayWarn && !healing?.isCorrecting(workload.known))
      this.#events.updateWarnings(workload.known, clock.now());
  }
}

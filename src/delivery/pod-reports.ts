import type { Clock } from '../base/clock.ts';
import { type Delivery, type KnownPod, podRef, type TermGuard } from './delivery.ts';
import {
  type DelayReason,
  type DeliveryReport,
  type PodAndRole,
  waitReasonOf,
} from './delivery-report.ts';
import { isNormalAtStart } from './eligibility.ts';
import { type PolicyStates, withCause } from './missing-container.ts';

export interface ReportParts {
  readonly report: (report: DeliveryReport) => void;
  readonly clock: Clock;
  readonly policy: PolicyStates;
}

/** About 5 s: on a busy node a container takes seconds until it listens. */
const REFUSALS_BEFORE_REPORT = 9;
/** Longer than a change of leaders takes. */
const TAKEOVER_MS = 15_000;
/** The pace and the length of a leader's queue of Events (docs/adr/0007). */
const EVENT_MS = 100;
const MOST_EVENTS = 1_000;

/** Decides what is reported about a pod, and by which controller: each problem once, and each success. */
export class PodReports {
  readonly #report: (report: DeliveryReport) => void;
  readonly #clock: Clock;
  readonly #policy: PolicyStates;
  readonly #term: TermGuard;
  #leadingSince = 0;
  /** Pods that the leader has served, and by when it should have written their Events. */
  readonly #servedByLeader: {
    readonly report: DeliveryReport & PodAndRole;
    readonly dueAt: number;
  }[] = [];

  constructor({ report, clock, policy }: ReportParts, term: TermGuard) {
    this.#report = report;
    this.#clock = clock;
    this.#policy = policy;
    this.#term = term;
  }

  /** Reports what the previous leader may have had no time to report: later, so that it does not delay the first mints. */
  takeOver(pods: ReadonlyMap<string, KnownPod>): void {
    this.#leadingSince = this.#clock.now();
    this.#clock.callAt(this.#leadingSince, () => this.#catchUp(pods));
  }

  #catchUp(pods: ReadonlyMap<string, KnownPod>): void {
    this.#term.stepDownIfExpired();
    if (!this.#term.isLeading()) return;
    for (const pod of pods.values()) {
      this.initFailed(pod, false);
      if (pod.ineligible && !isNormalAtStart(pod.ineligible.reason)) this.ineligible(pod);
      if (pod.delivery?.step.kind === 'given-up')
        this.waiting(pod.delivery, pod.delivery.step.reason);
    }
    for (const { report, dueAt } of this.#servedByLeader.splice(0).reverse()) {
      const waitsAgain = pods.has(report.pod.uid);
      if (!waitsAgain && dueAt + TAKEOVER_MS > this.#leadingSince) this.#report(report);
    }
  }

  ineligible(pod: KnownPod): void {
    const { facts, ineligible } = pod;
    this.#term.stepDownIfExpired();
    if (!this.#term.isLeading() || ineligible === undefined) return;
    if (ineligible.cause === undefined) return this.#report({ ...ineligible, pod: podRef(facts) });
    // A short Job may have ended by the time the cause is known, and still gets its Event.
    void withCause(ineligible, facts, this.#policy).then((explained) => {
      if (pod.ineligible !== ineligible || !this.#term.isLeading()) return;
      pod.ineligible = explained;
      this.#report({ ...explained, pod: podRef(facts) });
    });
  }

  /** Once for each kind of reason, start of the init container, and leader. */
  waiting(delivery: Delivery, reason: DelayReason): void {
    this.#term.stepDownIfExpired();
    if (!this.#term.isLeading()) return;
    if (reason.kind === 'not-listening' && delivery.refusals < REFUSALS_BEFORE_REPORT) return;
    // What holds back a queued pod is the queue's to say.
    if (delivery.step.kind !== 'queued') delivery.problem = reason;
    const topic = waitReasonOf(reason);
    if (delivery.reported.has(topic)) return;
    delivery.reported.add(topic);
    this.#report({ kind: 'waiting', ...delivery.subject, reason });
  }

  /** Once for each failure that the init container explains. `isReported`: its answer to a push has said it. */
  initFailed(pod: KnownPod, isReported: boolean): void {
    const { failure } = pod.facts;
    this.#term.stepDownIfExpired();
    if (!this.#term.isLeading() || failure === undefined) return;
    if (pod.failure?.containerId === failure.containerId) return;
    pod.failure = failure;
    const { reason, message: detail } = failure;
    this.#report({ kind: 'init-failed', pod: podRef(pod.facts), reason, detail, isReported });
  }

  /** The init container failed, or (without an exit code) did not succeed in time. */
  notFinished({ pod, target, step, subject }: Delivery, exitCode?: number): void {
    // While another controller leads, most containers were served by that one.
    const isOurs = step.kind === 'sent' || step.kind === 'connecting';
    this.#term.stepDownIfExpired();
    if (!this.#term.isLeading() && !isOurs) return;
    const { failure } = pod.facts;
    const isExplained = failure !== undefined && failure.containerId === target.start.containerId;
    if (!isExplained) this.#report({ kind: 'not-finished', ...subject, exitCode });
    if (step.kind !== 'sent' || step.answer !== 'exchanged') return;
    // The answer may have come from someone else, who exchanged the token.
    const certainty = 'delivered-but-not-seen-to-finish';
    this.#report({ kind: 'interception', certainty, ...subject, accessor: step.token.accessor });
  }

  succeeded(delivery: Delivery): void {
    const { subject, accessor, target, times, seenAt } = delivery;
    const now = this.#clock.now();
    if (times.pushed === undefined) return this.#servedByAnother(delivery, now);
    this.#report({
      kind: 'delivered',
      ...subject,
      accessor,
      containerStartedAt: target.startedAt,
      times: { ...times, delivered: now - seenAt },
    });
  }

  /** The controller that pushed may end before it writes the Event. Then a warning would be the pod's last word. */
  #servedByAnother(delivery: Delivery, now: number): void {
    const { subject, target, seenAt, reported, wasWaiting } = delivery;
    const hasWarned = reported.size > 0;
    if (!wasWaiting && !hasWarned) return;
    this.#term.stepDownIfExpired();
    // No other controller can have pushed, so this container succeeded without a credential.
    if (wasWaiting && this.#term.isLeading() && seenAt > this.#leadingSince + TAKEOVER_MS) return;
    const report: DeliveryReport = {
      kind: 'delivered-by-another',
      ...subject,
      containerStartedAt: target.startedAt,
    };
    if (this.#term.isLeading() || hasWarned) return this.#report(report);
    const served = this.#servedByLeader;
    const next = Math.max(now, served.at(-1)?.dueAt ?? now) + EVENT_MS;
    served.push({ report, dueAt: Math.min(next, now + MOST_EVENTS * EVENT_MS) });
    if (served.length > MOST_EVENTS) served.shift();
  }
}

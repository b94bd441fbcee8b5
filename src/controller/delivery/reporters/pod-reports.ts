import type { Remedy } from '../../../shared/base/advice.ts';
import { type Clock, pause } from '../../../shared/base/clock.ts';
import { inSentences } from '../../../shared/base/explanation.ts';
import { REPEAT_MS } from '../../../shared/kube/events/standing-problems.ts';
import type { ConnectionFailure } from '../../../shared/wire/problems/starting/delays.ts';
import { explain, type Symptom } from '../../../shared/wire/problems/starting-pods.ts';
import { type Delivery, type LeadershipGuard, podRef } from '../delivery.ts';
import { type Ineligible, isNormalAtStart } from '../eligibility.ts';
import type { KnownPod } from '../known-pod.ts';
import { type PolicyStates, withCause } from '../missing-container.ts';
import type { ProblemReport, WaitFailure } from './delivery-report.ts';
import { type DeliveryReport, symptomIn } from './delivery-report.ts';

type ServedReport = Extract<DeliveryReport, { kind: 'delivered-by-another' }>;

export interface ReportDeps {
  readonly report: (report: DeliveryReport) => void;
  readonly clock: Clock;
  readonly policy: PolicyStates;
  /** What healing does about a missed or obsolete pod, by UID. */
  readonly remedies?: Pick<ReadonlyMap<string, Remedy | undefined>, 'get'>;
}

/**
 * With the delays between retries, this many failed connections take about 5 s. An earlier report could be a false
 * alarm, because on a busy node a healthy init container needs seconds to start listening.
 */
const FAILED_CONNECTIONS_BEFORE_REPORT = 9;
/** If a NetworkPolicy drops the packets, each connection takes seconds to fail, so the time counts too. */
const FAILING_MS_BEFORE_REPORT = 5_000;
/**
 * A healthy sidecar opens no reverse connection. If its status is in doubt, as after a restart of the kubelet, only the
 * next readiness probe can show that it needs nothing. A container that refuses connections is most likely still loading,
 * or has exited, which a busy kubelet is slow to report.
 */
const DOUBTFUL_MS_BEFORE_REPORT = 30_000;
/** The kubelet has stopped the container, as it does when a startup probe gives up. */
const EXIT_BY_SIGTERM = 143;
const RECHECK_CAUSE_MS = 20_000;
/** A change of leader takes less time than this. */
const MAX_TAKEOVER_MS = 15_000;
/** The leader writes one Event in this interval, and queues at most `EVENT_QUEUE_LENGTH` of them (docs/adr/0007). */
const EVENT_INTERVAL_MS = 100;
const EVENT_QUEUE_LENGTH = 1_000;

/**
 * Decides what is reported about a pod, and by which controller, so that each problem and each success is reported
 * once.
 */
export class PodReports {
  readonly #deps: ReportDeps & LeadershipGuard;
  #leadingSince = 0;
  /**
   * On a standby, these are the pods that the leader has served, each with the time by which the leader should have
   * written its Event. If this controller takes over around that time or earlier, it reports them itself.
   */
  readonly #servedByLeader: { readonly report: ServedReport; readonly dueAt: number }[] = [];

  constructor(deps: ReportDeps & LeadershipGuard) {
    this.#deps = deps;
  }

  /** Reports what the previous leader may have missed. This is deferred, so that pending deliveries start first. */
  takeOver(pods: ReadonlyMap<string, KnownPod<Delivery>>): void {
    this.#leadingSince = this.#deps.clock.now();
    for (const pod of pods.values()) pod.resetWarnings();
    this.#deps.clock.callAt(this.#leadingSince, () => this.#catchUp(pods));
  }

  #catchUp(pods: ReadonlyMap<string, KnownPod<Delivery>>): void {
    if (!this.#deps.confirmLead()) return;
    for (const pod of pods.values()) {
      this.initFailed(pod, false);
      if (pod.ineligible && !isNormalAtStart(pod.ineligible.reason)) this.ineligible(pod);
      if (pod.delivery?.step.kind === 'given-up') {
        this.waiting(pod.delivery, pod.delivery.step.symptom);
      }
    }
    for (const { report, dueAt } of this.#servedByLeader.splice(0).reverse()) {
      const isWaitingAgain = pods.has(report.pod.uid);
      if (!isWaitingAgain && dueAt + MAX_TAKEOVER_MS > this.#leadingSince)
        this.#deps.report(report);
    }
  }

  ineligible(pod: KnownPod<Delivery>): void {
    const { facts, ineligible } = pod;
    if (!this.#deps.confirmLead() || ineligible === undefined) return;
    if (isNormalAtStart(ineligible.reason))
      return this.#deps.report({ ...ineligible, pod: podRef(facts) });
    if (ineligible.cause === undefined)
      return this.#warn(pod, { ...ineligible, pod: podRef(facts) });
    void this.#followCause(pod, ineligible);
  }

  obsolete(pod: KnownPod<Delivery>, why: Ineligible | undefined): void {
    const earlier = pod.obsolete;
    if (why === undefined) {
      pod.resetWarnings();
      return this.ineligible(pod);
    }
    const healing = this.#deps.remedies?.get(pod.facts.uid);
    if (earlier && String(healing) === String(earlier.healing)) return this.repeatIfDue(pod);
    pod.markObsolete({ ...why, healing });
    if (this.#deps.confirmLead()) this.#warn(pod, { ...why, healing, pod: podRef(pod.facts) });
  }

  /** Keeps the warning about a pod without our init container true, while policies are installed and removed. */
  async #followCause(pod: KnownPod<Delivery>, first: Ineligible): Promise<void> {
    const leadingSince = this.#leadingSince;
    let current = first;
    const isMine = () =>
      pod.ineligible === current && this.#deps.confirmLead() && this.#leadingSince === leadingSince;
    do {
      const found = await withCause(first, pod.facts, this.#deps.policy);
      // A short Job may have ended by the time the cause is known. Its pod still gets the Event.
      if (!isMine()) return;
      const isFirst = current === first;
      const healing =
        found.cause === 'serves' ? this.#deps.remedies?.get(pod.facts.uid) : undefined;
      const isNews = found.cause !== current.cause || String(healing) !== String(current.healing);
      if (isFirst || (isNews && found.cause !== 'unknown')) {
        current = { ...found, healing };
        pod.markIneligible(current);
        this.#warn(pod, { ...current, pod: podRef(pod.facts) }, !isFirst);
      }
      this.repeatIfDue(pod);
      await pause(this.#deps.clock, RECHECK_CAUSE_MS);
    } while (isMine() && !pod.isForgotten);
  }

  /**
   * Reports why a pod is waiting. For each start of the init container, each leader reports the first reason and every
   * change of it or of its remedy, so that the newest warning is the true one.
   */
  waiting(delivery: Delivery, symptom: Symptom): void {
    if (!this.#deps.confirmLead()) return;
    if (symptom.reason === 'not-listening') {
      if (!isSilentTooLong(delivery, symptom, this.#deps.clock.now())) return;
      // A container that has its credential and then stops listening has exited, and the kubelet has yet to report that.
      if (delivery.isUnconfirmed) return;
    }
    const timeout = 'timeout' in symptom ? symptom.timeout : undefined;
    const key = [symptom.reason, timeout, explain(symptom).remedy].join();
    if (!delivery.recordReport(symptom, key)) return;
    this.#warn(delivery.pod, { kind: 'waiting', ...delivery.podAndRole, symptom });
  }

  /** Reports what a running init container says about its wait, unless the pod's last warning says the same. */
  initWaiting(pod: KnownPod<Delivery>, failure: WaitFailure | undefined): void {
    const report = { kind: 'init-waiting', pod: podRef(pod.facts), failure } as const;
    const textOf = (one: ProblemReport) => inSentences(explain(symptomIn(one), one));
    const isNews = !pod.warning || textOf(pod.warning.report) !== textOf(report);
    if (this.#deps.confirmLead() && isNews) this.#warn(pod, report);
  }

  waitEnded({ facts }: KnownPod<Delivery>): void {
    this.#deps.report({ kind: 'wait-ended', pod: podRef(facts) });
  }

  /** Repeats the warning of a pod that still waits, before Kubernetes deletes its Event. */
  repeatIfDue(pod: KnownPod<Delivery>): void {
    const { warning } = pod;
    if (warning && this.#deps.clock.now() >= warning.at + REPEAT_MS && this.#deps.confirmLead())
      this.#warn(pod, warning.report, true);
  }

  #warn(pod: KnownPod<Delivery>, report: ProblemReport, isUpdate = false): void {
    const isObsolescence = report.kind === 'ineligible' && report.reason === pod.obsolete?.reason;
    if (pod.obsolete && !isObsolescence) return;
    pod.recordWarning(report, this.#deps.clock.now());
    this.#deps.report(isUpdate && report.kind === 'ineligible' ? { ...report, isUpdate } : report);
  }

  /**
   * Reports each failure for which the init container has left a termination message, once.
   * @param hasAnswered whether the init container's answer to a push has already given the same reason. If so, the
   *   failure gets no second Event.
   */
  initFailed(pod: KnownPod<Delivery>, hasAnswered: boolean): void {
    const { failure, initState } = pod.facts;
    if (!this.#deps.confirmLead() || failure === undefined) return;
    // The status keeps the last failure after a later run has succeeded.
    if (initState.kind === 'running' && initState.sidecarStarted) return;
    // A timeout is only the result of the problem that the pod was last warned of, and would hide that warning.
    const isReported =
      hasAnswered ||
      pod.obsolete !== undefined ||
      (failure.reason === 'no-credential' && pod.warning !== undefined);
    if (!pod.recordFailure(failure, !isReported)) return;
    this.#deps.report({ kind: 'init-failed', pod: podRef(pod.facts), failure, isReported });
  }

  /** Reports that the init container failed or, if `exitCode` is undefined, that it did not finish in time. */
  notFinished(delivery: Delivery, exitCode?: number): void {
    const { pod, target, step, podAndRole, isUnconfirmed } = delivery;
    // A standby reports only the containers to which it has pushed. The leader reports the others.
    const hasPushed = step.kind === 'sent' || step.kind === 'connecting' || isUnconfirmed;
    if (!this.#deps.confirmLead() && !hasPushed) return;
    const { failure } = pod.facts;
    const isExplained = failure !== undefined && failure.containerId === target.start.containerId;
    const isResult = exitCode === EXIT_BY_SIGTERM || pod.obsolete;
    const reported = isResult && pod.warning && { isReported: true as const };
    if (!isExplained)
      this.#deps.report({ kind: 'not-finished', ...podAndRole, exitCode, ...reported });
    // A status that is only late is no sign of an interception, because a busy kubelet can take minutes.
    if (exitCode === undefined) return;
    // A sidecar learns the kubelet's version from its probes, and so only after it has answered the push. It says so in
    // its termination message, which only the real container can write.
    if (isExplained && failure.reason === 'bad-settings' && pod.facts.variables) return;
    if (!delivery.wasKilledOrDeleted) this.answerContradicted(delivery);
  }

  /**
   * Call this when the init container has failed, or has used a token. If the answer to an earlier push claimed success,
   * someone else may have intercepted that push and sent the answer.
   */
  answerContradicted(delivery: Delivery): void {
    const token = delivery.replaceUnconfirmed(undefined);
    if (token === undefined) return;
    const { podAndRole } = delivery;
    const certainty = 'delivered-but-not-seen-to-finish';
    this.#deps.report({ kind: 'interception', certainty, ...podAndRole, accessor: token.accessor });
  }

  succeeded(delivery: Delivery): void {
    const { podAndRole, accessor, target, times, seenAt } = delivery;
    const now = this.#deps.clock.now();
    const served: ServedReport = {
      kind: 'delivered-by-another',
      ...podAndRole,
      containerStartedAt: target.startedAt,
    };
    if (times.pushed === undefined) return this.#servedByAnother(delivery, served, now);
    // The time that a pod has waited for a secret says nothing about the speed of deliveries.
    if (delivery.step.kind === 'given-up') return this.#deps.report(served);
    const delivered = now - seenAt;
    this.#deps.report({ ...served, kind: 'delivered', accessor, times: { ...times, delivered } });
  }

  /**
   * Handles a pod that succeeded without a push from this controller. The controller that pushed may exit before it
   * writes the Event, and a warning would then remain the pod's last Event.
   */
  #servedByAnother(delivery: Delivery, report: ServedReport, now: number): void {
    const { seenAt, hasReported, hadNoCredential } = delivery;
    if (!hadNoCredential && !hasReported) return;
    const isLeading = this.#deps.confirmLead();
    // The init container had no credential when the delivery began. If this controller has led ever since, no other one
    // can have pushed, so the container has succeeded without any push.
    if (hadNoCredential && isLeading && seenAt > this.#leadingSince + MAX_TAKEOVER_MS) return;
    if (isLeading || hasReported) return this.#deps.report(report);
    // Estimate when the leader will have written this Event, given that it writes its queued Events one by one.
    const served = this.#servedByLeader;
    const nextWriteAt = Math.max(now, served.at(-1)?.dueAt ?? now) + EVENT_INTERVAL_MS;
    served.push({
      report,
      dueAt: Math.min(nextWriteAt, now + EVENT_QUEUE_LENGTH * EVENT_INTERVAL_MS),
    });
    if (served.length > EVENT_QUEUE_LENGTH) served.shift();
  }
}

function isSilentTooLong(
  { pod, target, hadNoCredential, failedConnections }: Delivery,
  { isRefused }: ConnectionFailure,
  now: number,
): boolean {
  const { count = 0, since = now } = failedConnections ?? {};
  const silentMs = now - since;
  const isDoubtful = target.connectsFrom && (!hadNoCredential || isRefused);
  if (isDoubtful || pod.facts.failure?.reason === 'bad-settings')
    return silentMs >= DOUBTFUL_MS_BEFORE_REPORT;
  return count >= FAILED_CONNECTIONS_BEFORE_REPORT || silentMs >= FAILING_MS_BEFORE_REPORT;
}

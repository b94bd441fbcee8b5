import type { Clock } from '../../../shared/base/clock.ts';
import { forEachInSlices } from '../../../shared/base/time-slices.ts';
import { namespaceLabeler } from '../../../shared/telemetry/metrics/app-namespaces.ts';
import type { DeliveryStep, Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import { INTERCEPTIONS } from '../../../shared/wire/problems/starting/delays.ts';
import { ownerOf, type Symptom } from '../../../shared/wire/problems/starting-pods.ts';
import type { Role } from '../../../shared/wire/role.ts';
import { FAILURE_REASONS } from '../../../shared/wire/termination.ts';
import { lacksContainer, severityAt, symptomOf } from '../classify.ts';
import { isNormalAtStart } from '../eligibility.ts';
import {
  type DeliveryReport,
  type WaitingPod,
  type WaitReason,
  waitReasonOf,
} from './delivery-report.ts';

type DeliveryMetrics = Metrics['delivery'];

type DeliveredReport = Extract<DeliveryReport, { kind: 'delivered' }>;

/** After these answers the push has not failed: the container had a token already, or got one and has a problem with a secret. */
const LOGGED_IN: readonly WaitReason[] = ['done', 'write-failed'];

/**
 * Returns a function that counts reports in the metrics. An AppRole becomes a label value only after Vault has issued a
 * secret_id for it, so that pods cannot create series by making up names. An app's mistake is not counted as a
 * failure, because `pods_stuck` reports it to the app's team.
 */
export function metricsReporter(
  metrics: DeliveryMetrics,
  clock: Clock,
): (report: DeliveryReport) => void {
  initializeSeries(metrics, '');
  for (const certainty of Object.keys(INTERCEPTIONS)) metrics.interceptions.inc({ certainty }, 0);
  for (const reason of FAILURE_REASONS) metrics.initFailures.inc({ reason }, 0);
  return (report) => count(metrics, clock, report);
}

/** Creates the role's series at 0, because rate() and increase() miss the first event of a counter that starts at 1. */
function initializeSeries(metrics: DeliveryMetrics, approle: string): void {
  const { mints, mintFailures, pushes, pushFailures } = metrics;
  for (const counter of [mints, mintFailures, pushes, pushFailures]) counter.inc({ approle }, 0);
}

/** There can be thousands of namespaces, so all namespace roles share one label value, such as `pods/*`. */
function roleLabel(role: Role): string {
  return role.kind === 'namespace' ? `${role.mount}/*` : role.name;
}

function count(metrics: DeliveryMetrics, clock: Clock, report: DeliveryReport): void {
  const approle = 'role' in report && report.role !== undefined ? roleLabel(report.role) : '';
  switch (report.kind) {
    case 'role-accepted':
      return initializeSeries(metrics, approle);
    case 'minted':
      return metrics.mints.inc({ approle });
    case 'mint-failed':
      metrics.mints.inc({ approle });
      if (report.problem && ownerOf(report.problem, report) === 'app') return;
      return metrics.mintFailures.inc({ approle });
    case 'pushed':
      return metrics.pushes.inc({ approle });
    case 'push-failed':
      // Nothing was pushed yet, and the same token will be pushed again.
      if (report.symptom.reason === 'not-listening') return;
      if (LOGGED_IN.includes(report.symptom.reason) || ownerOf(report.symptom, report) === 'app')
        return metrics.pushes.inc({ approle });
      return countFailedPush(metrics, approle);
    case 'undelivered':
      return countFailedPush(metrics, approle);
    case 'delivered':
      return observeDurations(metrics, clock, report);
    case 'ineligible':
      if (report.lacksContainer && !report.isUpdate) metrics.missingContainers.inc();
      return;
    case 'init-failed':
      return metrics.initFailures.inc({ reason: report.failure.reason });
    case 'interception':
      return metrics.interceptions.inc({ certainty: report.certainty });
    default:
      return;
  }
}

function countFailedPush(metrics: DeliveryMetrics, approle: string): void {
  metrics.pushes.inc({ approle });
  metrics.pushFailures.inc({ approle });
}

/**
 * Records how long the delivery and each of its steps took. The container's start time comes from the node's clock, in
 * whole seconds, and everything else from this controller's clock. If the node's clock is ahead, the first step counts
 * as 0.
 */
function observeDurations(metrics: DeliveryMetrics, clock: Clock, report: DeliveredReport): void {
  // `times` holds the milliseconds from when the controller saw the init container running until each step.
  const { times, containerStartedAt } = report;
  const reached: [DeliveryStep, number | undefined][] = [
    ['minted', times.minted],
    ['pushed', times.pushed],
    ['exchanged', times.answered],
    ['confirmed', times.delivered],
  ];
  let previousMs = 0;
  for (const [step, elapsedMs] of reached) {
    if (elapsedMs === undefined) continue;
    metrics.steps.observe({ step }, Math.max(0, elapsedMs - previousMs) / 1_000);
    previousMs = elapsedMs;
  }
  if (containerStartedAt === undefined) return;
  const seenAfterMs = Math.max(0, clock.wallClock() - times.delivered - containerStartedAt);
  metrics.steps.observe({ step: 'seen' }, seenAfterMs / 1_000);
  metrics.duration.observe((seenAfterMs + times.delivered) / 1_000);
}

/** Counts the pods that have not started at each scrape. Except in `stuck`, a reason that no longer applies keeps its series, with the value 0. */
export function measureWaiting(
  metrics: Pick<Metrics, 'delivery' | 'onScrape'>,
  controller: { waitingPods(): Iterable<WaitingPod>; confirmLead(): boolean },
  clock: Clock,
  canUseVault: () => boolean,
): void {
  const { waiting, oldestWait, ineligible, withoutContainer, stuck } = metrics.delivery;
  const [waitReasons, ineligibleReasons] = [new Set<string>(), new Set<string>()];
  metrics.onScrape(async () => {
    const now = clock.now();
    controller.confirmLead();
    const groups = new Map<string, WaitLabels & { count: number; sinceMs: number }>();
    await forEachInSlices(clock, controller.waitingPods(), (pod) => {
      const labels = labelsOf(pod, now, !canUseVault());
      const key = JSON.stringify(labels);
      const group = groups.getOrInsertComputed(key, () => ({ ...labels, count: 0, sinceMs: now }));
      group.count += 1;
      group.sinceMs = Math.min(group.sinceMs, pod.sinceMs);
    });

    const labelOf = namespaceLabeler();
    for (const reason of waitReasons) {
      waiting.set({ reason }, 0);
      oldestWait.set({ reason }, 0);
    }
    for (const reason of ineligibleReasons) ineligible.set({ reason }, 0);
    withoutContainer.set(0);
    stuck.reset();
    const hasOldest = new Set<string>();
    // The oldest come first, so that a new pod can't take the label from a namespace whose alert is firing.
    for (const group of [...groups.values()].sort((a, b) => a.sinceMs - b.sinceMs)) {
      const { waiting: reason, appNamespace, count } = group;
      if (reason !== undefined) {
        waitReasons.add(reason);
        waiting.inc({ reason }, count);
        if (!hasOldest.has(reason)) oldestWait.set({ reason }, (now - group.sinceMs) / 1_000);
        hasOldest.add(reason);
      }
      if (group.ineligible) {
        ineligibleReasons.add(group.ineligible);
        ineligible.inc({ reason: group.ineligible }, count);
      }
      if (group.lacksContainer) withoutContainer.inc(count);
      if (group.stuck === undefined) continue;
      const team = appNamespace
        ? { fixed_by: 'app', app_namespace: labelOf(appNamespace) }
        : { fixed_by: 'platform', app_namespace: '' };
      stuck.inc({ reason: group.stuck, ...team }, count);
    }
  });
}

/** A pod's `reason` in each gauge that counts it. */
interface WaitLabels {
  readonly waiting: string | undefined;
  readonly ineligible: string | undefined;
  readonly stuck: string | undefined;
  readonly lacksContainer: boolean;
  /** Set if the app's own mistake has made it stick. */
  readonly appNamespace: string | undefined;
}

/** This leaves out the problem's words, which would cost a scrape too much with thousands of pods. */
function labelsOf(pod: WaitingPod, now: number, isVaultAway: boolean): WaitLabels {
  const symptom = symptomOf(pod);
  const isProblem = severityAt(symptom, pod, now) === 'problem';
  const isStuck = isProblem && !lacksContainer(symptom);
  const isOfApp = isStuck && ownerOf(symptom, { pod: pod.facts, isVaultAway }) === 'app';
  return {
    waiting: waitLabel(pod, symptom, isProblem),
    ineligible: pod.kind === 'ineligible' ? pod.reason : undefined,
    stuck: isStuck ? symptom.reason : undefined,
    lacksContainer: lacksContainer(symptom),
    appNamespace: isOfApp ? pod.facts.namespace : undefined,
  };
}

/** Returns the label `reason` of `pods_waiting`, or undefined if the pod is not waiting for a credential or a secret. */
function waitLabel(pod: WaitingPod, symptom: Symptom, isProblem: boolean): string | undefined {
  if (pod.kind === 'ineligible' && !isNormalAtStart(pod.reason)) return undefined;
  if (!isNormalAtStart(symptom.reason)) return waitReasonOf(symptom);
  // A container that has never run waits for a node, its image, or another init container.
  const { initState } = pod.facts;
  const hasRun = initState.kind !== 'waiting' || initState.hasRun;
  return pod.kind === 'waiting' || (isProblem && hasRun) ? pod.reason : undefined;
}

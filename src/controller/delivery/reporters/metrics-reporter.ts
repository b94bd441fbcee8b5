import type { Clock } from '../../../shared/base/clock.ts';
import type { DeliveryStep, Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import { FAILURE_REASONS } from '../../../shared/wire/termination.ts';
import type { Role } from '../role.ts';
import {
  CERTAINTIES,
  type DeliveryReport,
  type WaitingPod,
  waitReasonOf,
} from './delivery-report.ts';

type DeliveryMetrics = Metrics['delivery'];

type DeliveredReport = Extract<DeliveryReport, { kind: 'delivered' }>;

/**
 * Returns a function that counts reports in the metrics. An AppRole becomes a label value only after Vault has issued a
 * secret_id for it, so that pods cannot create series by making up names.
 */
export function metricsReporter(
  metrics: DeliveryMetrics,
  clock: Clock,
): (report: DeliveryReport) => void {
  initializeSeries(metrics, '');
  for (const certainty of CERTAINTIES) metrics.interceptions.inc({ certainty }, 0);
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
      return metrics.mintFailures.inc({ approle });
    case 'pushed':
      return metrics.pushes.inc({ approle });
    case 'push-failed':
      // Nothing was pushed yet, and the same token will be pushed again.
      if (report.reason.kind === 'not-listening') return;
      // The container already has its credential, like a restarted sidecar that keeps its token. That is not a failure.
      if (waitReasonOf(report.reason) === 'done') return metrics.pushes.inc({ approle });
      return countFailedPush(metrics, approle);
    case 'undelivered':
      return countFailedPush(metrics, approle);
    case 'delivered':
      return observeDurations(metrics, clock, report);
    case 'ineligible':
      return report.lacksContainer && !report.isUpdate
        ? metrics.missingContainers.inc()
        : undefined;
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

/** Counts the waiting pods at each scrape. A reason that no longer applies keeps its series, with the value 0. */
export function measureWaiting(
  metrics: Pick<Metrics, 'delivery' | 'onScrape'>,
  controller: { waitingPods(): Iterable<WaitingPod>; confirmLead(): boolean },
  clock: Clock,
): void {
  const { waiting, oldestWait, ineligible, withoutContainer } = metrics.delivery;
  const kinds = new Map<WaitingPod['reason'], WaitingPod['kind']>();
  metrics.onScrape(() => {
    const now = clock.now();
    controller.confirmLead();
    const all = [...controller.waitingPods()];
    for (const { reason, kind } of all) kinds.set(reason, kind);
    withoutContainer.set(
      all.filter((pod) => pod.kind === 'ineligible' && pod.lacksContainer).length,
    );
    const byReason = Map.groupBy(all, ({ reason }) => reason);
    for (const [reason, kind] of kinds) {
      const pods = byReason.get(reason) ?? [];
      if (kind === 'ineligible') {
        ineligible.set({ reason }, pods.length);
        continue;
      }
      const oldest = pods.reduce((since, { sinceMs }) => Math.min(since, sinceMs), now);
      waiting.set({ reason }, pods.length);
      oldestWait.set({ reason }, (now - oldest) / 1_000);
    }
  });
}

import type { Clock } from '../../../shared/base/clock.ts';
import type { PodNotice } from '../../../shared/kube/events/events-api.ts';
import { eventType } from '../../../shared/kube/events/reasons.ts';
import { subjectOf } from '../../delivery/classify.ts';
import type { DeliveryReport } from '../../delivery/reporters/delivery-report.ts';
import type { PodState } from '../../pods/pod-state.ts';
import {
  type DeliveredPod,
  FAILURES_FOR_MS,
  type Failures,
  MAX_DELIVERIES,
  MAX_FAILURE_ROWS,
  type PodFilter,
  type TimedSubject,
  timeText,
} from '../status.ts';

const MAX_WARNINGS = 1_000;

interface Warning extends Omit<Failures, 'count' | 'resolution'> {
  readonly uid: string;
  readonly kind: DeliveryReport['kind'];
  /** Why the pod was refused, if it was. */
  readonly refusal: string | undefined;
}

const RESOLUTIONS = {
  waiting: null,
  crashing: null,
  started: 'started',
  failed: 'gone',
  succeeded: 'gone',
  terminating: 'gone',
  gone: 'gone',
} as const;

/** The latest deliveries and warnings of this controller, the latest first. */
export class History {
  readonly #clock: Clock;
  readonly #deliveries: DeliveredPod[] = [];
  readonly #lateDeliveries: TimedSubject[] = [];
  readonly #warnings: Warning[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes a report, and the Event that was made of it. */
  record(report: DeliveryReport, { reason, message }: PodNotice): void {
    const now = this.#clock.wallClock();
    if (report.kind === 'delivered') {
      const { minted = 0, pushed = 0, answered = 0, delivered } = report.times;
      prepend(this.#deliveries, MAX_DELIVERIES, {
        ...subjectOf(report.pod),
        seen: timeText(now - delivered),
        // The next try may have minted already when an unanswered push turns out to have worked.
        mintedMs: Math.round(Math.min(minted, pushed)),
        pushedMs: Math.round(pushed),
        // The pod's status can arrive before the answer to the last push.
        exchangedMs: Math.round(answered < pushed ? delivered : answered),
      });
    } else if (report.kind === 'delivered-by-another' || report.kind === 'wait-ended') {
      const late = { ...subjectOf(report.pod), time: timeText(now) };
      if (this.#warnings.some(({ uid }) => uid === report.pod.uid))
        prepend(this.#lateDeliveries, MAX_DELIVERIES, late);
    } else if (
      eventType(reason) === 'Warning' &&
      'pod' in report &&
      report.kind !== 'manifest-warning'
    ) {
      const { uid } = report.pod;
      const refusal = report.kind === 'ineligible' ? report.reason : undefined;
      // Each new term reports the refused pods again, although nothing has failed a second time.
      const earlier = this.#warnings.findIndex((one) => one.uid === uid && one.refusal === refusal);
      if (refusal !== undefined && earlier >= 0) this.#warnings.splice(earlier, 1);
      const warning = { uid, kind: report.kind, refusal, time: timeText(now), message };
      prepend(this.#warnings, MAX_WARNINGS, { ...subjectOf(report.pod), ...warning });
    }
  }

  deliveries(filter: PodFilter): DeliveredPod[] {
    return this.#deliveries.filter(filter);
  }

  lateDeliveries(filter: PodFilter): TimedSubject[] {
    return this.#lateDeliveries.filter(filter);
  }

  /** Lists the open failures first. */
  failures(filter: PodFilter, stateOf: (uid: string) => PodState['kind'] | undefined): Failures[] {
    const since = timeText(this.#clock.wallClock() - FAILURES_FOR_MS);
    const recent = this.#warnings
      .filter((warning) => warning.time > since && filter(warning))
      .map(({ uid, kind, refusal: _refusal, ...warning }) => ({
        ...warning,
        // Whatever becomes of the pod, someone else may have its credential.
        resolution: kind === 'interception' ? null : RESOLUTIONS[stateOf(uid) ?? 'gone'],
      }))
      .sort((a, b) => Number(a.resolution !== null) - Number(b.resolution !== null));
    const groups = Map.groupBy(recent, ({ namespace, role }) => `${namespace} ${role}`);
    return [...groups.values()]
      .slice(0, MAX_FAILURE_ROWS)
      .flatMap(({ 0: first, length: count }) => (first ? { ...first, count } : []));
  }
}

function prepend<T>(list: T[], most: number, entry: T): void {
  if (list.unshift(entry) > most) list.pop();
}

import type { Clock } from '../../../shared/base/clock.ts';
import type { PodNotice } from '../../../shared/kube/events/events-api.ts';
import { eventType } from '../../../shared/kube/events/reasons.ts';
import { subjectOf } from '../../delivery/classify.ts';
import type { DeliveryReport } from '../../delivery/reporters/delivery-report.ts';
import {
  type DeliveredPod,
  FAILURES_FOR_MS,
  type Failures,
  MAX_DELIVERIES,
  MAX_FAILURE_ROWS,
  type PodFilter,
  timeText,
} from '../status.ts';

const MAX_WARNINGS = 1_000;

interface Warning extends Omit<Failures, 'count'> {
  readonly uid: string;
}

/** The latest deliveries and warnings of this controller, the latest first. */
export class History {
  readonly #clock: Clock;
  readonly #deliveries: DeliveredPod[] = [];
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
    } else if (
      eventType(reason) === 'Warning' &&
      'pod' in report &&
      report.kind !== 'manifest-warning'
    ) {
      const { uid } = report.pod;
      // Each new term reports the refused pods again, although nothing has failed a second time.
      if (report.kind === 'ineligible') this.#forgetWarning(uid, message);
      const warning = { ...subjectOf(report.pod), uid, time: timeText(now), message };
      prepend(this.#warnings, MAX_WARNINGS, warning);
    }
  }

  deliveries(filter: PodFilter): DeliveredPod[] {
    return this.#deliveries.filter(filter);
  }

  failures(filter: PodFilter): Failures[] {
    const since = timeText(this.#clock.wallClock() - FAILURES_FOR_MS);
    const recent = this.#warnings.filter((warning) => warning.time > since && filter(warning));
    const shown = recent.map(({ uid: _uid, ...warning }) => warning);
    const groups = Map.groupBy(shown, ({ namespace, role }) => `${namespace} ${role}`);
    return [...groups.values()]
      .slice(0, MAX_FAILURE_ROWS)
      .flatMap(({ 0: latest, length: count }) => (latest ? { ...latest, count } : []));
  }

  #forgetWarning(uid: string, message: string): void {
    const index = this.#warnings.findIndex((one) => one.uid === uid && one.message === message);
    if (index >= 0) this.#warnings.splice(index, 1);
  }
}

function prepend<T>(list: T[], most: number, entry: T): void {
  if (list.unshift(entry) > most) list.pop();
}

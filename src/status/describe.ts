/** The words that the page and the terminal share. */
import { formatDuration } from '../base/duration.ts';
import {
  type ControllerStatus,
  type DeliveredPod,
  FAILURES_FOR_MS,
  MOST_FAILURE_ROWS,
  type PodGroups,
  type Severity,
  type Status,
} from './status.ts';

export interface Verdict {
  readonly severity: Severity | 'ok';
  readonly text: string;
}

export const MARKS: Readonly<Record<Verdict['severity'], string>> = {
  ok: '✓',
  notice: '…',
  warning: '!',
  problem: '✗',
};

/** The one thing to know first. */
export function headline(status: Status, isFiltered: boolean): Verdict {
  const { leader, source, waiting, expiring, controllers } = status;
  const pod = isFiltered ? 'matching pod' : 'pod';
  if (leader === null) {
    return { severity: 'problem', text: 'There is no leader, so new pods get no credentials' };
  }
  const ofLeader = controllers.find((one) => one.pod === leader.pod);
  if (ofLeader?.unreachable) {
    const text = `Cannot reach the leader, ${leader.pod}, which alone knows whether pods are waiting`;
    return { severity: 'warning', text };
  }
  if (leader.pod !== source) {
    const text = `${source} is a standby. Only the leader, ${leader.pod}, knows which pods are waiting`;
    return { severity: 'notice', text };
  }
  if (waiting.problems > 0) {
    const pods = counted(waiting.problems, `${pod} is`, `${pod}s are`);
    return { severity: 'problem', text: `${pods} stuck without a credential` };
  }
  const failing = ofLeader?.checks.find(({ problem }) => problem !== null);
  if (failing) return { severity: 'problem', text: `The leader is not ready: ${failing.problem}` };
  if (expiring.groups[0] !== undefined) {
    const pods = counted(expiring.count, `${pod} has`, `${pod}s have`);
    const text = `${pods} a secret or token that has expired or soon will`;
    return { severity: expiring.groups[0].severity, text };
  }
  const unwell = controllers.filter((one) => stateOf(one, status).severity !== 'ok');
  if (unwell.length > 0) {
    const which = counted(unwell.length, 'controller needs', 'controllers need');
    return { severity: 'warning', text: `No ${pod} is stuck, but ${which} attention` };
  }
  return { severity: 'ok', text: `No ${pod} is stuck` };
}

export function stateOf(controller: ControllerStatus, { leader }: Status): Verdict {
  const { pod, unreachable, checks, credentials } = controller;
  const text = pod === leader?.pod ? 'leader' : 'standby';
  if (unreachable !== null) return { severity: 'warning', text: 'no answer' };
  if (checks.some(({ problem }) => problem !== null)) {
    return { severity: 'problem', text: `${text}, not ready` };
  }
  return { severity: credentials.some((one) => one.expiresSoon) ? 'warning' : 'ok', text };
}

/** Undefined unless this controller has taken over from another. */
export function takeover(pod: string, { leader, time }: Status): string | undefined {
  if (leader?.pod !== pod || leader.previous === null) return undefined;
  return `took over ${between(leader.since, time)} ago from ${leader.previous}`;
}

/** A new leader does not know the failures from before its time. */
export function failuresTitle({ leader, time, failures }: Status): string {
  const isNew = leader !== null && Date.parse(time) - Date.parse(leader.since) < FAILURES_FOR_MS;
  const cut = failures.length < MOST_FAILURE_ROWS ? '' : ` (the latest ${MOST_FAILURE_ROWS} rows)`;
  return `Failures ${isNew ? 'under this leader' : 'in the last hour'}${cut}`;
}

export function omitted({ omittedGroups }: PodGroups): string | undefined {
  if (omittedGroups === 0) return undefined;
  return `${counted(omittedGroups, 'more cause')}: use the filter to see the rest.`;
}

/** Of the times until the exchange, by nearest rank. */
export function percentile(deliveries: readonly DeliveredPod[], percent: number): number {
  const sorted = deliveries.map(({ exchangedMs }) => exchangedMs).sort((a, b) => a - b);
  return sorted[Math.ceil((sorted.length * percent) / 100) - 1] ?? 0;
}

export function deliveryTimes(deliveries: readonly DeliveredPod[]): string | undefined {
  if (deliveries.length === 0) return undefined;
  const [median, p99] = [50, 99].map((percent) => ms(percentile(deliveries, percent)));
  return `median ${median}, p99 ${p99}, over ${counted(deliveries.length, 'delivery', 'deliveries')}`;
}

export function ms(value: number): string {
  return `${number(value)} ms`;
}

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${number(count)} ${count === 1 ? one : many}`;
}

/** With commas. `toLocaleString` would load megabytes of locale data into the controller. */
export function number(value: number): string {
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ',');
}

export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const DAY_SECONDS = 86_400;

export function between(from: string, to: string): string {
  const seconds = Math.max(1, Math.round((Date.parse(to) - Date.parse(from)) / 1_000));
  if (seconds < 2 * DAY_SECONDS) return formatDuration(seconds * 1_000);
  return counted(Math.floor(seconds / DAY_SECONDS), 'day');
}

export function waitingFor(since: string, now: string): string {
  return `waiting for ${between(since, now)}`;
}

export function timeLeft(expires: string | null, now: string): string {
  if (expires === null) return 'never expires';
  return expires > now ? `${between(now, expires)} left` : `expired ${between(expires, now)} ago`;
}

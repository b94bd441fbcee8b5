/** The words that the page and the terminal share. */

import { formatDuration } from '../../shared/base/duration.ts';
import { asHeadline } from '../../shared/base/explanation.ts';
import { SEVERITY_RANK, type Severity, type Subject } from '../../shared/wire/problems/problem.ts';
import {
  type CheckStatus,
  type ControllerStatus,
  type DeliveredPod,
  FAILURES_FOR_MS,
  MAX_FAILURE_ROWS,
  type PodGroup,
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

export function checkVerdict({ kind, time, isOverdue }: CheckStatus, now: string): Verdict {
  const age = between(time, now);
  return isOverdue
    ? { severity: 'warning', text: `${kind}: some have not been checked for ${age}` }
    : { severity: 'ok', text: `${kind}: the oldest check is ${age} old` };
}

/** A group of pods, and how to describe the time of each. */
export interface ShownGroup extends PodGroup {
  /** What it counts, if not pods. */
  readonly unit?: 'workload';
  readonly when: (time: string) => string;
}

export interface ShownGroups {
  readonly groups: readonly ShownGroup[];
  readonly omittedGroups: number;
}

export function waitingGroups({ waiting, time }: Status): ShownGroups {
  const groups = waiting.groups.map((group) => {
    const state = group.lacksContainer ? 'known' : 'waiting';
    return { ...group, when: (since: string) => `${state} for ${between(since, time)}` };
  });
  return { ...waiting, groups };
}

/** All that is known about the secrets of running pods, the most severe first. */
export function runningGroups({ stale, expiring, time: now }: Status): ShownGroups {
  const sinceOrIn = (time: string) =>
    time > now ? `in ${between(now, time)}` : `for ${between(time, now)}`;
  const groups = [
    ...stale.groups.map((group) => ({ ...group, when: sinceOrIn })),
    ...expiring.groups.map((group) => ({ ...group, when: (end: string) => timeLeft(end, now) })),
  ].sort((a, b) => SEVERITY_RANK[a.severity] - SEVERITY_RANK[b.severity]);
  return { groups, omittedGroups: expiring.omittedGroups + stale.omittedGroups };
}

export function rolloutGroups({ rollouts, time }: Status): ShownGroups {
  const { groups = [], omittedGroups = 0 } = rollouts ?? {};
  const when = (since: string) => `for ${between(since, time)}`;
  return { groups: groups.map((group) => ({ ...group, when, unit: 'workload' })), omittedGroups };
}

export function rolloutQueue({ rollouts }: Status): string | undefined {
  if (!rollouts?.waitingForTurn) return undefined;
  const waiting = counted(
    rollouts.waitingForTurn,
    'workload waits for its turn',
    'workloads wait for their turn',
  );
  return `${waiting}. rollouts.maxConcurrent limits how many one change updates at once.`;
}

export function stateOf(controller: ControllerStatus, { leader }: Status): Verdict {
  const { pod, unreachable, checks, credentials, unfit } = controller;
  const text = pod === leader?.pod ? 'leader' : 'standby';
  if (unreachable !== null) return { severity: 'warning', text: 'no answer' };
  if (checks.some(({ problem }) => problem !== null)) {
    return { severity: 'problem', text: `${text}, not ready` };
  }
  if (unfit) {
    // A firewall between the controllers need not keep them from the pods.
    return {
      severity: unfit.reason === 'nodes' ? 'warning' : 'problem',
      text: `${text}, unfit to lead`,
    };
  }
  if (controller.memory?.some(({ warning }) => warning))
    return { severity: 'warning', text: `${text}, low on memory` };
  return { severity: credentials.some((one) => one.expiresSoon) ? 'warning' : 'ok', text };
}

/** When a controller has stepped down, why it is unfit to lead, and whether it is low on memory. */
export function fitnessOf(
  { unfit, steppedAside: aside, memory = [] }: ControllerStatus,
  { time }: Status,
): string[] {
  return [
    ...(aside
      ? [`stepped down ${between(aside.time, time)} ago, because it ${aside.message}`]
      : []),
    ...[unfit, ...memory.map(({ warning }) => warning)].flatMap((one) =>
      one ? [one.message, `→ ${one.remedy}`] : [],
    ),
  ];
}

/** Undefined unless this controller has taken over from another. */
export function takeover(pod: string, { leader, time }: Status): string | undefined {
  if (leader?.pod !== pod || leader.previous === null) return undefined;
  return `took over ${between(leader.since, time)} ago from ${leader.previous}`;
}

/** A new leader does not know the failures from before its time. */
export function failuresTitle({ leader, time, failures }: Status): string {
  const isNew = leader !== null && Date.parse(time) - Date.parse(leader.since) < FAILURES_FOR_MS;
  const cut = failures.length < MAX_FAILURE_ROWS ? '' : ` (the latest ${MAX_FAILURE_ROWS} rows)`;
  return `Failures ${isNew ? 'under this leader' : 'in the last hour'}${cut}`;
}

/** The role of a pod, and then the other words. A pod that lacks our init container may name no role. */
export function withRole({ role }: Pick<Subject, 'role'>, ...words: string[]): string[] {
  return role === '' ? words : [`role ${role}`, ...words];
}

export function omitted({ omittedGroups }: ShownGroups): string | undefined {
  return notShown(omittedGroups, 'cause');
}

export function notShown(count: number, noun: string): string | undefined {
  if (count <= 0) return undefined;
  return `${counted(count, `more ${noun}`)}: use the filter to see the rest.`;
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

/** A message keeps its case if it begins with a path, or with the files or variables that end the group's id. */
export function titleOf({ id, reason, message }: PodGroup): string {
  return message.startsWith(`${id.slice(reason.length + 1)}:`) ? message : asHeadline(message);
}

const DAY_SECONDS = 86_400;

export function between(from: string, to: string): string {
  const seconds = Math.max(1, Math.round((Date.parse(to) - Date.parse(from)) / 1_000));
  if (seconds < 2 * DAY_SECONDS) return formatDuration(seconds * 1_000);
  return counted(Math.floor(seconds / DAY_SECONDS), 'day');
}

export function timeLeft(expires: string | null, now: string): string {
  if (expires === null) return 'never expires';
  return expires > now ? `${between(now, expires)} left` : `expired ${between(expires, now)} ago`;
}

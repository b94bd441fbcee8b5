/** The words that the page and the terminal share. */

import { formatDuration } from '../../shared/base/duration.ts';
import { SEVERITY_RANK, type Severity, type Subject } from '../../shared/wire/problems/problem.ts';
import {
  type CheckStatus,
  type CountedList,
  type DeliveredPod,
  FAILURES_FOR_MS,
  type Failures,
  MAX_FAILURE_ROWS,
  POD_STATES,
  type PodGroup,
  type ShownState,
  type Status,
} from './status.ts';

/** One line about something that may also be fine. A `Problem` is one. */
export interface Summary {
  readonly severity: Severity | 'ok';
  readonly message: string;
}

export const MARKS: Readonly<Record<Summary['severity'], string>> = {
  ok: '✓',
  notice: '…',
  warning: '!',
  problem: '✗',
};

export function checkSummary({ kind, time, isOverdue }: CheckStatus, now: string): Summary {
  const age = between(time, now);
  return isOverdue
    ? { severity: 'warning', message: `${kind}: some have not been checked for ${age}` }
    : { severity: 'ok', message: `${kind}: the oldest check is ${age} old` };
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

export function failedGroups({ failed, time }: Status): ShownGroups {
  const { groups = [], omittedGroups = 0 } = failed ?? {};
  const when = (end: string) => `failed ${between(end, time)} ago`;
  return { groups: groups.map((group) => ({ ...group, when })), omittedGroups };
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

const POD_SUMMARIES: Readonly<Record<ShownState, Summary & { readonly many: string }>> = {
  starting: { severity: 'notice', message: 'is starting', many: 'are starting' },
  unchecked: {
    severity: 'notice',
    message: 'has started, but the leader has not checked its secrets',
    many: 'have started, but the leader has not checked their secrets',
  },
  healthy: { severity: 'ok', message: 'has its secrets', many: 'have their secrets' },
  failed: {
    severity: 'notice',
    message: 'has failed, but not while fetching its secrets',
    many: 'have failed, but not while fetching their secrets',
  },
  terminating: { severity: 'notice', message: 'is terminating', many: 'are terminating' },
  ended: { severity: 'notice', message: 'has finished', many: 'have finished' },
};

/** Names the pods without a problem if the filter leaves only a few, and otherwise counts them. */
export function otherPods({ otherPods: list }: Status, isFiltered: boolean): Summary[] {
  if (list === undefined) return [];
  const total = Object.values(list.counts).reduce((sum, count) => sum + count, 0);
  return POD_STATES.flatMap((state) => {
    const { severity, message, many } = POD_SUMMARIES[state];
    if (isFiltered && total === list.pods.length) {
      return list.pods
        .filter((pod) => pod.state === state)
        .map((pod) => ({ severity, message: `${pod.namespace}/${pod.name} ${message}` }));
    }
    const count = list.counts[state];
    return count ? { severity, message: counted(count, `pod ${message}`, `pods ${many}`) } : [];
  });
}

/** Undefined unless a failure has ended. */
export function resolutionOf({ resolution }: Failures): Summary | undefined {
  if (resolution === 'started') return { severity: 'ok', message: 'resolved: the pod has started' };
  if (resolution === 'gone') return { severity: 'notice', message: 'over: the pod has ended' };
  return undefined;
}

const LATE_PODS_NAMED = 3;

export function lateDeliveries({ lateDeliveries: all, time: now }: Status): string | undefined {
  if (all.length === 0) return undefined;
  const pods = all
    .slice(0, LATE_PODS_NAMED)
    .map(({ namespace, name, time }) => `${namespace}/${name} (${between(time, now)} ago)`);
  const more = all.length > pods.length ? `, and ${number(all.length - pods.length)} more` : '';
  return `delivered after a failure: ${pods.join(', ')}${more}`;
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

/** More healthy entries than this would bury the problems, so they are only counted. */
const MAX_HEALTHY = 10;

export interface ShownList<Entry> {
  readonly entries: readonly Entry[];
  /** Sentences that count the other entries. */
  readonly notes: readonly string[];
}

/** Shortens a list that grows with the cluster. */
export function shorten<Entry>(
  { count, healthy }: CountedList,
  all: readonly Entry[],
  words: { readonly noun: string; readonly areHealthy: string },
): ShownList<Entry> {
  const hidden = healthy > MAX_HEALTHY ? healthy : 0;
  const entries = all.slice(0, count - hidden);
  const notes = [
    notShown(count - hidden - entries.length, words.noun),
    hidden > 0 &&
      `${number(hidden)} ${words.noun}s ${words.areHealthy}. To see one, filter by its name.`,
  ];
  return { entries, notes: notes.filter((note) => typeof note === 'string') };
}

function notShown(count: number, noun: string): string | undefined {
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

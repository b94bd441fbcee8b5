/** The lines at the top of the page and of the terminal. */

import type { Remedy } from '../../shared/base/advice.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { capitalized } from '../../shared/base/explanation.ts';
import { between, type Summary } from './describe.ts';
import { listProblems, VAULT_CHECK, vaultOutage } from './problems.ts';
import { isOfLeader, remedyFields, type Status, timeText } from './status.ts';

/** An update takes up to three seconds if a controller is slow. Older data is no longer shown as current. */
export const CURRENT_FOR_MS = 5_000;

/** The first line, and what to do about it. */
export interface Headline extends Summary {
  /** Only if no card or group has it. */
  readonly remedy?: string;
  /** The commands in `remedy`. */
  readonly commands?: readonly string[];
  /** Raw errors, which the page shows only on request. */
  readonly details?: string;
}

export interface Overview extends Headline {
  /** The other problems, the most serious first, and then what works. */
  readonly more: readonly Summary[];
}

/** Why the latest status is not current, and how old it is. */
export interface Outdated {
  readonly why: Headline;
  readonly ageMs: number;
}

export const NO_ANSWER_YET: Headline = {
  severity: 'warning',
  message: 'No current data: waiting for an answer',
};

/** This is a problem and not a warning, because no new pod gets its credential if the controllers are down. */
export function noControllerResponds(error: unknown, remedy: Remedy): Headline {
  const message = 'No controller responds';
  return { severity: 'problem', message, ...remedyFields(remedy), details: messageOf(error) };
}

/** The one thing to know first. */
export function headline(status: Status, isFiltered: boolean): Overview {
  const [first, ...others] = problemLines(status, isFiltered);
  const matchesNothing = isFiltered && isOfLeader(status) && listsNothing(status);
  const unmatched = matchesNothing ? [nothingMatches(status)] : [];
  if (first) return { ...first, more: [...others, ...unmatched, ...whatWorks(status)] };
  const summary = unmatched[0] ?? { severity: 'ok', message: `No ${podWord(isFiltered)} is stuck` };
  return { ...summary, more: whatWorks(status) };
}

/** Replaces the headline of old data. Its problems stay, but it can no longer say that something works. */
export function outdatedHeadline(status: Status, isFiltered: boolean, why: Headline): Overview {
  const problems = problemLines(status, isFiltered);
  const [first, ...others] = problems;
  // An outage often delays the answers too, and its remedy is shown only while it comes first.
  const isOutage = first?.severity === 'problem' && first.remedy !== undefined;
  if (isOutage && why.severity !== 'problem') return { ...first, more: [why, ...others] };
  return { ...why, more: problems };
}

export function ageOfData(status: Status, ageMs: number): string {
  return `The data below is ${between(status.time, aged(status, ageMs).time)} old`;
}

const WITHOUT_SECTION = new Set(['vault-outage', 'no-leader', 'leader-unreachable', 'standby']);

function problemLines(status: Status, isFiltered: boolean): Headline[] {
  return listProblems(status, podWord(isFiltered)).map(({ severity, message, remedy, reason }) => ({
    severity,
    message: capitalized(message),
    ...(WITHOUT_SECTION.has(reason) && remedyFields(remedy)),
  }));
}

function podWord(isFiltered: boolean): string {
  return isFiltered ? 'matching pod' : 'pod';
}

/** Every age in a status counts from its `time`. */
export function aged(status: Status, ageMs: number): Status {
  return { ...status, time: timeText(Date.parse(status.time) + ageMs) };
}

function whatWorks(status: Status): Summary[] {
  const { source, controllers, waiting } = status;
  if (!isOfLeader(status)) return [];
  const checks = controllers.find(({ pod }) => pod === source)?.checks ?? [];
  // The leader's requests fail some seconds before it is sure of an outage. Those failures and a sealed Vault have no
  // topic, so their group's id is just the reason. A pod that can't reach Vault has a topic, and casts no doubt.
  const isInDoubt =
    checks.some(({ name, problem }) => name === VAULT_CHECK && problem !== null) ||
    waiting.groups.some(({ id }) => id === 'vault-unavailable');
  if (isInDoubt || vaultOutage(status)) return [];
  return [{ severity: 'ok', message: `Vault is reachable, and the leader is ${source}` }];
}

function nothingMatches({ otherPods }: Status): Summary {
  const pods = otherPods ? 'the pods that use Vault' : 'pods with a problem or a recent delivery';
  const message = `Nothing matches the filter. It searches the names and roles of ${pods}. For a secret's path, run kubernetes-vault uses PATH`;
  return { severity: 'notice', message };
}

function listsNothing(status: Status): boolean {
  const { waiting, failed, expiring, stale, writers, rollouts, revisions, rotations } = status;
  const counted = [waiting, failed, expiring, stale, writers, rollouts, revisions, rotations];
  const listed = [status.otherPods?.pods, status.deliveries, status.failures];
  return !counted.some((list) => list?.count) && !listed.some((list) => list?.length);
}

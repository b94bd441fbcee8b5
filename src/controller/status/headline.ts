/** The lines at the top of the page and of the terminal. */

import { capitalized } from '../../shared/base/explanation.ts';
import { between, type Summary } from './describe.ts';
import { listProblems, VAULT_CHECK, vaultOutage } from './problems.ts';
import { isOfLeader, type Status, timeText } from './status.ts';

/** An update takes up to three seconds if a controller is slow. Older data is no longer shown as current. */
export const CURRENT_FOR_MS = 5_000;

export interface Overview extends Summary {
  /** Only if no card or group has it. */
  readonly remedy?: string | undefined;
  /** The other problems, the most serious first, and then what works. */
  readonly more: readonly Summary[];
}

/** The one thing to know first. */
export function headline(status: Status, isFiltered: boolean): Overview {
  const pod = isFiltered ? 'matching pod' : 'pod';
  const problems = listProblems(status, pod).map((one) => ({
    ...one,
    message: capitalized(one.message),
  }));
  const [first, ...others] = problems;
  const matchesNothing = isFiltered && isOfLeader(status) && listsNothing(status);
  const unmatched = matchesNothing ? [nothingMatches(status)] : [];
  if (first === undefined) {
    const summary = unmatched[0] ?? { severity: 'ok', message: `No ${pod} is stuck` };
    return { ...summary, more: whatWorks(status) };
  }
  const { severity, message, remedy, reason } = first;
  const more = [...others, ...unmatched, ...whatWorks(status)];
  return {
    severity,
    message,
    more,
    ...(WITHOUT_SECTION.has(reason) && { remedy: String(remedy) }),
  };
}

const WITHOUT_SECTION = new Set(['vault-outage', 'no-leader', 'leader-unreachable', 'standby']);

/** Replaces the headline of old data. Its problems stay, but it can no longer say that something works. */
export function outdatedHeadline(status: Status, why: Summary, ageMs: number): Overview {
  const age = `The data below is ${between(status.time, aged(status, ageMs).time)} old`;
  const problems = listProblems(status).map(({ severity, message }) => ({
    severity,
    message: capitalized(message),
  }));
  return { ...why, more: [{ severity: 'notice', message: age }, ...problems] };
}

/** Every age in a status counts from its `time`. */
export function aged(status: Status, ageMs: number): Status {
  return { ...status, time: timeText(Date.parse(status.time) + ageMs) };
}

function whatWorks(status: Status): Summary[] {
  const { source, controllers, waiting } = status;
  if (!isOfLeader(status)) return [];
  const checks = controllers.find(({ pod }) => pod === source)?.checks ?? [];
  // Pods notice an outage some seconds before the leader is sure of it.
  const isInDoubt =
    checks.some(({ name, problem }) => name === VAULT_CHECK && problem !== null) ||
    waiting.groups.some(({ reason }) => reason === 'vault-unavailable');
  if (isInDoubt || vaultOutage(status)) return [];
  return [{ severity: 'ok', message: `Vault is reachable, and the leader is ${source}` }];
}

function nothingMatches({ otherPods }: Status): Summary {
  const pods = otherPods ? 'the pods that use Vault' : 'pods with a problem or a recent delivery';
  const message = `Nothing matches the filter. It searches the names and roles of ${pods}. For a secret's path, run kubernetes-vault uses PATH`;
  return { severity: 'notice', message };
}

function listsNothing(status: Status): boolean {
  const { waiting, expiring, stale, writers, rollouts, revisions, rotations } = status;
  const counted = [waiting, expiring, stale, writers, rollouts, revisions, rotations];
  const listed = [status.otherPods?.pods, status.deliveries, status.failures];
  return !counted.some((list) => list?.count) && !listed.some((list) => list?.length);
}

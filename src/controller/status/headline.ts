import { asHeadline } from '../../shared/base/explanation.ts';
import type { Verdict } from './describe.ts';
import { listProblems } from './problems.ts';
import type { Status } from './status.ts';

const WHAT_FILTERS_SEARCH =
  "It searches the names and roles of pods with a problem or a recent delivery. For a secret's path, run kubernetes-vault uses PATH";

/** The one thing to know first. */
export function headline(status: Status, isFiltered: boolean): Verdict {
  const pod = isFiltered ? 'matching pod' : 'pod';
  const [first] = listProblems(status, pod);
  if (first) return { severity: first.severity, text: asHeadline(first.message) };
  if (isFiltered && listsNothing(status))
    return { severity: 'notice', text: `Nothing matches the filter. ${WHAT_FILTERS_SEARCH}` };
  return { severity: 'ok', text: `No ${pod} is stuck` };
}

function listsNothing(status: Status): boolean {
  const { waiting, expiring, stale, writers, rollouts, revisions, rotations } = status;
  const lists = [waiting, expiring, stale, writers, rollouts, revisions, rotations];
  return (
    !lists.some((list) => list?.count) && status.deliveries.length + status.failures.length === 0
  );
}

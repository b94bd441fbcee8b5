/**
 * Warns before `delete_version_after` deletes a KV version that a sidecar or a writer uses. Every answer includes the
 * deletion time, whether the setting is on the secret or on its mount. Times are on the monotonic clock.
 */

import type { Clock } from '../../../shared/base/clock.ts';
import { fields, time } from '../../../shared/base/json.ts';
import { deletionWarningAt } from '../../../shared/wire/life.ts';
import type { LocalProblem, UnnamedProblem } from '../../base/problems.ts';
import { type SecretAnswer, secretVersionOf } from '../read/answer.ts';

/** The warning waits this long for the read at `deletionCheckAt`. */
const CHECK_TAKES_MS = 10_000;

/** Returns when to read the secret at the latest, so that a version that has been superseded causes no warning. */
export function deletionCheckAt(answer: SecretAnswer | undefined, clock: Clock): number {
  const { warnAt = -Infinity } = deletionOf(answer, clock) ?? {};
  return warnAt > clock.now() ? warnAt : Infinity;
}

export function deletionWarning(
  answer: SecretAnswer | undefined,
  clock: Clock,
): UnnamedProblem | undefined {
  const deletion = deletionOf(answer, clock);
  if (deletion === undefined) return undefined;
  const { warnAt, deletesAt } = deletion;
  return { reason: 'deletion-scheduled', reportFrom: warnAt + CHECK_TAKES_MS, time: deletesAt };
}

/** Drops the warnings once the secret is reported as missing. Any earlier, the pod would seem to have recovered. */
export function withoutPastDeletions(
  problems: readonly LocalProblem[],
  now: number,
): LocalProblem[] {
  const isMissing = problems.some(
    ({ reason, reportFrom }) =>
      (reason === 'missing' || reason === 'entry-missing') && reportFrom <= now,
  );
  return problems.filter(({ reason }) => !isMissing || reason !== 'deletion-scheduled');
}

function deletionOf(
  answer: SecretAnswer | undefined,
  clock: Clock,
): { readonly warnAt: number; readonly deletesAt: number } | undefined {
  const deletesAt = time(fields(fields(answer?.json['data'])['metadata'])['deletion_time']);
  const version = answer && secretVersionOf(answer);
  if (deletesAt === undefined || version === undefined) return undefined;
  const offset = clock.now() - clock.wallClock();
  return {
    warnAt: deletionWarningAt(version.createdAt, deletesAt) + offset,
    deletesAt: deletesAt + offset,
  };
}

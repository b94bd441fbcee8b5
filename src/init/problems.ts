import type { Clock } from '../base/clock.ts';
import {
  fitProblems,
  PROBLEM_REASONS,
  type ProblemReason,
  type SecretProblem,
} from '../wire/secret-problem.ts';

/** Something that keeps one file or variable from being current. Its times are on the clock. */
export interface NoticedProblem {
  readonly reason: ProblemReason;
  readonly name: string;
  /** The problem counts only from then on, which can be in the future. */
  readonly since: number;
  /** The time in its message, if that is not `since`. */
  readonly time?: number;
  /** Whether the app cannot work, so that the pod must leave its Services. */
  readonly isFatal?: boolean;
}

/** Vault can be away for this long without a Warning, such as while it elects a leader. */
export const OUTAGE_GRACE_MS = 30_000;

/** A little longer than the default period of probes, so that the kubelet sees each warning. */
const WARNING_MS = 12_000;
/** The kubelet records 25 Warnings for a pod, and then one in five minutes, so the first one can be lost. */
const FIRST_REPEAT_MS = 5 * 60_000;
/** Events expire after an hour. */
const REPEAT_MS = 30 * 60_000;

/** The problems that count now, one for each reason, as they are told to others. */
export function currentProblems(noticed: readonly NoticedProblem[], clock: Clock): SecretProblem[] {
  const now = clock.now();
  const problems = PROBLEM_REASONS.flatMap((reason) => {
    const all = noticed.filter((one) => one.reason === reason && one.since <= now);
    if (all.length === 0) return [];
    const times = all.map(({ since, time = since }) => time);
    const isChange = reason === 'variable-expired' || reason === 'variable-outdated';
    const at = clock.wallClock() - now + (isChange ? Math.max(...times) : Math.min(...times));
    const names = [...new Set(all.map(({ name }) => name))];
    return { reason, names, time: Math.round(at / 1_000) * 1_000 };
  });
  return fitProblems(problems);
}

/**
 * How to answer a readiness probe. It depends on the time alone, since anyone can send one. A failed probe cannot say
 * why it fails, so a fatal problem is a warning first.
 * @param startedAt when this run of the sidecar began to answer
 */
export function readinessOf(
  noticed: readonly NoticedProblem[],
  startedAt: number,
  now: number,
): 'ready' | 'warn' | 'unready' {
  // A new run begins with the warning, too. It must pass its startup probe, or the kubelet would stop it, and the
  // leases of all other secrets would be revoked.
  const ageOf = ({ since }: NoticedProblem) => now - Math.max(since, startedAt);
  if (noticed.some((one) => one.isFatal && ageOf(one) >= WARNING_MS)) return 'unready';
  const isDue = (problem: NoticedProblem) => {
    const ageMs = ageOf(problem);
    const sinceLastMs =
      ageMs < REPEAT_MS && ageMs >= FIRST_REPEAT_MS ? ageMs - FIRST_REPEAT_MS : ageMs % REPEAT_MS;
    return ageMs >= 0 && sinceLastMs < WARNING_MS;
  };
  return noticed.some(isDue) ? 'warn' : 'ready';
}

/**
 * The sidecar reports problems with its secrets through its readiness probe. It can pass a probe with a warning, which
 * the kubelet records as a Warning Event on the pod.
 */
import type { Clock } from '../../shared/base/clock.ts';
import { roundRobin } from '../../shared/base/round-robin.ts';
import { commonDetails } from '../../shared/wire/entry-problem.ts';
import type { ProblemsBySecret } from '../../shared/wire/failing-secrets.ts';
import {
  type ProblemReason,
  REPORTED_BY_PODS,
} from '../../shared/wire/problems/reported-by-pods.ts';
import { namespaceOf } from '../../shared/wire/secret-changes.ts';
import {
  fitProblems,
  groupProblems,
  type SecretProblem,
} from '../../shared/wire/secret-problem.ts';

/**
 * A problem that keeps one file or variable from being current, as this process records it before reporting it. Its
 * times are on the monotonic clock.
 */
export interface LocalProblem extends Omit<SecretProblem, 'names' | 'time' | 'secrets'> {
  readonly name: string;
  /** For a writer, the real Secret, as `NAMESPACE/NAME`. */
  readonly secret?: string;
  /** The problem is reported only from this time on, which can be in the future. */
  readonly reportFrom: number;
  /** The time to show in the problem's message. It defaults to `reportFrom`. */
  readonly time?: number;
  /** Whether the app cannot work because of the problem. The pod then becomes unready, and leaves its Services. */
  readonly isFatal?: boolean;
}

/** A problem that is not yet attributed to a file, a variable or a Secret. */
export type UnnamedProblem = Omit<LocalProblem, 'name'>;

/**
 * Vault may be unavailable for this long, for example during a leader election, before the pod gets a Warning Event.
 */
export const OUTAGE_GRACE_MS = 30_000;
/** A rejection is reported only after this time, because a lagging Vault standby can briefly reject valid requests. */
export const REJECTION_GRACE_MS = 5_000;

export function graceMsOf(reason: ProblemReason): number {
  return REPORTED_BY_PODS[reason].isOutage ? OUTAGE_GRACE_MS : REJECTION_GRACE_MS;
}

/**
 * How long probes are answered with a warning. It exceeds the default probe period, so the kubelet sees each warning.
 */
const WARNING_DURATION_MS = 12_000;
/**
 * When a warning is first repeated. This is early because the first warning can be lost: after 25 Warning Events for a
 * pod, the kubelet records only one every five minutes.
 */
const FIRST_REPEAT_MS = 5 * 60_000;
/** Warnings are repeated at this interval, because Kubernetes deletes Events after an hour. */
const REPEAT_MS = 30 * 60_000;

/** Returns the problems that have already begun, merged into one for each group, in the format that is reported. */
export function currentProblems(
  localProblems: readonly LocalProblem[],
  clock: Clock,
): SecretProblem[] {
  const now = clock.now();
  const begun = localProblems.filter(({ reportFrom }) => reportFrom <= now);
  // Only the first names fit, so a writer's namespaces take turns.
  const inTurns = roundRobin(begun, ({ secret = '' }) => namespaceOf(secret));
  const problems = groupProblems(inTurns).map((matching) => {
    const [{ reason }] = matching;
    const times = matching.map(({ reportFrom, time = reportFrom }) => time);
    // An outdated variable is reported with its latest change. Other problems are reported with their earliest time.
    const useLatest = REPORTED_BY_PODS[reason].endsWithRestart;
    const unixMs = clock.wallClock() - now + (useLatest ? Math.max(...times) : Math.min(...times));
    const all = (of: (problem: LocalProblem) => string | readonly string[] | undefined) => [
      ...new Set(matching.flatMap((problem) => of(problem) ?? [])),
    ];
    return {
      reason,
      names: all(({ name }) => name),
      time: Math.round(unixMs / 1_000) * 1_000,
      keys: all(({ keys }) => keys),
      editors: all(({ editors }) => editors),
      entry: commonDetails(matching.map(({ entry }) => entry)),
    };
  });
  return fitProblems(problems);
}

/** A failure that is too recent to be reported still lists its Secret, or a writer's restart would look like a recovery. */
export function problemsBySecret(
  localProblems: readonly LocalProblem[],
  clock: Clock,
): ProblemsBySecret {
  const begun = localProblems.filter(
    ({ reportFrom, time = reportFrom }) => Math.min(time, reportFrom) <= clock.now(),
  );
  const groups = Map.groupBy(begun, ({ secret }) => secret);
  return new Map(
    [...groups].flatMap(([secret, problems]) =>
      secret ? [[secret, currentProblems(problems, clock)] as const] : [],
    ),
  );
}

/**
 * Decides how to answer a readiness probe. The answer depends on the time and not on earlier probes, since anyone can
 * send a probe. The kubelet does not show why a probe failed, so a fatal problem is first reported as a warning.
 * @param startedAt the time at which this run of the sidecar began to answer probes
 * @param mutedUntil the last time at which a probe could carry no warning
 */
export function readinessOf(
  localProblems: readonly LocalProblem[],
  startedAt: number,
  now: number,
  mutedUntil = -Infinity,
): 'ready' | 'warn' | 'unready' {
  // A secret can have expired when it arrives. Its warning must not be over before the first probe.
  const ageOf = ({ reportFrom }: LocalProblem) => now - Math.max(reportFrom, startedAt);
  if (localProblems.some((problem) => problem.isFatal && ageOf(problem) >= WARNING_DURATION_MS)) {
    return 'unready';
  }
  const isWarningDue = (problem: LocalProblem) => {
    const ageMs = Math.min(ageOf(problem), now - mutedUntil);
    const sinceWarningMs =
      ageMs < REPEAT_MS && ageMs >= FIRST_REPEAT_MS ? ageMs - FIRST_REPEAT_MS : ageMs % REPEAT_MS;
    return ageMs >= 0 && sinceWarningMs < WARNING_DURATION_MS;
  };
  return localProblems.some(isWarningDue) ? 'warn' : 'ready';
}

/** Determines the problems with a running pod's secrets and token, and how serious each of them is. */

import { asking, forPlatform, type Remedy } from '../../shared/base/advice.ts';
import { CA_NOTICE_MS } from '../../shared/base/certificate-chain.ts';
import { formatTime } from '../../shared/base/duration.ts';
import type { Explanation } from '../../shared/base/explanation.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { Expiry } from '../../shared/wire/expiry.ts';
import { expiresSoon } from '../../shared/wire/life.ts';
import {
  ADD_ON_CHANGE,
  CHOOSE_ON_EXPIRY,
  describeProblem,
  fitNames,
  listNames,
  type SecretProblem,
} from '../../shared/wire/secret-problem.ts';
import type { HeldSecrets } from '../pods/held-secrets.ts';
import { judge, lifeOfAnySecret, type Verdict } from '../pods/verdict.ts';
import type { TokenRisk } from '../tokens/accessors.ts';
import { RISKS } from '../tokens/accessors.ts';
import type { KeepAlive } from '../tokens/keep-alive.ts';
import { CAUSES, type Impact, type Reason } from './causes.ts';
import { entryRemedy } from './entry-remedy.ts';
import type { PodIdentity, PodWithoutSidecar, PodWithSidecar } from './running-pod.ts';

export interface PodProblem extends Explanation {
  readonly reason: Reason;
  readonly impact: Impact;
  /** The affected files and variables, as listed in the message. Empty if the pod did not name them. */
  readonly names: string;
  /** When the problem began, or when it will occur, in milliseconds since the Unix epoch. */
  readonly time: number;
  readonly entry?: SecretProblem['entry'];
  /** A renewal is overdue, and `time` is when the secret or token expires. */
  readonly isOverdue?: true;
  /** The pod relies on being replaced before its secret ends, and this is why that won't happen without someone's help. */
  readonly obstacle?: Obstacle | undefined;
  /** The app's team is not alerted, whatever the cause, because it can do nothing now. */
  readonly skipsAppAlert?: true;
  /** Shown by the status page and `doctor`, but not in Events or metrics, because it may be wrong or a duplicate. */
  readonly skipsEventsAndMetrics?: true;
}

export function needsAction({ impact }: PodProblem): boolean {
  return impact !== 'notice';
}

/** Whether the problem can explain why a sidecar doesn't do its work. */
export function isSidecarFailure(problem: PodProblem): boolean {
  return needsAction(problem) && !CAUSES[problem.reason].isForecast;
}

/** A sidecar's response when the leader polls it for problems and overdue renewals. */
export interface SidecarAnswer extends Expiry {
  /** When the answer arrived, in milliseconds since the Unix epoch. */
  readonly at: number;
}

/** The controllers' renewal of pods' tokens. Undefined if the setting `tokens.keepAlive` is off. */
export type TokenKeepAlive = Pick<KeepAlive, 'outlook'> | undefined;

/** What rollouts and healing know about a pod whose lease or certificate is due for rotation. */
export interface Replacement {
  /** The paths of the pod's revoked leases. */
  readonly revokedPaths: readonly string[];
  /** In milliseconds since the Unix epoch. */
  readonly noticedAt: number;
  /** Undefined if the pod will be replaced without anyone's help. */
  readonly obstacle?: Obstacle;
  /** Nothing is wrong: the pod is kept for as long as is safe. */
  readonly isPlanned?: true;
  /** Another pod of the workload is waiting for its secrets, and has an alert of its own. */
  readonly hasWaitingPod?: boolean;
  readonly remedy: Remedy;
}

/** The fields are labels of a metric, so that an alert can name them. */
export interface Obstacle {
  /** Such as `statefulset/db`. */
  readonly workload: string;
  readonly reason: string;
  /** The pod, budget or quota that the reason is about, or ''. */
  readonly subject: string;
}

/** An Event is cut after 1,024 characters, so the list of names must leave room for the remedy at its end. */
const MAX_NAMES_BYTES = 500;
/** A writer's message also has two keys and a command. */
const MAX_SECRET_NAMES_BYTES = 200;

const ADD_SIDECAR_REMEDY =
  'set the annotation pod.boostport.com/vault-renew to "true" (or KEEP_RENEWING, in an init container of your own), and recreate the pod';

const NO_ROLLOUTS: Replacement = {
  revokedPaths: [],
  noticedAt: 0,
  obstacle: { workload: '', reason: 'no-rollout', subject: '' },
  remedy: forPlatform`read the workload's Events, and raise the secret's TTL if its rollout is only slow; if there are none, set rollouts.enabled in the chart`,
};

export const NOT_CHECKED: Replacement = {
  revokedPaths: [],
  noticedAt: 0,
  obstacle: { workload: '', reason: 'not-checked', subject: '' },
  remedy: forPlatform`keep the pod, and read the controllers' log, because the leader has not been able to check its workload`,
};

export function problemsWithSidecar(pod: PodWithSidecar, answer: SidecarAnswer): PodProblem[] {
  const {
    problems = [],
    tokenMs: tokenRemainingMs = Infinity,
    secretMs: secretRemainingMs = Infinity,
    at,
  } = answer;
  // A restart gives the app the new values of its variables. The sidecar cannot see restarts, but the leader can.
  const isFixedByRestart = ({ reason, time }: SecretProblem) =>
    (reason === 'variable-expired' || reason === 'variable-outdated') && pod.appStartedAt >= time;
  // A sidecar doesn't know of an annotation that was added to its running pod, and that of 1.0.0 doesn't know this one.
  const isIgnored = ({ reason }: SecretProblem) =>
    reason === 'variable-expires' && pod.ignoresExpiry;
  const reported = problems
    .filter((problem) => !isFixedByRestart(problem) && !isIgnored(problem))
    .map((one) => toPodProblem(one, pod));

  // The sidecar reports a remaining lifetime only if a renewal is overdue.
  const remainingMs = Math.min(tokenRemainingMs, secretRemainingMs);
  if (remainingMs === Infinity) return reported;
  const isToken = tokenRemainingMs <= secretRemainingMs;
  const overdue = overdueRenewal(at + remainingMs, at, {
    reason: isToken ? 'token-renewal-failing' : 'secret-renewal-failing',
    message: `the sidecar cannot renew ${isToken ? "the pod's token" : "one of the pod's secrets"}`,
    remedy: "find the cause in the sidecar's log, and check Vault and the role's access",
  });
  // If the sidecar has also reported the cause, a second Event would only repeat it.
  return [
    ...reported,
    reported.some(isSidecarFailure) ? { ...overdue, skipsEventsAndMetrics: true } : overdue,
  ];
}

/**
 * Works out the problems from the lifetimes in the init container's termination message.
 * @param now milliseconds since the Unix epoch
 * @returns `unknown` if the leader cannot tell whether the token is still valid
 */
export function problemsWithoutSidecar(
  pod: PodWithoutSidecar,
  keepAlive: TokenKeepAlive,
  now: number,
  replacement?: Replacement,
): PodProblem[] | 'unknown' {
  const { held } = pod;
  // This is the leader's record of renewing the token: when the token expires, and what endangers its renewal.
  const renewal = keepAlive?.outlook(pod.uid);
  // The risk `unconfirmed` means that Vault does not confirm that the token belongs to this pod.
  const isLeftAlone = pod.appRenewsToken || pod.logsInByItself || renewal?.risk === 'unconfirmed';
  const isKeptAlive = keepAlive !== undefined && !isLeftAlone;
  const verdict = judge(
    lifeOfAnySecret({ held, isKeptAlive }),
    replacement?.revokedPaths ?? [],
    now,
  );
  const ofSecrets =
    replacement && verdict.state === 'revoked'
      ? [revokedLease(replacement, renewal?.risk === 'gone')]
      : expiringSecret(pod, verdict, now, replacement ?? withoutPlan(renewal?.risk));
  // The init container reports a CA's expiry however distant that is, because it can't do so later.
  const reported = (held.token?.problems ?? []).filter(
    ({ reason, time }) => reason !== 'ca-expires' || time - now <= CA_NOTICE_MS,
  );
  const problems = [...ofSecrets, ...reported.map((one) => toPodProblem(one, pod))];

  // The token gets a problem of its own only if no secret already reports its end.
  const expiresAt = nearEndOfToken(held, renewal?.endsAt, now);
  if (expiresAt === undefined || ofSecrets.some(needsAction)) return problems;
  if (!isKeptAlive) return [...problems, ...tokenNotRenewed(pod, expiresAt, now)];
  if (renewal?.risk === undefined) return problems;
  // This leader has never renewed the token, but a previous leader may have, so the time of expiry is unknown.
  if (renewal.risk === 'failing' && renewal.endsAt === undefined)
    return problems.length === 0 ? 'unknown' : problems;
  const [message, remedy] = RISKS[renewal.risk];
  return [overdueRenewal(expiresAt, now, { reason: renewal.risk, message, remedy }), ...problems];
}

/** If this is false, the result of `problemsWithoutSidecar` does not change as time passes. */
export function canExpire({ held }: PodWithoutSidecar): boolean {
  return held.token?.secretTtlSeconds !== undefined || tokenTtlMs(held) !== undefined;
}

/** Undefined if the token never expires, or nothing depends on it. */
function tokenTtlMs({ token }: HeldSecrets): number | undefined {
  return token?.ttlSeconds && token.use !== 'none' ? token.ttlSeconds * 1_000 : undefined;
}

/** Returns when the token expires, if that is soon. */
function nearEndOfToken(
  held: HeldSecrets,
  renewedUntil: number | undefined,
  now: number,
): number | undefined {
  const ttlMs = tokenTtlMs(held);
  if (ttlMs === undefined) return undefined;
  const expiresAt = renewedUntil ?? held.deliveredAt + ttlMs;
  return expiresSoon(expiresAt - now, ttlMs) ? expiresAt : undefined;
}

function classified(
  reason: Reason,
  { message, remedy }: Explanation,
): Omit<PodProblem, 'names' | 'time'> {
  const { impact, ask } = CAUSES[reason];
  return { reason, impact, message, remedy: asking(ask, remedy) };
}

export function toPodProblem(problem: SecretProblem, pod: PodIdentity): PodProblem {
  const { reason, time, entry } = problem;
  const names = fitNames(problem.names, MAX_NAMES_BYTES);
  const shown = entry ? fitNames(problem.names, MAX_SECRET_NAMES_BYTES) : names;
  const { message, remedy } = describeProblem({ ...problem, names: shown });
  const explanation = { message, remedy: entryRemedy(problem, remedy, pod) };
  return {
    ...classified(reason, explanation),
    names: names.join(', '),
    time,
    ...(entry && { entry }),
  };
}

function overdueRenewal(
  expiresAt: number,
  now: number,
  cause: Explanation & Pick<PodProblem, 'reason'>,
): PodProblem {
  const problem = classified(cause.reason, cause);
  const impact = expiresAt <= now ? 'broken' : problem.impact;
  return { ...problem, impact, names: '', time: expiresAt, isOverdue: true };
}

/** This problem gets no Event, because an app without a sidecar is expected to renew its own token. */
function tokenNotRenewed(pod: PodWithoutSidecar, expiresAt: number, now: number): PodProblem[] {
  const { held, appRenewsToken, logsInByItself } = pod;
  // An app that is still running long after its token would have expired most likely renews the token itself.
  const isRenewedByApp = appRenewsToken || !expiresSoon(now - expiresAt, tokenTtlMs(held) ?? 0);
  // If only leases depend on the token, their own warning names its end.
  if (isRenewedByApp || held.token?.use === 'leases') return [];
  const howToRenew = logsInByItself
    ? ADD_SIDECAR_REMEDY
    : 'set tokens.keepAlive and recreate the pod';
  const problem = classified('token-not-renewed', {
    message: "the pod's token and its leases expire unless the app renews the token",
    remedy: `${howToRenew}, or set the annotation ${ANNOTATION.keepAlive} to "false" if the app does renew the token`,
  });
  return [{ ...problem, names: '', time: expiresAt, isOverdue: true, skipsEventsAndMetrics: true }];
}

/** A token that is gone has taken all of the pod's leases with it. */
function revokedLease(
  { revokedPaths, noticedAt, remedy, obstacle }: Replacement,
  isTokenGone: boolean,
): PodProblem {
  const names = listNames(fitNames(revokedPaths, MAX_NAMES_BYTES));
  const cause = isTokenGone
    ? ({ reason: 'gone', message: RISKS.gone[0], isOverdue: true } as const)
    : ({
        reason: 'revoked',
        message: `the pod's lease of ${names} was revoked, or was lost in a restore of Vault`,
      } as const);
  return { ...cause, impact: 'broken', names, time: noticedAt, remedy, obstacle };
}

/**
 * An unconfirmed token ends its leases early. Rollouts and healing don't act on that, because an earlier leader may have
 * renewed the token, so its end is only a guess.
 */
function withoutPlan(risk: TokenRisk | undefined): Replacement {
  return risk === 'unconfirmed'
    ? { ...NO_ROLLOUTS, remedy: RISKS.unconfirmed.join('; ') }
    : NO_ROLLOUTS;
}

/** A secret that nothing renews is only a notice at first, and needs action when it is about to expire. */
function expiringSecret(
  pod: PodWithoutSidecar,
  { state, life }: Verdict,
  now: number,
  replacement: Replacement,
): PodProblem[] {
  const { token, report } = pod.held;
  // Rollouts replace a pod that has a report, so it needs no notice.
  if (life === undefined || (report && now <= life.warnAt)) return [];
  const isIgnored = !report && pod.ignoresExpiry && pod.expiringVariables === 'all';
  if (isIgnored && now < life.endsAt) return [];
  const { why, remedy, obstacle, isPlanned } = report
    ? { why: 'no rollout has replaced the pod yet', ...replacement }
    : { why: 'the pod has no sidecar to renew it', remedy: remedyWithoutSidecar(pod) };
  const names = listNames(fitNames(token?.expiring ?? [], MAX_NAMES_BYTES));
  const verb = state === 'expired' ? 'expired' : 'expires';
  const message = `${names && `${names}: `}a secret ${verb} at ${formatTime(life.endsAt)}, and ${why}`;
  if (isPlanned || !expiresSoon(life.endsAt - now, life.lifetimeMs))
    return [{ ...classified('secret-expires', { message, remedy }), names, time: life.endsAt }];
  const cause = { reason: 'secret-not-renewed', message, remedy } as const;
  const overdue = { ...overdueRenewal(life.endsAt, now, cause), names };
  const isForApp = !report || needsAppTeam(replacement);
  return [{ ...overdue, ...(obstacle && { obstacle }), ...(!isForApp && { skipsAppAlert: true }) }];
}

/** A sidecar keeps a file current, but can't change the environment variable of a running container. */
function remedyWithoutSidecar({ expiringVariables, ignoresExpiry }: PodWithoutSidecar): string {
  if (expiringVariables === undefined) return ADD_SIDECAR_REMEDY;
  const choices = ignoresExpiry ? ADD_ON_CHANGE : CHOOSE_ON_EXPIRY;
  // With `vault-renew: "false"`, a pod can't have `vault-on-change: restart`.
  if (expiringVariables === 'all')
    return `${choices}. For restart, also remove vault-renew: "false"`;
  return ignoresExpiry
    ? ADD_SIDECAR_REMEDY
    : `${ADD_SIDECAR_REMEDY}. For the environment variables, ${choices}`;
}

/** An outage of Vault or of the API server causes these. */
const OUTAGE_OBSTACLES: readonly string[] = ['no-vault', 'not-checked', 'refused'];

/** After an outage, pods that have expired are replaced without anyone's help. */
function needsAppTeam({ obstacle, hasWaitingPod }: Replacement): boolean {
  return obstacle !== undefined && !OUTAGE_OBSTACLES.includes(obstacle.reason) && !hasWaitingPod;
}

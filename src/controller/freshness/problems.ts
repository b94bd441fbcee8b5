/** Determines the problems with a running pod's secrets and token, and how serious each of them is. */

import { advise, forPlatform, type Remedy } from '../../shared/base/advice.ts';
import { CA_NOTICE_MS } from '../../shared/base/certificate-chain.ts';
import type { Expiry } from '../../shared/wire/expiry.ts';
import { expiresSoon } from '../../shared/wire/life.ts';
import type { Subject } from '../../shared/wire/problems/problem.ts';
import { REPORTED_BY_PODS } from '../../shared/wire/problems/reported-by-pods.ts';
import {
  type Obstacle,
  type RunningProblem,
  TOKEN_RISKS,
  type TokenRisk,
} from '../../shared/wire/problems/running-pods.ts';
import { fitNames, listNames, type SecretProblem } from '../../shared/wire/secret-problem.ts';
import type { HeldSecrets } from '../pods/held-secrets.ts';
import type { PodWithoutSidecar, PodWithSidecar } from '../pods/running-pod.ts';
import { judge, lifeOfAnySecret, type Verdict } from '../pods/verdict.ts';
import type { KeepAlive } from '../tokens/keep-alive.ts';
import { found, isOfOneObject, MAX_NAMES_BYTES, type Occurrence, reported } from './from-table.ts';

export function needsAction({ severity }: RunningProblem): boolean {
  return severity !== 'notice';
}

/** Whether the problem can explain why a sidecar doesn't do its work. */
export function isSidecarFailure(problem: RunningProblem): boolean {
  return needsAction(problem) && !problem.isForecast;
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

export function problemsWithSidecar(pod: PodWithSidecar, answer: SidecarAnswer): RunningProblem[] {
  const { problems = [], tokenMs, secretMs, at } = answer;
  // A restart gives the app the new values of its variables. The sidecar cannot see restarts, but the leader can.
  const isFixedByRestart = ({ reason, time }: SecretProblem) =>
    REPORTED_BY_PODS[reason].endsWithRestart && pod.appStartedAt >= time;
  // A sidecar doesn't know of an annotation that was added to its running pod.
  const isIgnored = ({ reason }: SecretProblem) =>
    reason === 'variable-expires' && pod.ignoresExpiry;
  const subject = subjectOf(pod);
  const all = problems
    .filter((problem) => !isFixedByRestart(problem) && !isIgnored(problem))
    // A pod's problems alert the platform team. Those of VaultSecrets count in their own namespaces instead.
    .filter((problem) => !(pod.isClusterWriter && isOfOneObject(problem)))
    .map((one) => reported(one, pod, subject));

  // The sidecar reports a remaining lifetime only if a renewal is overdue.
  const addOverdue = (reason: `${'secret' | 'token'}-renewal-failing`, remainingMs: number) => {
    const overdue = found(reason, undefined, { subject, since: at + remainingMs, topic: '' }, at);
    // If the sidecar has also reported the cause, a second Event would only repeat it.
    all.push(all.some(isSidecarFailure) ? { ...overdue, skipsEventsAndMetrics: true } : overdue);
  };
  // Only VaultSecrets have certificates, and each reports why its own isn't renewed.
  if (secretMs !== undefined && !pod.isClusterWriter)
    addOverdue('secret-renewal-failing', secretMs);
  if (tokenMs !== undefined) addOverdue('token-renewal-failing', tokenMs);
  return all;
}

/** A pod's problems share this object, so that `status` counts the pod once. */
function subjectOf({ namespace, name, role }: Subject): Subject {
  return { namespace, name, role };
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
): RunningProblem[] | 'unknown' {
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
  const subject = subjectOf(pod);
  const ofSecrets =
    replacement && verdict.state === 'revoked'
      ? [revokedLease(subject, replacement, renewal?.risk === 'gone')]
      : expiringSecret(subject, pod, verdict, now, replacement ?? withoutPlan(renewal?.risk));
  // The init container reports a CA's expiry however distant that is, because it can't do so later.
  const own = (held.token?.problems ?? []).filter(
    ({ reason, time }) => reason !== 'ca-expires' || time - now <= CA_NOTICE_MS,
  );
  const problems = [...ofSecrets, ...own.map((one) => reported(one, subject))];

  // The token gets a problem of its own only if no secret already reports its end.
  const expiresAt = nearEndOfToken(held, renewal?.endsAt, now);
  if (expiresAt === undefined || ofSecrets.some(needsAction)) return problems;
  const ofToken = { subject, since: expiresAt, topic: '' };
  if (!isKeptAlive) return [...problems, ...tokenNotRenewed(pod, ofToken, now)];
  if (renewal?.risk === undefined) return problems;
  // This leader has never renewed the token, but a previous leader may have, so the time of expiry is unknown.
  if (renewal.risk === 'failing' && renewal.endsAt === undefined)
    return problems.length === 0 ? 'unknown' : problems;
  return [found(renewal.risk, undefined, ofToken, now), ...problems];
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

/** This problem gets no Event, because an app without a sidecar is expected to renew its own token. */
function tokenNotRenewed(
  pod: PodWithoutSidecar,
  expiry: Occurrence,
  now: number,
): RunningProblem[] {
  const { held, appRenewsToken, logsInByItself = false } = pod;
  // An app that is still running long after its token would have expired most likely renews the token itself.
  const isRenewedByApp = appRenewsToken || !expiresSoon(now - expiry.since, tokenTtlMs(held) ?? 0);
  // If only leases depend on the token, their own warning names its end.
  if (isRenewedByApp || held.token?.use === 'leases') return [];
  return [
    { ...found('token-not-renewed', logsInByItself, expiry, now), skipsEventsAndMetrics: true },
  ];
}

/** A token that is gone has taken all of the pod's leases with it. */
function revokedLease(
  subject: Subject,
  { revokedPaths, noticedAt: since, remedy, obstacle }: Replacement,
  isTokenGone: boolean,
): RunningProblem {
  const paths = listNames(fitNames(revokedPaths, MAX_NAMES_BYTES));
  const occurrence = { subject, since, topic: topicOf(paths, obstacle), obstacle };
  return isTokenGone
    ? { ...found('gone', undefined, occurrence, since), remedy }
    : found('revoked', { paths, remedy }, occurrence, since);
}

/** The remedy depends on what is in the way. */
function topicOf(names: string, obstacle: Obstacle | undefined): string {
  return [names, obstacle?.reason, obstacle?.subject].filter(Boolean).join(' ');
}

/**
 * An unconfirmed token ends its leases early. Rollouts and healing don't act on that, because an earlier leader may have
 * renewed the token, so its end is only a guess.
 */
function withoutPlan(risk: TokenRisk | undefined): Replacement {
  if (risk !== 'unconfirmed') return NO_ROLLOUTS;
  const { message, remedy } = TOKEN_RISKS.unconfirmed.explain();
  return { ...NO_ROLLOUTS, remedy: advise`${message}; ${remedy}` };
}

/** A secret that nothing renews is only a notice at first, and needs action when it is about to expire. */
function expiringSecret(
  subject: Subject,
  pod: PodWithoutSidecar,
  { state, life }: Verdict,
  now: number,
  replacement: Replacement,
): RunningProblem[] {
  const { token, report } = pod.held;
  // Rollouts replace a pod that has a report, so it needs no notice.
  if (life === undefined || (report && now <= life.warnAt)) return [];
  const { endsAt, lifetimeMs } = life;
  const isIgnored = !report && pod.ignoresExpiry && pod.expiringVariables === 'all';
  if (isIgnored && now < endsAt) return [];
  const {
    remedy: untilReplaced,
    obstacle,
    isPlanned,
  }: Partial<Replacement> = report ? replacement : {};
  const names = listNames(fitNames(token?.expiring ?? [], MAX_NAMES_BYTES));
  const details = { names, endsAt, hasExpired: state === 'expired', untilReplaced, pod };
  if (isPlanned || !expiresSoon(endsAt - now, lifetimeMs))
    return [found('secret-expires', details, { subject, since: endsAt, topic: names }, now)];
  const occurrence = { subject, since: endsAt, topic: topicOf(names, obstacle), obstacle };
  const problem = found('secret-not-renewed', details, occurrence, now);
  return [report && !needsAppTeam(replacement) ? { ...problem, owner: 'platform' } : problem];
}

/** An outage of Vault or of the API server causes these. */
const OUTAGE_OBSTACLES: readonly string[] = ['no-vault', 'not-checked', 'refused'];

/** After an outage, pods that have expired are replaced without anyone's help. */
function needsAppTeam({ obstacle, hasWaitingPod }: Replacement): boolean {
  return obstacle !== undefined && !OUTAGE_OBSTACLES.includes(obstacle.reason) && !hasWaitingPod;
}

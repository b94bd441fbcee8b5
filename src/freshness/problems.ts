/** What keeps the secrets and the token of a running pod from being current, and how much that matters. */

import type { Explanation } from '../delivery/reporters/explain.ts';
import { RISKS } from '../tokens/accessors.ts';
import { KEEP_ALIVE } from '../tokens/claim.ts';
import type { KeepAlive } from '../tokens/keep-alive.ts';
import { type Expiry, expiresSoon } from '../wire/expiry.ts';
import {
  describeProblem,
  fitNames,
  type ProblemReason,
  type SecretProblem,
} from '../wire/secret-problem.ts';
import type { PodWithoutSidecar, PodWithSidecar } from './running-pod.ts';

/**
 * The values of a metric's label, the worst first.
 * - `broken`: the app holds a secret that no longer works.
 * - `at-risk`: the secret may still work, but is not kept current.
 * - `notice`: everything works as the pod is set up, and its owner should know what that means.
 */
export const IMPACTS = ['broken', 'at-risk', 'notice'] as const;

export type Impact = (typeof IMPACTS)[number];

export interface PodProblem extends Explanation {
  readonly reason: string;
  readonly impact: Impact;
  /** Of the files and variables, as in the message. Empty if the pod does not name them. */
  readonly names: string;
  /** Milliseconds since the Unix epoch: when it began, or when it will happen. */
  readonly time: number;
  /** A renewal is overdue, and `time` is when the secret or token expires. */
  readonly isOverdue?: true;
  /** Worth showing to someone who looks, but not an Event or an alert: it may be untrue, or repeat another one. */
  readonly isStatusOnly?: true;
}

/** All other problems put a secret at risk. */
const IMPACT_OF: Readonly<Partial<Record<ProblemReason, Impact>>> = {
  expired: 'broken',
  revoked: 'broken',
  'variable-expired': 'broken',
  'restart-postponed': 'notice',
  'variable-outdated': 'notice',
  'variable-expires': 'notice',
  'variable-empty': 'notice',
};

export function needsAction({ impact }: PodProblem): boolean {
  return impact !== 'notice';
}

/** What a sidecar has said, and when (milliseconds since the Unix epoch). */
export interface SidecarAnswer extends Expiry {
  readonly at: number;
}

export function problemsWithSidecar(
  { appStartedAt }: PodWithSidecar,
  { problems = [], tokenMs = Infinity, secretMs = Infinity, at }: SidecarAnswer,
): PodProblem[] {
  // The sidecar cannot see that the app has restarted, and so has the new values.
  const isOver = ({ reason, time }: SecretProblem) =>
    (reason === 'variable-expired' || reason === 'variable-outdated') && appStartedAt >= time;
  const named = problems.filter((one) => !isOver(one)).map(troubleOf);
  const leftMs = Math.min(tokenMs, secretMs);
  if (leftMs === Infinity) return named;
  const isToken = tokenMs <= secretMs;
  const what = isToken ? "the pod's token" : 'a secret of the pod';
  const failing = overdue(at + leftMs, at, {
    reason: isToken ? 'token-renewal-failing' : 'secret-renewal-failing',
    message: `the sidecar cannot renew ${what}`,
    remedy: "the sidecar's log says why; check Vault, and the policy of the role",
  });
  return [...named, named.some(needsAction) ? { ...failing, isStatusOnly: true } : failing];
}

/** An Event is cut after 1,024 characters, and the remedy is at its end. */
const NAME_BYTES = 500;

function troubleOf({ reason, names: all, time }: SecretProblem): PodProblem {
  const names = fitNames(all, NAME_BYTES);
  const words = describeProblem({ reason, names, time });
  return {
    reason,
    impact: IMPACT_OF[reason] ?? 'at-risk',
    names: names.join(', '),
    time,
    ...words,
  };
}

function overdue(time: number, now: number, cause: Explanation & { reason: string }): PodProblem {
  return { ...cause, impact: time <= now ? 'broken' : 'at-risk', names: '', time, isOverdue: true };
}

/** Undefined without `tokens.keepAlive`. */
export type TokenKeepAlive = Pick<KeepAlive, 'outlook'> | undefined;

/**
 * @param now milliseconds since the Unix epoch
 * @returns `unknown` if there is no way to tell
 */
export function problemsWithoutSidecar(
  pod: PodWithoutSidecar,
  tokens: TokenKeepAlive,
  now: number,
): PodProblem[] | 'unknown' {
  const { problems = [], secretTtlSeconds = Infinity, ttlSeconds, use } = pod.token;
  const outlook = tokens?.outlook(pod.uid);
  const isLeftAlone = pod.appRenewsToken || pod.usesVaultRole || outlook?.risk === 'unconfirmed';
  const isKeptAlive = tokens && !isLeftAlone;
  // Leases end with their token.
  const endsWithToken = use === 'leases' && ttlSeconds > 0 && !isKeptAlive;
  const secretMs = Math.min(secretTtlSeconds, endsWithToken ? ttlSeconds : Infinity) * 1_000;
  const secret = secretMs === Infinity ? [] : unrenewedSecret(pod, secretMs, now);
  const troubles = [...secret, ...problems.map(troubleOf)];

  const [ttlMs, time] = [ttlSeconds * 1_000, outlook?.endsAt ?? pod.deliveredAt + ttlSeconds * 1e3];
  const isFine = use === 'none' || ttlMs === 0 || !expiresSoon(time - now, ttlMs);
  if (isFine || endsWithToken || secret.some(needsAction)) return troubles;
  if (!isKeptAlive) {
    // An app that still runs long after the end most likely renews its token.
    const isRenewedByApp = pod.appRenewsToken || !expiresSoon(now - time, ttlMs);
    return isRenewedByApp ? troubles : [...troubles, tokenNotRenewed(pod, time)];
  }
  if (outlook?.risk === undefined) return troubles;
  // A previous leader may have renewed it.
  if (outlook.risk === 'failing' && outlook.endsAt === undefined) {
    return troubles.length === 0 ? 'unknown' : troubles;
  }
  const [message, remedy] = RISKS[outlook.risk];
  return [overdue(time, now, { reason: outlook.risk, message, remedy }), ...troubles];
}

/** Quiet, because renewing its own token is what an app without a sidecar is expected to do. */
function tokenNotRenewed({ usesVaultRole }: PodWithoutSidecar, time: number): PodProblem {
  const renew = usesVaultRole ? ADD_SIDECAR : 'set tokens.keepAlive and recreate the pod';
  return {
    reason: 'token-not-renewed',
    impact: 'at-risk',
    names: '',
    time,
    message: "the pod's token and its leases expire unless the app renews the token",
    remedy: `${renew}; if the app does renew it, set the annotation ${KEEP_ALIVE} to "false"`,
    isOverdue: true,
    isStatusOnly: true,
  };
}

const ADD_SIDECAR =
  'set the annotation pod.boostport.com/vault-renew to "true" (in your own init container: KEEP_RENEWING), and recreate the pod';

const SEE_WORKLOAD =
  "no rollout has replaced the pod: its workload's Events say why, if the controllers have rollouts.enabled";

function unrenewedSecret(pod: PodWithoutSidecar, lifetimeMs: number, now: number): PodProblem[] {
  const time = pod.deliveredAt + lifetimeMs;
  const when = new Date(time).toISOString().replace(/\.\d+/, '');
  const names = fitNames(pod.token.expiring ?? [], NAME_BYTES).join(', ');
  const what = `${names && `${names}: `}a secret ${time <= now ? 'expired' : 'expires'} at ${when}`;
  const message = `${what}, and the pod has no sidecar to renew it`;
  const remedy = pod.isRolled ? SEE_WORKLOAD : ADD_SIDECAR;
  // A rollout starts when a third is left, and gets half of that time.
  if (expiresSoon(time - now, pod.isRolled ? lifetimeMs / 2 : lifetimeMs)) {
    return [{ ...overdue(time, now, { reason: 'secret-not-renewed', message, remedy }), names }];
  }
  if (pod.isRolled) return [];
  return [{ reason: 'secret-expires', impact: 'notice', names, time, message, remedy }];
}

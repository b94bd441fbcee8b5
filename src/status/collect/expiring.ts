/** Which secrets and tokens of a running pod will expire without a successor. */
import { fields, text, time } from '../../base/json.ts';
import { checkEligibility, type EligibilityOptions } from '../../delivery/eligibility.ts';
import type { Target } from '../../delivery/pusher.ts';
import { named, type PodFacts } from '../../kube/pod-facts.ts';
import { RISKS } from '../../tokens/accessors.ts';
import { type ClaimingPod, decodeClaimingPod, KEEP_ALIVE } from '../../tokens/claim.ts';
import type { KeepAlive } from '../../tokens/keep-alive.ts';
import { type Expiry, expiresSoon } from '../../wire/expiry.ts';
import { type DeliveredToken, NO_TOKEN, parseToken } from '../../wire/termination.ts';
import type { PodName } from '../status.ts';
import { type Cause, type Listed, nameOf } from './groups.ts';

const SECRET_NOT_RENEWED: Cause = {
  reason: 'secret-not-renewed',
  severity: 'problem',
  message: 'a secret of the pod has a limited lifetime, and the pod has no sidecar to renew it',
  remedy:
    'set the annotation pod.boostport.com/vault-renew to "true" (in your own init container: KEEP_RENEWING), and recreate the pod',
};
const TOKEN_NOT_RENEWED: Cause = {
  reason: 'token-not-renewed',
  severity: 'warning',
  message: "the pod's token and its leases expire unless the app renews the token",
  remedy: `set tokens.keepAlive and recreate the pod; if the app does renew it, set the annotation ${KEEP_ALIVE} to "false"`,
};

function sidecarFailing(what: 'token' | 'secret'): Cause {
  return {
    reason: `${what}-renewal-failing`,
    severity: 'problem',
    message: `the sidecar cannot renew ${what === 'token' ? "the pod's token" : 'a secret of the pod'}`,
    remedy: "the sidecar's log says why; check Vault, and the policy of the role",
  };
}

export interface ExpiryRules extends EligibilityOptions {
  /** Undefined without `tokens.keepAlive`. */
  readonly tokens: Pick<KeepAlive, 'outlook'> | undefined;
}

/** Only a sidecar knows how its renewals are going, so it has to be asked. */
export interface Sidecar extends Target {
  readonly pod: PodName;
}

/** `unknown`: there is no way to tell. Undefined: nothing expires soon. */
type Finding = Listed | 'unknown' | undefined;

/** Reads a `v1` Pod. */
export function examinePod(json: unknown, rules: ExpiryRules, now: number): Finding | Sidecar {
  const facts = decodeClaimingPod(json);
  if (facts === undefined || facts.deleting) return undefined;
  if (facts.container.kind !== 'ended') return sidecarOf(facts, rules);
  const statuses = fields(fields(json)['status'])['initContainerStatuses'];
  const state = fields(named(facts.initContainer, statuses)?.['state']);
  const { message, finishedAt } = fields(state['terminated']);
  if (facts.container.exitCode !== 0 || message === NO_TOKEN) return undefined;
  const [delivered, at] = [parseToken(text(message) ?? ''), time(finishedAt)];
  if (delivered === undefined || at === undefined) return 'unknown';
  const secretMs = (delivered.secretTtlSeconds ?? Infinity) * 1_000;
  return expiresSoon(at + secretMs - now, secretMs)
    ? { pod: nameOf(facts), cause: SECRET_NOT_RENEWED, time: at + secretMs }
    : examineToken(facts, { ...delivered, at }, rules, now);
}

function examineToken(
  facts: ClaimingPod,
  { ttlSeconds, use, at }: DeliveredToken & { readonly at: number },
  { tokens }: ExpiryRules,
  now: number,
): Finding {
  const ttlMs = ttlSeconds * 1_000;
  const { risk, endsAt } = tokens?.outlook(facts.uid) ?? {};
  const time = endsAt ?? at + ttlMs;
  if (use === 'none' || ttlMs === 0 || !expiresSoon(time - now, ttlMs)) return undefined;
  const [pod, hasOptedOut] = [nameOf(facts), facts.claim === 'opted-out'];
  if (tokens === undefined || hasOptedOut || risk === 'unconfirmed') {
    if (use === 'leases') return { pod, cause: SECRET_NOT_RENEWED, time };
    // An app that still runs long after the end most likely renews its token.
    const isRenewedByApp = hasOptedOut || !expiresSoon(now - time, ttlMs);
    return isRenewedByApp ? undefined : { pod, cause: TOKEN_NOT_RENEWED, time };
  }
  if (risk === undefined) return undefined;
  // A previous leader may have renewed it.
  if (risk === 'failing' && endsAt === undefined) return 'unknown';
  const [message, remedy] = RISKS[risk];
  return { pod, cause: { reason: risk, severity: 'problem', message, remedy }, time };
}

/** The controller connects only to pods that it would push to if their sidecar were waiting. */
function sidecarOf(facts: PodFacts, options: EligibilityOptions): Sidecar | Finding {
  const { container } = facts;
  if (container.kind !== 'running' || !container.sidecarStarted) return undefined;
  const waiting = { ...facts, container: { ...container, sidecarStarted: false } };
  const found = checkEligibility(waiting, options);
  if (found.kind !== 'eligible') return 'unknown';
  return { pod: nameOf(facts), ip: found.pod.ip, port: found.pod.port };
}

/** What expires first, by a sidecar's answer. */
export function examineAnswer(pod: PodName, answer: Expiry, now: number): Listed | undefined {
  const { tokenMs = Infinity, secretMs = Infinity } = answer;
  const time = now + Math.min(tokenMs, secretMs);
  if (time === Infinity) return undefined;
  return { pod, cause: sidecarFailing(tokenMs <= secretMs ? 'token' : 'secret'), time };
}

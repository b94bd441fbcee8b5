/** Which secrets and tokens of a running pod will expire without a successor. */
import { fields, text, time } from '../../base/json.ts';
import { checkEligibility, type EligibilityOptions } from '../../delivery/eligibility.ts';
import type { Target } from '../../delivery/pusher.ts';
import { named, type PodFacts } from '../../kube/pod-facts.ts';
import { RISKS } from '../../tokens/accessors.ts';
import { decodeClaimingPod, KEEP_ALIVE } from '../../tokens/claim.ts';
import type { KeepAlive } from '../../tokens/keep-alive.ts';
import { type Expiry, expiresSoon } from '../../wire/expiry.ts';
import { parseToken } from '../../wire/termination.ts';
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

/** Reads a `v1` Pod. Undefined if nothing in it expires soon. */
export function examinePod(
  json: unknown,
  rules: ExpiryRules,
  now: number,
): Listed | Sidecar | undefined {
  const facts = decodeClaimingPod(json);
  if (facts === undefined || facts.deleting) return undefined;
  if (facts.container.kind !== 'ended') return sidecarOf(facts, rules);
  const status = named(
    facts.initContainer,
    fields(fields(json)['status'])['initContainerStatuses'],
  );
  const { message, finishedAt } = fields(fields(status?.['state'])['terminated']);
  const [delivered, deliveredAt] = [parseToken(text(message) ?? ''), time(finishedAt)];
  if (delivered === undefined || deliveredAt === undefined) return undefined;
  const pod = nameOf(facts);

  const secretMs = (delivered.secretTtlSeconds ?? Infinity) * 1_000;
  if (expiresSoon(deliveredAt + secretMs - now, secretMs)) {
    return { pod, cause: SECRET_NOT_RENEWED, time: deliveredAt + secretMs };
  }
  const ttlMs = delivered.ttlSeconds * 1_000;
  if (delivered.isUnused || facts.claim === 'opted-out' || ttlMs === 0) return undefined;
  const { risk, endsAt = deliveredAt + ttlMs } = rules.tokens?.outlook(facts.uid) ?? {};
  if (rules.tokens === undefined || risk === 'unconfirmed') {
    // An app that still runs long after the end most likely renews its token.
    const isNear = expiresSoon(Math.abs(endsAt - now), ttlMs);
    return isNear ? { pod, cause: TOKEN_NOT_RENEWED, time: endsAt } : undefined;
  }
  if (risk === undefined || !expiresSoon(endsAt - now, ttlMs)) return undefined;
  const [why, remedy] = RISKS[risk];
  return { pod, cause: { reason: risk, severity: 'problem', message: why, remedy }, time: endsAt };
}

/** The controller connects only to pods that it would push to if their sidecar were waiting. */
function sidecarOf(facts: PodFacts, options: EligibilityOptions): Sidecar | undefined {
  const { container } = facts;
  if (container.kind !== 'running' || !container.sidecarStarted) return undefined;
  const waiting = { ...facts, container: { ...container, sidecarStarted: false } };
  const found = checkEligibility(waiting, options);
  if (found.kind !== 'eligible') return undefined;
  return { pod: nameOf(facts), ip: found.pod.ip, port: found.pod.port };
}

/** What expires first, by a sidecar's answer. */
export function examineAnswer(pod: PodName, answer: Expiry, now: number): Listed | undefined {
  const { tokenMs = Infinity, secretMs = Infinity } = answer;
  const time = now + Math.min(tokenMs, secretMs);
  if (time === Infinity) return undefined;
  return { pod, cause: sidecarFailing(tokenMs <= secretMs ? 'token' : 'secret'), time };
}

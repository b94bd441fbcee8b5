/** Classifies each cause of a running pod's problems, for Events, `status`, the metrics and the doctor. */

import type { Contact } from '../../shared/base/advice.ts';
import type { ProblemReason } from '../../shared/wire/secret-problem.ts';
import type { TokenRisk } from '../tokens/accessors.ts';

/**
 * How serious a problem is, worst first. These are also the values of the metric label `impact`.
 * - `broken`: the app holds a secret that no longer works.
 * - `at-risk`: the secret may still work, but is not kept current.
 * - `notice`: the pod works as configured, but its owner should know about a consequence of that configuration.
 */
export type Impact = 'broken' | 'at-risk' | 'notice';

/** The problems that the leader finds by itself. */
export type LeadersReason =
  | 'secret-expires'
  | 'secret-not-renewed'
  | 'secret-renewal-failing'
  | 'token-renewal-failing'
  | 'token-not-renewed';

export type Reason = ProblemReason | TokenRisk | LeadersReason;

interface Cause {
  /** An overdue renewal becomes `broken` when its secret or token ends. */
  readonly impact: Impact;
  /** Who is alerted. The app's team hears of what comes from a manifest, a writer's entries, or what they ask for. */
  readonly team: 'app' | 'platform';
  /** Whom to ask for help with the cause's own remedy. The advice of rollouts and healing brings its own contact. */
  readonly ask: Contact;
  /** The pod's leases have ended before their time. */
  readonly isRevoked?: true;
  /** The app may renew the token itself, so `status` only warns. */
  readonly isUncertain?: true;
  /** It is announced long ahead, often by many pods at once, while their sidecars work normally. */
  readonly isForecast?: true;
}

export const CAUSES: Readonly<Record<Reason, Cause>> = {
  // A pod reports these.
  expired: { impact: 'broken', team: 'platform', ask: 'platform' },
  revoked: { impact: 'broken', team: 'platform', ask: 'platform', isRevoked: true },
  'replacement-has-quote': { impact: 'broken', team: 'app', ask: 'platform' },
  'variable-expired': { impact: 'broken', team: 'app', ask: 'nobody' },
  denied: { impact: 'at-risk', team: 'app', ask: 'platform' },
  missing: { impact: 'at-risk', team: 'app', ask: 'nobody' },
  rejected: { impact: 'at-risk', team: 'app', ask: 'platform' },
  unusable: { impact: 'at-risk', team: 'app', ask: 'nobody' },
  'too-large': { impact: 'at-risk', team: 'app', ask: 'nobody' },
  'vault-unavailable': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'token-lost': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'write-failed': { impact: 'at-risk', team: 'app', ask: 'nobody' },
  'engine-changed': { impact: 'at-risk', team: 'platform', ask: 'nobody' },
  'renewal-denied': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'notify-failed': { impact: 'at-risk', team: 'app', ask: 'nobody' },
  'deletion-scheduled': { impact: 'at-risk', team: 'app', ask: 'platform', isForecast: true },
  'entry-missing': { impact: 'at-risk', team: 'app', ask: 'namespace-admin' },
  'entry-unusable': { impact: 'at-risk', team: 'app', ask: 'namespace-admin' },
  'secret-not-owned': { impact: 'at-risk', team: 'app', ask: 'namespace-admin' },
  'secret-not-equal': { impact: 'at-risk', team: 'app', ask: 'namespace-admin' },
  'secret-type-differs': { impact: 'at-risk', team: 'app', ask: 'namespace-admin' },
  'secret-not-written': { impact: 'at-risk', team: 'platform', ask: 'namespace-admin' },
  'api-server-unavailable': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'secret-contested': { impact: 'at-risk', team: 'app', ask: 'namespace-admin' },
  'secret-has-owner': { impact: 'at-risk', team: 'app', ask: 'nobody' },
  'ca-expires': { impact: 'at-risk', team: 'platform', ask: 'platform', isForecast: true },
  'connection-expires': { impact: 'at-risk', team: 'platform', ask: 'platform', isForecast: true },
  'restart-postponed': { impact: 'notice', team: 'platform', ask: 'nobody' },
  'variable-outdated': { impact: 'notice', team: 'platform', ask: 'nobody' },
  'variable-expires': { impact: 'notice', team: 'platform', ask: 'nobody' },
  'variable-empty': { impact: 'notice', team: 'platform', ask: 'nobody' },

  // The controllers find these when they renew a token.
  'no-accessor': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  batch: { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'no-period': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  limited: { impact: 'at-risk', team: 'platform', ask: 'platform' },
  unconfirmed: { impact: 'at-risk', team: 'platform', ask: 'nobody' },
  gone: { impact: 'at-risk', team: 'platform', ask: 'nobody', isRevoked: true },
  failing: { impact: 'at-risk', team: 'platform', ask: 'platform' },

  // The leader works these out from lifetimes.
  'secret-expires': { impact: 'notice', team: 'platform', ask: 'nobody' },
  'secret-not-renewed': { impact: 'at-risk', team: 'app', ask: 'nobody' },
  'secret-renewal-failing': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'token-renewal-failing': { impact: 'at-risk', team: 'platform', ask: 'platform' },
  'token-not-renewed': { impact: 'at-risk', team: 'platform', ask: 'nobody', isUncertain: true },
};

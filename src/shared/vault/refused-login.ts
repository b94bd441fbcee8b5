import { fieldsIn, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import { APPLY_COMMAND } from '../wire/setup-remedy.ts';
import { FinalVaultError, type VaultError } from './client/vault-error.ts';
import type { VaultReason } from './client/vault-reason.ts';

export interface KubernetesCredentials {
  /** Where the Kubernetes or JWT method is mounted, such as `kubernetes`. */
  readonly mount: string;
  readonly role: string;
  /** The token of a Kubernetes service account. */
  readonly jwt: Secret;
}

/** Vault has refused the token of a service account. */
export class RefusedLoginError extends FinalVaultError {
  /** What is wrong and what to do, mostly without Vault's own words. Short enough for an Event. */
  readonly advice: string;

  constructor({ kind, request, detail, reason, status, words }: VaultError, advice: string) {
    const both = advice.endsWith(words) ? detail : `${detail}; ${advice}`;
    super(kind === 'denied' ? kind : 'rejected', request, both, { reason, status });
    this.advice = advice;
  }
}

/**
 * What is wrong with a login at a Kubernetes or JWT mount.
 * @returns undefined if it was not a refusal, so that another attempt may succeed
 */
export function explainRefusedLogin(
  { kind, reason, status, words, retryable }: VaultError,
  credentials: KubernetesCredentials,
): string | undefined {
  // Vault reports with 400 that it could not fetch the cluster's keys.
  if (reason === 'keys-unavailable') return undefined;
  // Older versions refuse with 500.
  if (retryable && status !== 500) return undefined;
  const facts = factsOf(credentials);
  const known = reason && ADVICE[reason]?.(facts);
  if (known !== undefined || retryable) return known;
  const { mount } = facts;
  // Vault does not tell these apart to someone who has not logged in.
  return kind === 'denied'
    ? `${mount} is not enabled, or token_bound_cidrs excludes the pod, or it is a Kubernetes auth method and its TokenReview fails (check kubernetes_host, its CA, and system:auth-delegator)`
    : `${mount} refuses the login: ${words}`;
}

const unknownKey = (it: LoginFacts) =>
  `${it.mount} does not know the key that signed the service account token: the cluster has rotated its keys, or is another one, so give that mount the current keys`;

const ADVICE: Partial<Record<VaultReason, (it: LoginFacts) => string>> = {
  'role-missing': (it) =>
    `${it.mount} has no role ${it.name}: create it, or correct the name of the role or the mount`,
  'account-not-bound': (it) =>
    `${it.role} does not allow the service account ${it.account}: add it to bound_service_account_names, or use another account`,
  'namespace-unreadable': (it) =>
    `${it.role} selects namespaces by label, and Vault cannot read the namespace ${it.namespace}: let its token reviewer get namespaces`,
  'namespace-not-bound': (it) =>
    `${it.role} does not allow the namespace ${it.namespace}: add it to bound_service_account_namespaces`,
  'subject-not-bound': (it) => `${it.role} does not allow ${it.sub}: check its bound_subject`,
  'namespace-claim-not-bound': (it) =>
    `${it.role} does not allow the namespace ${it.namespace}: add it to its bound_claims, or, for a namespace role, to namespaces in access.yaml, and run ${APPLY_COMMAND}`,
  'claim-not-bound': (it) => `${it.role} does not allow ${it.sub}: check its bound_claims`,
  'wrong-audience': (it) =>
    `${it.role} does not accept the token's audience, ${it.aud}: give the role and the projected token the same one`,
  'wrong-issuer': (it) => `${it.mount} expects another issuer than ${it.iss}: correct its config`,
  'wrong-time': () =>
    "by Vault's clock, the service account token has expired or is not valid yet: check NTP on Vault and on the cluster, and that the token is not mounted with subPath",
  'wrong-algorithm': (it) =>
    `${it.mount} does not allow the algorithm that the cluster signs with: add it to jwt_supported_algs`,
  'wrong-signature': unknownKey,
  'unknown-key': unknownKey,
  'not-configured': (it) => `${it.mount} is enabled, but not configured: write ${it.mount}/config`,
  'token-required': (it) => `${it.mount} is not enabled: correct the mount`,
  'oidc-role': (it) => `${it.role} is for logins in a browser: set role_type=jwt`,
  'other-method': (it) => `${it.mount} is neither a Kubernetes nor a JWT method: correct the mount`,
};

type LoginFacts = ReturnType<typeof factsOf>;

/** For messages only: the token's claims are unverified. Unlike its signature, they are not secret. */
function factsOf(credentials: KubernetesCredentials) {
  const mount = `auth/${sanitize(credentials.mount)}`;
  const name = sanitize(credentials.role);
  const [, payload = ''] = credentials.jwt.reveal().split('.');
  const claims = fieldsIn(Buffer.from(payload, 'base64url').toString());
  const claim = (key: string) => sanitize([claims[key]].flat().map(text).join(' and ') || 'none');
  const sub = claim('sub');
  const aud = claim('aud');
  const iss = claim('iss');
  const [, , namespace = '', account = ''] = sub.split(':');
  return { mount, name, role: `${mount}/role/${name}`, sub, aud, iss, namespace, account };
}

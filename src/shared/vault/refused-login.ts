import { fieldsIn, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Secret } from '../base/secret.ts';
import { APPLY_COMMAND } from '../wire/setup-remedy.ts';
import { FinalVaultError, type VaultError } from './client/vault-error.ts';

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
  /** Whether Vault gives no reason, as it also does while the API server fails for a moment. */
  readonly isVague: boolean;

  constructor({ kind, request, detail, reason, status }: VaultError, advice: string) {
    const both = advice.endsWith(wordsOf(detail)) ? detail : `${detail}; ${advice}`;
    super(kind === 'denied' ? kind : 'rejected', request, both, { reason, status });
    this.advice = advice;
    this.isVague = wordsOf(detail) === 'permission denied';
  }
}

/**
 * What is wrong with a login at a Kubernetes or JWT mount, by the words of Vault and OpenBao. The status says little:
 * it differs between the two methods, and older versions refuse with 500.
 * @returns undefined if it was not a refusal, so that another attempt may succeed
 */
export function explainRefusedLogin(
  { kind, detail, retryable }: VaultError,
  credentials: KubernetesCredentials,
): string | undefined {
  // Vault reports with 400 that it could not fetch the cluster's keys.
  if (/fetching keys|error configuring token validator/.test(detail)) return undefined;
  if (retryable && !detail.startsWith('HTTP 500 ')) return undefined;
  const facts = factsOf(credentials);
  const known = CAUSES.find(([words]) => words.test(detail))?.[1](facts);
  if (known !== undefined || retryable) return known;
  const { mount } = facts;
  // Vault does not tell these apart to someone who has not logged in.
  return kind === 'denied'
    ? `${mount} is not enabled, or token_bound_cidrs excludes the pod, or it is a Kubernetes auth method and its TokenReview fails (check kubernetes_host, its CA, and system:auth-delegator)`
    : `${mount} refuses the login: ${wordsOf(detail)}`;
}

function wordsOf(detail: string): string {
  return detail.replace(/^HTTP \d+ from \S+ /, '').trim();
}

const CAUSES: readonly [words: RegExp, advice: (it: LoginFacts) => string][] = [
  [
    /invalid role name|role .* could not be found/,
    (it) =>
      `${it.mount} has no role ${it.name}: create it, or correct the name of the role or the mount`,
  ],
  [
    /service account name not authorized/,
    (it) =>
      `${it.role} does not allow the service account ${it.account}: add it to bound_service_account_names, or use another account`,
  ],
  [
    /namespace not authorized.*lookup failed/,
    (it) =>
      `${it.role} selects namespaces by label, and Vault cannot read the namespace ${it.namespace}: let its token reviewer get namespaces`,
  ],
  [
    /namespace not authorized/,
    (it) =>
      `${it.role} does not allow the namespace ${it.namespace}: add it to bound_service_account_namespaces`,
  ],
  [/invalid subject/, (it) => `${it.role} does not allow ${it.sub}: check its bound_subject`],
  [
    /error validating claims.*"\/kubernetes\.io\/namespace"/,
    (it) =>
      `${it.role} does not allow the namespace ${it.namespace}: add it to its bound_claims, or, for a namespace role, to namespaces in access.yaml, and run ${APPLY_COMMAND}`,
  ],
  [
    /error validating claims/,
    (it) => `${it.role} does not allow ${it.sub}: check its bound_claims`,
  ],
  [
    /audience|"aud"/,
    (it) =>
      `${it.role} does not accept the token's audience, ${it.aud}: give the role and the projected token the same one`,
  ],
  [
    /invalid issuer|"iss"/,
    (it) => `${it.mount} expects another issuer than ${it.iss}: correct its config`,
  ],
  [
    /token is expired|not yet valid|issued in the future/,
    () =>
      "by Vault's clock, the service account token has expired or is not valid yet: check NTP on Vault and on the cluster, and that the token is not mounted with subPath",
  ],
  [
    /unsupported algorithm|unexpected signature algorithm/,
    (it) =>
      `${it.mount} does not allow the algorithm that the cluster signs with: add it to jwt_supported_algs`,
  ],
  [
    /no known key|failed to verify id token signature/,
    (it) =>
      `${it.mount} does not know the key that signed the service account token: the cluster has rotated its keys, or is another one, so give that mount the current keys`,
  ],
  [
    /could not load (?:backend )?configuration/,
    (it) => `${it.mount} is enabled, but not configured: write ${it.mount}/config`,
  ],
  [/missing client token/, (it) => `${it.mount} is not enabled: correct the mount`],
  [/oidc role_type/, (it) => `${it.role} is for logins in a browser: set role_type=jwt`],
  [
    /missing role_id|invalid credentials|failed to determine alias name/,
    (it) => `${it.mount} is neither a Kubernetes nor a JWT method: correct the mount`,
  ],
];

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

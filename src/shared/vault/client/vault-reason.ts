/** Vault's errors have no codes, so this is the one place that reads the words of Vault and OpenBao. */

/** The first row that matches wins. A row has the reason, the HTTP statuses that it comes with, and the words. */
const REASONS = [
  ['sealed', /^5/, /Vault is sealed/],
  // A standby has no active node to forward the request to.
  ['no-active-node', /^500/, /active cluster node not found/],
  // Vault hides the cause from the client, for example if no audit device can write.
  ['internal-error', /^500/, /^internal error/],
  // Over a quota's rate, and then for the rest of its `block_interval`.
  ['rate-quota', /^429/, /rate limit quota/],
  ['lease-quota', /^429/, /lease count quota/],
  // A listener's limits for a request's JSON. OpenBao answers with 400, and Vault with 500.
  ['too-many-strings', /^[45]/, /exceeded maximum number of strings/],
  ['string-too-long', /^[45]/, /JSON string value exceeds allowed length/],
  ['json-too-large', /^[45]/, /JSON \w+ exceeds allowed|JSON input due to high complexity/],
  // The role of an auth method, or of an engine for databases or PKI. A missing mount is `no-mount`.
  ['role-missing', /^4/, /role "" does not exist|unknown role/i],
  ['no-mount', /^404/, /no handler for route/],
  ['needs-data-path', /^404/, /Invalid path for a versioned K\/V/],
  ['namespace-missing', /^4/, /namespace not found/],
  // The token may use nothing in the mount, or the mount does not exist.
  ['mount-denied', /^403/, /preflight capability check/],
  // The CIDR blocks of a secret_id are not within those of its role.
  ['cidr-mismatch', /^[45]/, /failed to verify subset relationship between CIDR blocks/],
  // A parameter can't be parsed, such as `ttl=1w`. OpenBao 2.7.4 answers with 500, and other servers with 400.
  ['invalid-parameter', /^500/, /^Field canonicalization failed/],
  ['role-name-too-long', /^400/, /role_name is longer than maximum/],
  // Vault counts this for the user lockout. Older versions say `invalid secret id`.
  ['secret-id-rejected', /^4/, /invalid (?:role or )?secret[ _]id/i],
  // OpenBao answers with 500, and Vault with 404.
  ['secret-id-gone', /^[45]/, /failed to find accessor entry/],
  // It is used up, expired, revoked or unknown, or the node is a standby that lags.
  ['wrapping-token-gone', /^400/, /wrapping token is not valid/],
  // Only the words tell this from a denial of the caller, because both can be a 403.
  ['token-gone', /^[45]/, /invalid accessor|bad token|token not found/],
  ['token-required', /^4/, /missing client token/],
  ['batch-token', /^4/, /batch token/],
  // "lease not found or lease is not renewable" does not prove that the lease is gone.
  ['lease-gone', /^400/, /invalid lease|lease not found(?! or)|lease expired/],
] as const;

/**
 * Why a Kubernetes or JWT method refuses a login. The status says little: it differs between the two methods, and older
 * versions refuse with 500.
 */
const LOGIN_REASONS = [
  ['keys-unavailable', /fetching keys|error configuring token validator/],
  ['role-missing', /invalid role name|role .* could not be found/],
  ['account-not-bound', /service account name not authorized/],
  ['namespace-unreadable', /namespace not authorized.*lookup failed/],
  ['namespace-not-bound', /namespace not authorized/],
  ['subject-not-bound', /invalid subject/],
  ['namespace-claim-not-bound', /error validating claims.*"\/kubernetes\.io\/namespace"/],
  ['claim-not-bound', /error validating claims/],
  ['wrong-audience', /audience|"aud"/],
  ['wrong-issuer', /invalid issuer|"iss"/],
  ['wrong-time', /token is expired|not yet valid|issued in the future/],
  ['wrong-algorithm', /unsupported algorithm|unexpected signature algorithm/],
  // Unlike the next, this shows that Vault has the cluster's keys.
  ['wrong-signature', /failed to verify id token signature/],
  ['unknown-key', /no known key/],
  ['not-configured', /could not load (?:backend )?configuration/],
  ['oidc-role', /oidc role_type/],
  ['other-method', /missing role_id|invalid credentials|failed to determine alias name/],
  // Vault gives no reason, as it also does while the API server fails for a moment.
  ['login-denied', /^permission denied$/],
] as const;

/** What a VaultError says beyond its `kind`. */
export type VaultReason =
  | (typeof REASONS | typeof LOGIN_REASONS)[number][0]
  /** The client has reached Vault, but has not accepted its certificate. */
  | 'bad-certificate'
  | 'connection-refused'
  /** A standby has not caught up with the active node. */
  | 'lagging';

/**
 * @param words the whole text of the answer, before it is shortened
 * @param path of the request, below `v1/`
 */
export function reasonOfAnswer(status: number, words: string, path = ''): VaultReason | undefined {
  // A gateway's error page can be long, and some patterns take quadratic time.
  const text = words.slice(0, 10_000);
  // Vault quotes the paths and names that a user has chosen, which must decide nothing.
  const own = text.replace(/"(?:[^"\\]|\\.)*"/g, '""');
  const known = REASONS.find(([, code, pattern]) => code.test(`${status}`) && pattern.test(own));
  if (known || !isLoginPath(path)) return known?.[0];
  return LOGIN_REASONS.find(([, pattern]) => pattern.test(text))?.[0];
}

export function isLoginPath(path: string): boolean {
  return /^auth\/.+\/login$/.test(path);
}

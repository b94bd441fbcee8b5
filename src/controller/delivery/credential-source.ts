/**
 * The controller's requests to Vault for a delivery: it creates a wrapped secret_id for a pod, checks whether the
 * wrapping token has been used, and destroys unused secret_ids.
 */

import { isIPv4, isIPv6 } from 'node:net';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { Secret } from '../../shared/base/secret.ts';
import { diagnoseRequest } from '../../shared/vault/client/outage.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  isVaultError,
  type VaultErrorKind,
} from '../../shared/vault/client/vault-error.ts';
import type { VaultReason } from '../../shared/vault/client/vault-reason.ts';
import {
  destroySecretId,
  lookupWrappingToken,
  type MintedSecretId,
  mintSecretId,
} from '../../shared/vault/secret-id.ts';
import { allows, lookupSelf, readCapabilities } from '../../shared/vault/token.ts';
import type { VaultCause } from '../../shared/wire/diagnosis.ts';
import type { Role } from '../../shared/wire/role.ts';
import { type RoleName, secretIdPath } from '../../shared/wire/role-name.ts';
import type { PodRef, RoleProblem, VaultProblem } from './reporters/delivery-report.ts';

/**
 * A single-use token that wraps a secret_id. Each one is minted (requested from Vault) for one start of one init
 * container.
 */
export interface WrappingToken {
  readonly secret: Secret;
  readonly role: Role;
  /** The role's name as it was sent to Vault. It can differ from `role.name`, which is in lower case. */
  readonly roleAsWritten: string;
  /**
   * The accessor identifies the secret_id in Vault's audit log, and is needed to destroy it. Old versions of Vault do
   * not return one.
   */
  readonly accessor: string | undefined;
  /** When Vault created the token, by Vault's clock, in RFC 3339 format. */
  readonly creationTime: string;
  readonly ttlMs: number;
  /** When the controller requested the token (ms, monotonic). The token's TTL cannot have begun earlier. */
  readonly requestedAt: number;
}

/** A token is treated as possibly expired this long before the end of its TTL. */
const EXPIRY_MARGIN_MS = 5_000;

/**
 * Whether the token certainly has not expired yet. Only such a token is pushed. If Vault no longer has such a token,
 * someone must have used it.
 */
export function isSafelyWithinTtl({ requestedAt, ttlMs }: WrappingToken, now: number): boolean {
  return now < requestedAt + ttlMs - Math.min(EXPIRY_MARGIN_MS, ttlMs / 4);
}

export interface VaultFailure {
  readonly kind: VaultErrorKind;
  readonly reason?: VaultReason | undefined;
  readonly retryable: boolean;
  /** The error message, already sanitised. */
  readonly detail: string;
  readonly vaultCause?: VaultCause | undefined;
  /** Says what is wrong with the role, in the cases where `kind` is not specific enough. */
  readonly roleProblem?: RoleProblem['reason'];
}

/** The Vault operations that a delivery needs. The methods throw VaultError, except where noted. */
export interface CredentialSource {
  mint(role: Role, pod: PodRef): Promise<WrappingToken>;
  destroy(token: WrappingToken): Promise<void>;
  /** Whether Vault no longer has the token. Returns `false` instead of throwing if Vault cannot be asked. */
  isGone(token: WrappingToken): Promise<boolean>;
  /** Checks the controller's own token, and returns undefined if Vault accepts it. Does not throw. */
  lookUpSelf(): Promise<VaultProblem | undefined>;
}

export interface CredentialOptions {
  /**
   * The auth mount of the AppRoles that administrators create. A namespace role (the default AppRole of a Kubernetes
   * namespace) carries its mount in `Role`.
   */
  readonly appRoleMount: string;
  readonly wrappingTtlSeconds: number;
  /**
   * The pod's fields that are added to the secret_id as metadata, for Vault's audit log. docs/reference/configuration.md
   * says what that costs.
   */
  readonly metadata: readonly ('namespace' | 'serviceAccount' | 'pod')[];
  /**
   * Adds the pod's UID to the metadata if the controllers will keep the pod's token alive. This is not always done
   * because Vault copies the metadata to the role's identity alias: each login whose metadata differs from the previous
   * one rewrites the entity under a global lock.
   */
  readonly keepAlive?: boolean;
  /** Restricts the secret_id to the pod's IP addresses. `token` also restricts the token that the login returns. */
  readonly bindToPodIp: 'off' | 'secret-id' | 'token';
}

/** The part of the controller's settings that decides how it mints. */
interface CredentialSettings {
  readonly vault: Omit<CredentialOptions, 'metadata'> & {
    readonly secretIdMetadata: CredentialOptions['metadata'];
  };
  readonly tokens: { readonly keepAlive: boolean };
}

export function credentialOptions({ vault, tokens }: CredentialSettings): CredentialOptions {
  return {
    appRoleMount: vault.appRoleMount,
    wrappingTtlSeconds: vault.wrappingTtlSeconds,
    metadata: vault.secretIdMetadata,
    keepAlive: tokens.keepAlive,
    bindToPodIp: vault.bindToPodIp,
  };
}

type MintContext = CredentialOptions & { readonly client: VaultClient };

/**
 * A Vault standby node may not know a new token yet, so a token that is not found is looked up again after this delay.
 */
const SECOND_LOOKUP_DELAY_MS = 500;

export function vaultCredentialSource(
  client: VaultClient,
  options: CredentialOptions,
  clock: Clock,
): CredentialSource {
  const mountOf = (role: Role) => (role.kind === 'namespace' ? role.mount : options.appRoleMount);
  return {
    async mint(role, pod) {
      const requestedAt = clock.now();
      const context = { ...options, appRoleMount: mountOf(role), client };
      const minted = await mintAsWritten(context, role.name, pod);
      const { token: secret, roleAsWritten, accessor, creationTime, ttlSeconds } = minted;
      const ttlMs = ttlSeconds * 1_000;
      return { secret, role, roleAsWritten, accessor, creationTime, ttlMs, requestedAt };
    },
    async destroy({ role, roleAsWritten, accessor }) {
      if (accessor === undefined) return;
      await destroySecretId(client, { mount: mountOf(role), role: roleAsWritten, accessor });
    },
    isGone: (token) => isGone(client, token, clock).catch(falseIfVaultFails),
    lookUpSelf: () => lookupSelf(client).then(() => undefined, problemOfOwnToken),
  };
}

/** `roleAsWritten` is the role's name in the request that succeeded. */
type Minted = MintedSecretId & { readonly roleAsWritten: string };

/**
 * Mints with the role's name spelled as in the pod's annotation, because roles created before Vault 0.9.1 have
 * case-sensitive names. If Vault denies that, it tries the name in lower case: for newer roles that is the same role,
 * and it may be the only spelling that the controller's policy allows.
 */
async function mintAsWritten(context: MintContext, role: RoleName, pod: PodRef): Promise<Minted> {
  const { approle = role } = pod;
  try {
    return await mintForAddresses(context, approle.toLowerCase() === role ? approle : role, pod);
  } catch (error) {
    if (!(error instanceof FinalVaultError && error.kind === 'denied')) throw error;
    if (approle !== role) return await mintAsWritten(context, role, { ...pod, approle: role });
    const path = secretIdPath(context.appRoleMount, role);
    const isAllowed = await mayUpdate(context.client, path).catch(falseIfVaultFails);
    throw isAllowed ? deniedDespitePolicy(context, pod, error) : error;
  }
}

/**
 * Mints a secret_id for the pod's addresses. Vault refuses addresses outside the role's CIDR blocks, so for a
 * dual-stack pod this tries all addresses, then only IPv4, then only IPv6.
 */
async function mintForAddresses(
  context: MintContext,
  roleAsWritten: string,
  pod: PodRef,
): Promise<Minted> {
  const { client, appRoleMount: mount, wrappingTtlSeconds } = context;
  const families = [pod.ips.filter(isIPv4), pod.ips.filter(isIPv6)];
  const isDualStack = families.every(({ length }) => length > 0);
  let firstCidrError: unknown;
  for (const ips of isDualStack ? [pod.ips, ...families] : [pod.ips]) {
    const restrictions = secretIdParameters(context, pod, ips);
    const request = { mount, role: roleAsWritten, wrappingTtlSeconds, ...restrictions };
    try {
      return { ...(await mintSecretId(client, request)), roleAsWritten };
    } catch (error) {
      if (!isVaultError(error) || error.reason !== 'cidr-mismatch') throw error;
      firstCidrError ??= error;
    }
  }
  throw firstCidrError;
}

function metadataFields({ metadata, keepAlive }: MintContext, pod: PodRef) {
  return keepAlive && !pod.skipsKeepAlive ? [...metadata, 'uid' as const] : metadata;
}

function secretIdParameters(context: MintContext, pod: PodRef, ips: readonly string[]) {
  const { bindToPodIp } = context;
  const values = { ...pod, pod: pod.name };
  const entries = metadataFields(context, pod).map((name) => [`kv_${name}`, values[name]]);
  const cidrs = ips.map((ip) => `${ip}/${isIPv6(ip) ? 128 : 32}`);
  return {
    ...(entries.length > 0 && { metadata: Object.fromEntries(entries) }),
    ...(bindToPodIp !== 'off' && { cidrList: cidrs }),
    ...(bindToPodIp === 'token' && { tokenBoundCidrs: cidrs }),
  };
}

async function mayUpdate(client: VaultClient, path: string): Promise<boolean> {
  const [capabilities = []] = await readCapabilities(client, [path]);
  return allows(capabilities, 'update');
}

/**
 * Vault also answers "permission denied" when the policy allows the path but not the wrapping TTL or a parameter. This
 * error points the operator to those settings.
 */
function deniedDespitePolicy(
  context: MintContext,
  pod: PodRef,
  denial: FinalVaultError,
): FinalVaultError {
  const { wrappingTtlSeconds, bindToPodIp } = context;
  const limits = `vault.wrappingTTL (${wrappingTtlSeconds} s) with its min_wrapping_ttl and max_wrapping_ttl`;
  const parameters =
    metadataFields(context, pod).length === 0 && bindToPodIp === 'off'
      ? ''
      : ', and vault.secretIdMetadata, tokens.keepAlive and vault.bindToPodIP with its allowed_parameters';
  const detail = `${denial.detail}; the policy allows this path, so compare ${limits}${parameters}`;
  return new FinalVaultError('rejected', denial.request, detail);
}

async function isGone(client: VaultClient, token: WrappingToken, clock: Clock): Promise<boolean> {
  if ((await lookupWrappingToken(client, token.secret)) !== undefined) return false;
  await pause(clock, SECOND_LOOKUP_DELAY_MS);
  return (await lookupWrappingToken(client, token.secret)) === undefined;
}

function falseIfVaultFails(error: unknown): false {
  if (isVaultError(error)) return false;
  throw error;
}

function problemOfOwnToken(error: unknown): VaultProblem {
  const { kind, detail, vaultCause } = toVaultFailure(error);
  return {
    reason: 'vault-unavailable',
    cause: kind === 'denied' ? 'token-invalid' : vaultCause,
    detail,
  };
}

/**
 * An error that does not come from Vault is a bug in the controller. It is treated as a Vault failure, so that the
 * request is retried.
 */
export function toVaultFailure(error: unknown): VaultFailure {
  if (isVaultError(error)) {
    const { text, cause } = diagnoseRequest(error);
    if (text === error.detail && !cause) return error;
    return {
      kind: error.kind,
      reason: error.reason,
      retryable: true,
      detail: text,
      vaultCause: cause,
    };
  }
  const detail = sanitize(`internal error: ${String(error)}`);
  return { kind: 'malformed', retryable: true, detail };
}

/**
 * Decides whether an error is about Vault's state, or about the request. Events, metrics and `status` all follow this.
 * `retryable` is wider: it only says that another attempt makes sense.
 */
import { withoutAdvice } from '../../base/connection-problem.ts';
import { VAULT_CAUSES, type VaultCause } from '../../wire/diagnosis.ts';
import type { VaultError } from './vault-error.ts';

/** If Vault's responses keep taking longer than this, its alert fires and the doctor fails. */
export const SLOW_RESPONSE_MS = 3_000;

/**
 * Whether Vault is sealed, unreachable, failing, or without an active node. A `malformed` answer is never an outage,
 * because a tenant's path can cause one, and so can a proxy that blocks a single endpoint.
 */
export function isOutage({ kind }: Pick<VaultError, 'kind'>): boolean {
  return kind === 'unreachable' || kind === 'unavailable';
}

/** Whether the error says nothing about the request, and so must not be reported as a rejection: an outage, or a rate limit. */
export function isTemporary(error: Pick<VaultError, 'kind'>): boolean {
  return isOutage(error) || error.kind === 'throttled';
}

/** Describes a failed request for the controller's warning, which has advice of its own. */
export function diagnoseRequest({ kind, reason, detail, cause }: VaultError): {
  readonly text: string;
  readonly cause?: VaultCause;
} {
  const { text, timeout } = withoutAdvice(detail, cause);
  const known = timeout ?? VAULT_CAUSES.find((one) => one === reason || one === kind);
  return { text, ...(known && { cause: known }) };
}

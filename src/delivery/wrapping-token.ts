import type { Secret } from '../base/secret.ts';
import type { RoleName } from '../wire/role-name.ts';

/** A wrapping token around a secret_id that was minted for one start of one init container. */
export interface WrappingToken {
  readonly secret: Secret;
  readonly role: RoleName;
  /** How Vault knows the role, if that is not in lower case. */
  readonly roleAsWritten?: string;
  /**
   * The secret_id's accessor, which finds it in Vault's audit log and destroys it. Old versions of
   * Vault do not return it.
   */
  readonly accessor: string | undefined;
  /** RFC 3339, by Vault's clock. */
  readonly creationTime: string;
  readonly ttlMs: number;
  /** When the mint was requested (ms, monotonic), which is before the token was created. */
  readonly askedAt: number;
}

/** So long before it expires, a token is no longer pushed, and no longer suspicious if it is gone. */
const MARGIN_MS = 5_000;

/** Whether the token cannot have expired by `now`: it may be pushed (S11), and if it is gone, it was used. */
export function mustStillLive({ askedAt, ttlMs }: WrappingToken, now: number): boolean {
  return now < askedAt + ttlMs - Math.min(MARGIN_MS, ttlMs / 4);
}

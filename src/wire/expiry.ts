import { fieldsIn } from '../base/json.ts';

/** Where a native sidecar says what it has failed to renew. Anyone can ask, so the answer has only numbers. */
export const EXPIRY_PATH = '/expiry';

/** The milliseconds that are left, negative after the end. A field is missing unless it expires soon. */
export interface Expiry {
  readonly tokenMs?: number | undefined;
  /** Of the secret that expires first. */
  readonly secretMs?: number | undefined;
}

const WEEK_MS = 7 * 24 * 3_600_000;
const TEN_YEARS_MS = 520 * WEEK_MS;

/** Renewals are due at half of a lifetime at the latest, so in its last third, they are overdue. */
export function expiresSoon(leftMs: number, lifetimeMs: number): boolean {
  return leftMs < Math.min(lifetimeMs / 3, WEEK_MS);
}

/** The pod can answer anything. What is no plausible time counts as missing. */
export function parseExpiry(body: string): Expiry {
  const { tokenMs, secretMs } = fieldsIn(body);
  const plausible = (ms: unknown) =>
    typeof ms === 'number' && Math.abs(ms) < TEN_YEARS_MS ? ms : undefined;
  return { tokenMs: plausible(tokenMs), secretMs: plausible(secretMs) };
}

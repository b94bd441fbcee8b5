import type { Clock } from '../../base/clock.ts';
import { isVaultError } from '../client/vault-error.ts';
import type { BrokenRule } from './rules.ts';
import { UnreadableCredentialError } from './sources.ts';

/** Why a request or reading a file failed. `detail` is sanitised. */
export interface TokenFailure {
  /**
   * - `denied`: Vault does not accept the token or the login (403)
   * - `refused`: it says no for another reason
   * - `unavailable`: it does not answer, or not as it should
   * - `unreadable`: a file holds no credential
   */
  readonly kind: 'denied' | 'refused' | 'unavailable' | 'unreadable';
  readonly detail: string;
}

/** Whether Vault refused: its answer stays the same until something is changed there. */
export function isAnswer({ kind }: TokenFailure): boolean {
  return kind === 'denied' || kind === 'refused';
}

/** @throws any other error: the reason of a signal, or a bug */
export function failureOf(error: unknown): TokenFailure {
  if (error instanceof UnreadableCredentialError) {
    return { kind: 'unreadable', detail: error.message };
  }
  if (!isVaultError(error)) throw error;
  if (error.retryable) return { kind: 'unavailable', detail: error.message };
  return { kind: error.kind === 'denied' ? 'denied' : 'refused', detail: error.message };
}

/** Why a token is not put into use. */
export type TokenProblem =
  | { readonly kind: 'broken'; readonly rules: readonly BrokenRule[] }
  | {
      readonly kind: 'not-obtained';
      readonly step: 'read' | 'log-in' | 'check';
      readonly failure: TokenFailure;
    };

/** For logs and metrics. Contains no secret. */
export type TokenReport =
  /** A token is now in use. `limits` say what will end it, and continue "the token …". */
  | {
      readonly kind: 'accepted';
      readonly ttlMs: number;
      /** Its TTL when it was created or last renewed. */
      readonly lifetimeMs: number;
      readonly limits: readonly string[];
      readonly replaces: boolean;
    }
  /** Reported when the problem changes. Another token may be in use. */
  | (TokenProblem & { readonly keepsCurrent: boolean })
  /** One renewal. `shrinks` if the new TTL is clearly shorter: the max TTL is near. */
  | {
      readonly kind: 'renewed';
      readonly ttlMs: number;
      readonly renewable: boolean;
      readonly shrinks: boolean;
    }
  /** One renewal request that failed. */
  | { readonly kind: 'renewal-failed'; readonly failure: TokenFailure; readonly leftMs: number }
  /** The token in use is no longer valid, and there is no other. */
  | { readonly kind: 'lost'; readonly how: 'expired' | 'denied'; readonly detail: string };

/** For readiness and metrics. */
export interface TokenStatus {
  readonly kind: 'valid' | 'waiting' | 'invalid' | 'expired';
  /** For people. Contains no secret. */
  readonly reason: string;
  /** The time left by Vault's last answer; 0 without a token. */
  readonly leftMs: number;
}

/** A time of the monotonic clock, for people. */
export function wallTime(clock: Clock, at: number): string {
  return new Date(clock.wallClock() + at - clock.now()).toISOString().replace(/\.\d+Z$/, 'Z');
}

import type { PodEvent } from '../../kube/pod-events.ts';
import type { VaultErrorKind } from '../../vault/client/vault-error.ts';
import type { Reply } from '../../wire/answer.ts';
import type { Report, Subject } from '../report.ts';
import type { WrappingToken } from '../wrapping-token.ts';

export type Input =
  | { readonly kind: 'pods'; readonly event: PodEvent }
  | { readonly kind: 'start-leading' }
  /** `finishPushes`: whether pushes that are still connecting may go on. */
  | { readonly kind: 'stop-leading'; readonly finishPushes: boolean }
  | { readonly kind: 'wake' }
  | { readonly kind: 'minted'; readonly attempt: number; readonly token: WrappingToken }
  | { readonly kind: 'mint-failed'; readonly attempt: number; readonly failure: VaultFailure }
  /** The push has its TLS connection and sends its body next. Never comes after an `abort`. */
  | { readonly kind: 'connected'; readonly attempt: number }
  | { readonly kind: 'pushed'; readonly attempt: number; readonly outcome: PushOutcome }
  | { readonly kind: 'probed'; readonly attempt: number; readonly outcome: ProbeOutcome }
  | { readonly kind: 'self-looked-up'; readonly answer: SelfLookup }
  | { readonly kind: 'token-looked-up'; readonly suspect: number; readonly gone: boolean }
  | {
      readonly kind: 'destroyed';
      readonly cleanup: number;
      readonly failure: VaultFailure | undefined;
    };

export interface VaultFailure {
  readonly kind: VaultErrorKind;
  readonly retryable: boolean;
  /** Sanitised. */
  readonly detail: string;
}

export type SelfLookup =
  | { readonly kind: 'valid' }
  | { readonly kind: 'invalid'; readonly detail: string }
  | { readonly kind: 'unknown'; readonly failure: VaultFailure };

/** The details are sanitised. */
export type ProbeOutcome =
  | { readonly kind: 'unreachable'; readonly detail: string }
  | { readonly kind: 'listening' }
  /** What listens there says at `/readyz` that it is ready, as a native sidecar does that has its credential. */
  | { readonly kind: 'ready' };

/** How a push ended. The details are sanitised. */
export type PushOutcome =
  /** No byte of the body was sent, so only this controller has the token. */
  | { readonly kind: 'unsent'; readonly detail: string }
  /** At least part of the body was sent, and no answer came. */
  | { readonly kind: 'unanswered'; readonly detail: string }
  | { readonly kind: 'replied'; readonly reply: Reply };

/**
 * What the core asks the runner to do. Each action with an `attempt` leads to exactly one input with
 * the same number, even if it is aborted.
 */
export type Action =
  | (Subject & { readonly kind: 'mint'; readonly attempt: number })
  | ({ readonly kind: 'push'; readonly attempt: number; readonly token: WrappingToken } & Target)
  /** Sees whether the init container listens, without a token. */
  | ({ readonly kind: 'probe'; readonly attempt: number } & Target)
  /** A push that has not sent its body yet must not send it any more. */
  | { readonly kind: 'abort'; readonly attempt: number }
  /** Asks Vault whether the controller's own token is valid. */
  | { readonly kind: 'look-up-self' }
  | { readonly kind: 'look-up-token'; readonly suspect: number; readonly token: WrappingToken }
  | { readonly kind: 'destroy'; readonly cleanup: number; readonly token: WrappingToken }
  | { readonly kind: 'report'; readonly report: Report };

export interface Target {
  readonly ip: string;
  readonly port: number;
}

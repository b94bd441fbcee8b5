/**
 * The controller's HTTPS client for init containers. It sends (pushes) them a Vault wrapping token that holds an
 * AppRole secret_id, and probes whether they are listening.
 */

import type { IncomingMessage } from 'node:http';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { failedConnection } from '../../shared/base/connection-problem.ts';
import { readHead } from '../../shared/base/read-head.ts';
import { isTimeout } from '../../shared/base/timeouts.ts';
import type { ConnectionFailure } from '../../shared/wire/problems/starting/delays.ts';
import { encodePush, type Push } from '../../shared/wire/push.ts';
import {
  MAX_ANSWER_BYTES,
  PUSH_DEADLINE_MS,
  parseReply,
  type Reply,
} from '../../shared/wire/push-answer.ts';
import { PROBE_WARNING_PREFIX } from '../../shared/wire/secret-problem.ts';
import { type Failure, parseFailure, waitReasonPath } from '../../shared/wire/termination.ts';
import type { WrappingToken } from './credential-source.ts';
import type { PushTarget } from './eligibility.ts';
import { CONNECT_DEADLINE_MS, connectToPod } from './pod-connection.ts';
import type { ReverseConnections } from './reverse-connections.ts';

/** The result of a probe. */
export type ProbeOutcome =
  | ({ readonly kind: 'unreachable' } & ConnectionFailure)
  | { readonly kind: 'listening' }
  /** The answer at `/readyz` shows a native sidecar that has already logged in to Vault. */
  | { readonly kind: 'ready' };

/** The result of a push. The texts in `reply` are already sanitised. */
export type PushOutcome =
  /** No byte of the body was sent, so only this controller has the token. */
  | ({ readonly kind: 'unsent' } & ConnectionFailure)
  /** At least part of the body was sent, and no answer came. */
  | ({ readonly kind: 'unanswered' } & ConnectionFailure)
  | { readonly kind: 'replied'; readonly reply: Reply };

/** Connects to init containers. No method throws. */
export interface Pusher {
  /**
   * Sends the wrapping token to the init container. It calls `onConnected` just before it sends the body. If that call
   * aborts the signal, nothing is sent.
   */
  push(
    target: PushTarget & Pick<Push, 'kubeletVersion'>,
    token: WrappingToken,
    events: { readonly signal: AbortSignal; readonly onConnected: () => void },
  ): Promise<PushOutcome>;
  /** Asks whether the init container is ready, in the same way as the kubelet probes a native sidecar. */
  probe(target: PushTarget, signal: AbortSignal): Promise<ProbeOutcome>;
  /** Resolves with undefined if the init container answers, but names no problem. */
  askWhyWaiting(target: PushTarget, podUid: string): Promise<Failure | 'unanswered' | undefined>;
  /** Resolves when a reverse connection from one of these addresses is worth a new attempt, or the signal aborts. */
  arrival(addresses: readonly string[], signal: AbortSignal): Promise<void>;
}

/** The settings that are sent to the init container along with the token. */
type PushSettings = Pick<Push, 'vaultAddr' | 'vaultCas' | 'appRoleMount' | 'vaultNamespace'>;

/** The deadline for a whole probe, including the connection. */
const PROBE_DEADLINE_MS = 2 * CONNECT_DEADLINE_MS;
/** A pod that connects over and over can cause a new attempt only this often. */
const MIN_WAKE_INTERVAL_MS = 200;

/**
 * The init container's certificate is not verified, because it is self-signed. The protection comes from Vault instead:
 * the token works only once, and its secret_id is useless without the role_id.
 */
export function httpsPusher(
  settings: () => PushSettings,
  clock: Clock,
  reverse?: ReverseConnections,
): Pusher {
  return {
    async arrival(addresses, signal) {
      await pause(clock, reverse ? MIN_WAKE_INTERVAL_MS : Infinity, signal).catch(() => {});
      await reverse?.arrival(addresses, signal);
    },
    async push(target, token, { signal, onConnected }) {
      const { secret, role, creationTime, ttlMs } = token;
      const shared = settings();
      const appRoleMount = role.kind === 'namespace' ? role.mount : shared.appRoleMount;
      const ttl = ttlMs / 1_000;
      const push = {
        ...shared,
        token: secret,
        creationTime,
        ttl,
        role: role.name,
        appRoleMount,
        kubeletVersion: target.kubeletVersion,
      };
      let isSent = false;
      using connection = connectToPod(target, PUSH_DEADLINE_MS, { clock, reverse, signal });
      try {
        await connection.secured;
        onConnected();
        if (signal.aborted) throw new Error('aborted');
        isSent = true;
        const response = await connection.request(PUSH_REQUEST, encodePush(push));
        return { kind: 'replied', reply: await readReply(response, token) };
      } catch (error) {
        return { kind: isSent ? 'unanswered' : 'unsent', ...failureOf(error) };
      }
    },
    async askWhyWaiting(target, podUid) {
      using connection = connectToPod(target, PROBE_DEADLINE_MS, { clock, reverse });
      try {
        await connection.secured;
        const response = await connection.request({ method: 'GET', path: waitReasonPath(podUid) });
        return parseFailure(await readHead(response, MAX_ANSWER_BYTES));
      } catch {
        return 'unanswered';
      }
    },
    async probe(target, signal) {
      let isConnected = false;
      using connection = connectToPod(target, PROBE_DEADLINE_MS, { clock, reverse, signal });
      try {
        await connection.secured;
        isConnected = true;
        const response = await connection.request(PROBE_REQUEST, '');
        return { kind: (await hasCredential(response)) ? 'ready' : 'listening' };
      } catch (error) {
        if (isConnected) return { kind: 'listening' };
        return { kind: 'unreachable', ...failureOf(error) };
      }
    },
  };
}

function failureOf(error: unknown): ConnectionFailure {
  const { problem, detail } = failedConnection(error);
  if (problem === 'refused') return { detail, isRefused: true };
  return { detail, ...(isTimeout(problem) && { timeout: problem }) };
}

/** A sidecar that reports a problem with its secrets has logged in, even if that problem makes it unready. */
async function hasCredential(response: IncomingMessage): Promise<boolean> {
  if (response.statusCode === 200) return true;
  return (await readHead(response, PROBE_WARNING_PREFIX.length)) === PROBE_WARNING_PREFIX;
}

const PUSH_REQUEST = { method: 'POST', path: '/', headers: { 'content-type': 'application/json' } };
const PROBE_REQUEST = { method: 'GET', path: '/readyz' };

async function readReply(response: IncomingMessage, { secret }: WrappingToken): Promise<Reply> {
  const text = await readHead(response, MAX_ANSWER_BYTES);
  return parseReply(response.statusCode ?? 0, text, [secret]);
}

import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../base/clock.ts';
import type { InTurn } from '../../base/concurrency-limit.ts';
import { connectionRemedy, failedConnection } from '../../base/connection-problem.ts';
import { codeOf } from '../../base/errors.ts';
import { OversizeError, requestText, type TextResponse } from '../../base/http-request.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { VaultAgents } from './http-agents.ts';
import type { VaultReason } from './vault-reason.ts';

/** Far above any documented answer: five times a CA bundle of a hundred certificates. */
const MAX_ANSWER_MIB = 1;
const MAX_SMALL_ANSWER_BYTES = 64 * 1024;

interface HttpCall {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** On `clock`. */
  readonly deadlineAt: number;
  /** For the TCP and TLS handshakes of a new connection, without DNS. By default, only the deadline limits them. */
  readonly connectMs?: number | undefined;
  readonly maxAnswerMiB?: number | undefined;
  /** The rest of a large answer is received in a turn. Until then, TCP keeps it at the sender. */
  readonly inLargeTurn?: InTurn | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Whether the next request should go to another node after this answer, as it does after a failure. */
  readonly leavesNode?: (answer: HttpAnswer) => boolean;
}

export interface HttpAnswer {
  /** Scheme, host and port that it came from, and the proxy on the way. */
  readonly origin: string;
  readonly status: number;
  readonly location: string | undefined;
  /** X-Vault-Index: the state of Vault's storage that the answer is from. */
  readonly index?: string | undefined;
  readonly date?: string | undefined;
  readonly retryAfter?: string | undefined;
  readonly body: string;
}

/**
 * A call without a complete HTTP answer. The message names the address and what to check, and repeats nothing of
 * the answer.
 */
export class HttpFailure extends Error {
  override readonly name = 'HttpFailure';
  /** Whether the answer was not HTTP or too large; otherwise there was no complete answer. */
  readonly foreign: boolean;
  /** Whether the request had a connection to go out on. */
  readonly maybeSent: boolean;
  readonly reason: VaultReason | undefined;

  constructor(cause: Error, address: string, maybeSent: boolean) {
    const { problem } = failedConnection(cause);
    const isNotHttp = problem === 'not-http';
    // A parser's error holds the bytes that could not be parsed, and so perhaps a secret.
    super(explainFailure(cause, address), isNotHttp ? undefined : { cause });
    this.foreign = isNotHttp || cause instanceof OversizeError;
    this.maybeSent = maybeSent;
    if (isUntrusted(cause)) this.reason = 'bad-certificate';
    else if (problem === 'refused') this.reason = 'connection-refused';
  }
}

/**
 * One HTTP request and its whole answer.
 * @throws HttpFailure when there is none, or the signal's reason
 */
export function roundTrip(clock: Clock, agents: VaultAgents, call: HttpCall): Promise<HttpAnswer> {
  const { url, signal, method, headers, maxAnswerMiB = MAX_ANSWER_MIB } = call;
  const through = agents.through(url);
  const origin = through === undefined ? url.origin : `${url.origin} through ${through}`;
  const answerOf = ({ status, headers: got, body }: TextResponse): HttpAnswer => {
    const { location, date, 'retry-after': retryAfter } = got;
    const index = got['x-vault-index']?.toString();
    return { origin, status, location, index, date, retryAfter, body };
  };
  let maybeSent = false;
  return requestText(clock, {
    ...call,
    options: { ...agents.requestOptions(url), method, headers },
    maxBytes: maxAnswerMiB * 2 ** 20,
    leavesNode: (response) => call.leavesNode?.(answerOf(response)),
    onResponse: (response) => call.inLargeTurn && holdIfLarge(response, call.inLargeTurn),
    onConnected() {
      maybeSent = true;
    },
  }).then(answerOf, (error: Error) => {
    throw error === signal?.reason ? error : new HttpFailure(error, origin, maybeSent);
  });
}

function holdIfLarge(response: IncomingMessage, inTurn: InTurn): void {
  const closed = new Promise((resolve) => response.once('close', resolve));
  let size = 0;
  response.on('data', function count(chunk: Buffer) {
    size += chunk.length;
    if (size <= MAX_SMALL_ANSWER_BYTES) return;
    response.off('data', count).pause();
    void inTurn(() => {
      response.resume();
      return closed;
    });
  });
}

const OTHER_CA =
  'was not issued by a CA that is trusted here; check the CA certificates, and that Vault sends its intermediate certificates';

/** Node's codes for a certificate that does not verify, or is not the host's. */
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  CERT_CHAIN_TOO_LONG: 'has too long a chain',
  CERT_HAS_EXPIRED: 'has expired, or its CA has; renew it',
  CERT_NOT_YET_VALID: 'is not valid yet; check the clocks of both sides',
  CERT_REJECTED: OTHER_CA,
  CERT_REVOKED: 'is revoked; renew it',
  CERT_SIGNATURE_FAILURE: OTHER_CA,
  CERT_UNTRUSTED: OTHER_CA,
  DEPTH_ZERO_SELF_SIGNED_CERT: 'is self-signed, and not among the CA certificates here; add it',
  ERR_TLS_CERT_ALTNAME_INVALID: 'is for other names',
  HOSTNAME_MISMATCH: 'is for other names',
  INVALID_CA: OTHER_CA,
  INVALID_PURPOSE: 'is not for servers (extended key usage)',
  PATH_LENGTH_EXCEEDED: OTHER_CA,
  SELF_SIGNED_CERT_IN_CHAIN: 'leads to a root that is not trusted here; check the CA certificates',
  UNABLE_TO_GET_ISSUER_CERT: OTHER_CA,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: OTHER_CA,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: OTHER_CA,
};

/** Whether a Node error means that a peer's certificate was not accepted. */
export function isUntrusted(error: unknown): boolean {
  return Object.hasOwn(CERTIFICATE_PROBLEMS, codeOf(error));
}

/** Says in one line why `address` did not answer, and what to check. */
function explainFailure(error: Error, address: string): string {
  const certificate = CERTIFICATE_PROBLEMS[codeOf(error)];
  if (certificate !== undefined) {
    return `the certificate of ${address} ${certificate}${namesOf(error)}`;
  }
  const { problem, detail } = failedConnection(error);
  return `${address}: ${detail}${problem === 'other' ? '' : `; ${connectionRemedy(problem, address)}`}`;
}

/** The names of a certificate that is for another host. */
function namesOf(error: Error): string {
  if (!('cert' in error)) return '';
  const { subjectaltname = 'none' } = error.cert as { readonly subjectaltname?: string };
  return ` (${sanitize(subjectaltname)}); use an address that it names, or have it issued for this one`;
}

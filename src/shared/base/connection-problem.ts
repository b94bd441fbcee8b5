import { codeOf, messageOf } from './errors.ts';
import { sanitize } from './sanitize.ts';
import { isTimeout, LateError, TIMEOUT_WORDS, type Timeout, timeoutRemedy } from './timeouts.ts';

/**
 * Why a connection failed.
 * - `no-such-name` · `no-route` · `refused` · a `Timeout` · `reset` the peer disconnected
 * - `not-tls` · `not-http` the peer uses another protocol · `tls-refused` it ended the TLS handshake
 * - `proxy` a proxy on the way did not connect · `other`
 */
export type ConnectionProblem =
  | 'no-such-name'
  | 'no-route'
  | 'refused'
  | Timeout
  | 'reset'
  | 'not-tls'
  | 'not-http'
  | 'tls-refused'
  | 'proxy'
  | 'other';

export interface FailedConnection {
  readonly problem: ConnectionProblem;
  /** In one line, sanitised. */
  readonly detail: string;
}

const PROBLEMS: Readonly<Record<string, ConnectionProblem>> = {
  ENOTFOUND: 'no-such-name',
  // The system's resolver has given up, or Node's own.
  EAI_AGAIN: 'dns-timeout',
  ETIMEOUT: 'dns-timeout',
  EHOSTUNREACH: 'no-route',
  ENETUNREACH: 'no-route',
  EADDRNOTAVAIL: 'no-route',
  ECONNREFUSED: 'refused',
  ETIMEDOUT: 'tcp-timeout',
  ECONNRESET: 'reset',
  EPIPE: 'reset',
  ERR_PROXY_TUNNEL: 'proxy',
};

/** OpenSSL's reason, between code numbers, file names and a line break. */
const OPENSSL_REASON = /:SSL routines:[^:]*:([^:]+):/;

/** Classifies an error that Node threw while connecting. */
export function failedConnection(error: unknown): FailedConnection {
  if (error instanceof LateError) return { problem: error.timeout, detail: error.message };
  // If several addresses fail, Node throws an AggregateError without a message of its own.
  const [first] = error instanceof AggregateError ? (error.errors as unknown[]) : [];
  const told = first instanceof Error ? first : error;
  const code = codeOf(told);
  if (code.startsWith('HPE_'))
    return { problem: 'not-http', detail: 'the server does not use HTTP' };
  if (code === 'EPROTO' || code.startsWith('ERR_SSL_')) {
    const reason = sanitize(OPENSSL_REASON.exec(messageOf(told))?.[1] ?? code);
    if (/alert/i.test(reason)) return { problem: 'tls-refused', detail: reason };
    return { problem: 'not-tls', detail: `the server does not use TLS (${reason})` };
  }
  const problem = PROBLEMS[code] ?? 'other';
  // Node says "socket hang up", and other words within a TLS handshake.
  if (problem === 'reset') return { problem, detail: `the connection was closed (${code})` };
  // The resolver gives the same code if the DNS server refuses or fails.
  if (problem === 'dns-timeout')
    return { problem, detail: `${TIMEOUT_WORDS[problem]} or failed (${code})` };
  if (problem === 'proxy') {
    const status = /: (HTTP\/.*)$/.exec(messageOf(told))?.[1] ?? 'no answer';
    return { problem, detail: `the proxy did not connect (${sanitize(status)})` };
  }
  return { problem, detail: sanitize(messageOf(told) || code || 'unknown error') };
}

/** A TLS port answers plain HTTP with the status 400, or just closes the connection. */
export const TRY_HTTPS = 'try https:// in case the port requires TLS';

/** What to check if a server cannot be reached. */
export function connectionRemedy(problem: ConnectionProblem, address = ''): string {
  if (problem === 'reset' && address.startsWith('http:'))
    return `${TRY_HTTPS}, or ${REMEDIES.reset}`;
  return isTimeout(problem) ? timeoutRemedy(problem) : REMEDIES[problem];
}

/**
 * Removes the advice from the text of a request that got no answer, for a reader who knows better advice. Advice about
 * a name, a scheme or a proxy stays, because no reader knows better.
 * @param cause what Node or a deadline has ended the request with
 */
export function withoutAdvice(text: string, cause: unknown): { text: string; timeout?: Timeout } {
  const { problem } = failedConnection(cause);
  const shorter = text.replace(`; ${connectionRemedy(problem)}`, '');
  if (isTimeout(problem)) return { text: shorter, timeout: problem };
  return { text: problem === 'refused' || problem === 'no-route' ? shorter : text };
}

const REMEDIES: Readonly<Record<Exclude<ConnectionProblem, Timeout>, string>> = {
  'no-such-name': 'correct the name, or check DNS on this machine',
  'no-route': 'check the network between this machine and the server',
  refused: 'check that the server is running and listening on this port',
  reset: 'check proxies in front of the server, and its log',
  'not-tls': 'correct the port or the scheme (http or https)',
  'not-http': 'correct the port or the scheme (http or https)',
  'tls-refused': 'check whether the server requires a client certificate or another TLS version',
  proxy: 'allow the connection in the proxy, or add the host to NO_PROXY',
  other: 'check the network between this machine and the server',
};

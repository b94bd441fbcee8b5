/** One HTTP request to a server, with its time limits. The caller brings the pool, and explains a failure. */
import {
  type Agent,
  type ClientRequest,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import type { RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import type { Clock } from './clock.ts';
import { followNode } from './other-node.ts';
import { LateError, timeoutAt } from './timeouts.ts';

export type HttpOptions = Omit<RequestOptions, 'agent' | 'headers' | 'signal'> & {
  readonly headers?: OutgoingHttpHeaders;
  /** With `false`, the request gets a connection of its own. */
  readonly agent: Agent | false;
};

export interface HttpCall {
  readonly url: URL;
  readonly options: HttpOptions;
  readonly body?: string | Buffer | undefined;
  /** For the whole response, on `clock`. */
  readonly deadlineAt?: number | undefined;
  /** For the TCP and TLS handshakes of a new connection, without DNS. By default, only the deadline limits them. */
  readonly connectMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called once the request has a connection to go out on: a reused one, or a new one after its handshakes. */
  readonly onConnected?: () => void;
  /** Called when the headers have arrived. Pausing the response delays the reading of its body. */
  readonly onResponse?: ((response: IncomingMessage) => void) | undefined;
}

export interface OpenCall {
  readonly request: ClientRequest;
  /** Leads later requests to another node. To keep the connection out of the pool, call it before the response ends. */
  readonly leaveNode: () => void;
  /** Ends the request as a failure of its node. */
  readonly fail: (error: Error) => void;
}

/**
 * Sends a request, and leaves the body of its response to the caller. It doesn't follow redirects.
 * @param onFailure gets Node's error, a LateError or the signal's reason, at most once, and also while the body arrives
 */
export function sendRequest(
  clock: Clock,
  call: HttpCall,
  onResponse: (response: IncomingMessage) => void,
  onFailure: (error: unknown) => void,
): OpenCall {
  const { url, options, signal, deadlineAt } = call;
  // `status` needs no TLS, and would take a fifth longer with an import of it.
  const send =
    url.protocol === 'https:' ? process.getBuiltinModule('node:https').request : httpRequest;
  const request = send(url, options);
  const leaveNode = followNode(request, options.agent || undefined);
  let hasEnded = false;
  const end = (error: unknown) => {
    hasEnded = true;
    release();
    onFailure(error);
    request.destroy();
  };
  const fail = (error: Error) => {
    // Ending a request causes an error of its own, which says nothing about the node.
    if (hasEnded) return;
    leaveNode();
    end(error);
  };
  const late = (ms: number) => fail(new LateError(timeoutAt(request.socket), ms));
  const withinMs = Number(deadlineAt) - clock.now();
  const stopTimer =
    deadlineAt === undefined ? undefined : clock.callAt(deadlineAt, () => late(withinMs));
  // With its own option, Node would report an abort only after a proxy has answered.
  const abort = () => end(signal?.reason);
  const release = () => {
    stopTimer?.();
    signal?.removeEventListener('abort', abort);
  };

  awaitConnection(request, clock, call, late);
  request.on('error', fail).once('response', (response) => {
    onResponse(response.on('error', fail).once('close', release));
    call.onResponse?.(response);
  });
  signal?.addEventListener('abort', abort);
  if (signal?.aborted) abort();
  else request.end(call.body);
  return { request, leaveNode, fail };
}

function awaitConnection(
  request: ClientRequest,
  clock: Clock,
  { url, connectMs, onConnected }: HttpCall,
  late: (ms: number) => void,
): void {
  request.once('socket', (socket) => {
    // A connection through a proxy is handed over after its handshake. A socket outlives its requests, so one that is
    // connected would only collect listeners.
    if (socket.bytesRead > 0 || ('authorized' in socket && socket.authorized === true))
      return onConnected?.();
    const ready = url.protocol === 'https:' ? 'secureConnect' : 'connect';
    if (onConnected) socket.once(ready, onConnected);
    if (connectMs === undefined || !socket.connecting) return;
    const limit = () => {
      if (socket.destroyed) return;
      const cancel = clock.callAt(clock.now() + connectMs, () => late(connectMs));
      socket.once(ready, cancel).once('close', cancel);
    };
    if (isIP(url.hostname) !== 0 || url.hostname.startsWith('[')) limit();
    else socket.once('lookup', limit);
  });
}

export interface TextResponse {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

export interface TextCall extends HttpCall {
  readonly maxBytes: number;
  /** Whether a longer body is cut. Otherwise it is an OversizeError. */
  readonly cuts?: boolean;
  /** Whether the next request should go to another node after this response, as it does after a failure. */
  readonly leavesNode?: (response: TextResponse) => boolean | undefined;
}

export class OversizeError extends Error {}

/**
 * Sends a request, and reads its whole response.
 * @throws Node's error, a LateError, an OversizeError, or the signal's reason
 */
export function requestText(clock: Clock, call: TextCall): Promise<TextResponse> {
  return new Promise((resolve, reject) => {
    const { maxBytes } = call;
    const chunks: Buffer[] = [];
    let size = 0;
    const read = (response: IncomingMessage) => {
      const finish = () => {
        const { statusCode: status = 0, headers } = response;
        const whole = {
          status,
          headers,
          body: Buffer.concat(chunks).toString('utf8', 0, maxBytes),
        };
        if (call.leavesNode?.(whole)) leaveNode();
        resolve(whole);
      };
      // Node's own listener returns the connection to the pool.
      response.prependListener('end', finish).on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        size += chunk.length;
        if (size <= maxBytes) return;
        if (call.cuts) finish();
        fail(new OversizeError(`the answer is larger than ${maxBytes / 2 ** 20} MiB`));
      });
    };
    const { leaveNode, fail } = sendRequest(clock, call, read, reject);
  });
}

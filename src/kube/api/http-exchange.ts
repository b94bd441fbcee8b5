import { addAbortListener } from 'node:events';
import http, { type ClientRequest, type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { closeIdle } from '../../base/connection-limit.ts';
import { PROXY_DEADLINE_MS, throughProxy } from '../../base/proxy.ts';
import type { KubeAccess } from './kubeconfig.ts';

export interface HttpRequest extends Pick<KubeAccess, 'tls' | 'proxy'> {
  readonly url: URL;
  readonly method: string;
  readonly headers: http.OutgoingHttpHeaders;
  readonly body: Buffer | undefined;
  readonly signal: AbortSignal;
}

interface HttpExchange {
  /** Resolves when the response headers have arrived. Does not follow redirects. */
  send(request: HttpRequest): Promise<IncomingMessage>;
  close(): void;
}

/** Time limit for the TCP and TLS handshakes. */
const CONNECT_DEADLINE_MS = 10_000;
/**
 * Node then sends a TCP keepalive probe each second and gives up after 10: a dead peer is noticed
 * after 25 s.
 */
const PROBE_AFTER_IDLE_MS = 15_000;
/**
 * Less than the 90 s after which kube-apiserver closes idle connections, so that it never closes
 * one that is about to be used.
 */
const IDLE_SOCKET_MS = 60_000;

/** HTTP/1.1 over a pool of keep-alive connections. Changed TLS settings open new connections. */
export function httpExchange(clock: Clock): HttpExchange {
  const options = { keepAlive: true, timeout: IDLE_SOCKET_MS, maxFreeSockets: 4 };
  const agents = new Map<string, http.Agent>();

  const start = ({ url, method, headers, tls, proxy, signal }: HttpRequest): ClientRequest => {
    const { Agent, request } = url.protocol === 'https:' ? https : http;
    const route = `${url.protocol} ${proxy?.url.reveal()}`;
    const agent = agents.get(route) ?? new Agent({ ...options, ...throughProxy(proxy) });
    agents.set(route, agent);
    const timeout = proxy && PROXY_DEADLINE_MS;
    return request(url, { method, headers, signal, agent, timeout, ...tls });
  };
  // If one connection failed, the idle ones may be dead too, and a request on them would hang.
  const dropIdle = () => agents.forEach(closeIdle);
  const send = (request: HttpRequest) =>
    new Promise<IncomingMessage>((resolve, reject) => {
      const outgoing = start(request);
      outgoing.on('response', (answer) => {
        answer.once('error', dropIdle);
        resolve(answer);
      });
      outgoing.on('error', (error) => {
        dropIdle();
        reject(error);
      });
      outgoing.once('socket', (socket) => watchOver(outgoing, socket, clock));
      // Node reports an abort only after a proxy has answered.
      const waiting = addAbortListener(request.signal, () => reject(request.signal.reason));
      outgoing.once('close', () => waiting[Symbol.dispose]());
      outgoing.end(request.body);
    });
  const close = () => {
    for (const agent of agents.values()) agent.destroy();
  };
  return { send, close };
}

/** Limits the time to connect, and turns on TCP keepalive. */
function watchOver(outgoing: ClientRequest, socket: Socket, clock: Clock): void {
  if (!socket.connecting) return;
  socket.setKeepAlive(true, PROBE_AFTER_IDLE_MS);
  const cancel = clock.callAt(clock.now() + CONNECT_DEADLINE_MS, () => {
    outgoing.destroy(new Error(`no connection within ${CONNECT_DEADLINE_MS / 1_000} s`));
  });
  socket.once('encrypted' in socket ? 'secureConnect' : 'connect', cancel);
  socket.once('close', cancel);
}

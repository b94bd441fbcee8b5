import http from 'node:http';
import https from 'node:https';
import { createSecureContext, type SecureContext } from 'node:tls';
import { closeIdle } from '../../base/connection-limit.ts';
import type { HttpOptions } from '../../base/http-request.ts';
import { addressOptions } from '../../base/other-node.ts';
import { PROXY_DEADLINE_MS, throughProxy } from '../../base/proxy.ts';
import { clientTls } from '../../base/trust.ts';
import type { KubeAccess } from './kubeconfig.ts';

/**
 * Less than the 90 s after which kube-apiserver closes idle connections, so that it never closes
 * one that is about to be used.
 */
const IDLE_SOCKET_MS = 60_000;
export const MAX_IDLE_CONNECTIONS = 10;

/** Keep-alive connections to the API server. Changed TLS settings open new ones. */
export class KubePool {
  readonly #maxIdle: number;
  readonly #agents = new Map<string, http.Agent>();
  /** Otherwise each connection would parse the certificates, and keep a copy. */
  readonly #contexts = new WeakMap<KubeAccess['tls'], SecureContext>();

  /** @param maxIdle as many as the requests that are usually open at once, or each further one costs a handshake */
  constructor(maxIdle: number = MAX_IDLE_CONNECTIONS) {
    this.#maxIdle = maxIdle;
  }

  /** How to send a request with these credentials. */
  optionsFor({ server, proxy, tls, token, headers }: KubeAccess): HttpOptions {
    const isSecure = server.protocol === 'https:';
    const route = `${server.protocol} ${proxy?.url.reveal()}`;
    const pool = { keepAlive: true, timeout: IDLE_SOCKET_MS, maxFreeSockets: this.#maxIdle };
    const agent =
      this.#agents.get(route) ??
      new (isSecure ? https : http).Agent({ ...pool, ...addressOptions(), ...throughProxy(proxy) });
    this.#agents.set(route, agent);
    if (isSecure && !this.#contexts.has(tls))
      this.#contexts.set(tls, createSecureContext(clientTls(tls)));
    return {
      ...{ agent, ...tls, secureContext: this.#contexts.get(tls) },
      timeout: proxy && PROXY_DEADLINE_MS,
      headers: {
        'user-agent': 'kubernetes-vault',
        ...headers,
        ...(token && { authorization: `Bearer ${token.reveal()}` }),
      },
    };
  }

  closeIdle(): void {
    this.#agents.forEach(closeIdle);
  }

  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }
}

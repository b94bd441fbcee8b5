import { constants } from 'node:crypto';
import { createServer as createHttpServer, type RequestListener, type Server } from 'node:http';
import { createServer as createHttpsServer, type Server as HttpsServer } from 'node:https';
import type { TLSSocket } from 'node:tls';
import type { Logger } from '../../base/logger.ts';
import { type Endpoint, SERVER_LIMITS, serve, textHandler } from '../http-server.ts';
import type { ServerIdentity } from '../tls/certificates.ts';
import { CONTENT_TYPE } from './metric-kit.ts';
import type { Metrics } from './metrics.ts';

interface MetricsServerOptions {
  readonly endpoint: Endpoint;
  /** Undefined for plain http. */
  readonly tls: { readonly checksClients: boolean } | undefined;
}

/** Serves `/metrics`. */
interface MetricsServer {
  /** The TLS settings. Undefined for plain http. */
  readonly context: LiveContext | undefined;
  close(): void;
}

/** @throws ListenError */
export async function startMetricsServer(
  { endpoint, tls }: MetricsServerOptions,
  { expose }: Pick<Metrics, 'expose'>,
  logger: Logger,
): Promise<MetricsServer> {
  const scrape = async () => ({ status: 200, type: CONTENT_TYPE, text: await expose() });
  const onFault = (error: unknown) => logger.error({ error }, 'cannot collect the metrics');
  const handler = textHandler({ '/metrics': scrape }, onFault);
  const https = tls === undefined ? undefined : newHttpsServer(handler, tls.checksClients, logger);
  const server: Server | HttpsServer = https ?? createHttpServer(SERVER_LIMITS, handler);
  const serving = await serve(server, endpoint);
  return {
    context: https && liveContext(https, tls?.checksClients === true),
    close: () => serving[Symbol.dispose](),
  };
}

const HANDSHAKE_TIMEOUT_MS = 10_000;

function newHttpsServer(
  handler: RequestListener,
  checksClients: boolean,
  logger: Logger,
): HttpsServer {
  const server = createHttpsServer(
    {
      ...SERVER_LIMITS,
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      requestCert: checksClients,
      rejectUnauthorized: checksClients,
    },
    handler,
  );
  const logged = new Set<string>();
  server.on('tlsClientError', (error, socket) => {
    const reason = refusal(error, socket);
    if (logged.has(reason)) return;
    logged.add(reason);
    const remoteAddress = socket.remoteAddress ?? 'unknown';
    logger.warn(
      { reason, remoteAddress },
      'the metrics server refused a client; others with the same reason are not logged',
    );
  });
  return server;
}

/** The error code of OpenSSL for the client's certificate or the handshake. */
function refusal(error: Error & { code?: string }, { authorizationError }: TLSSocket): string {
  return String(authorizationError ?? error.code ?? 'unknown');
}

/**
 * The TLS settings of a running server. If OpenSSL rejects a value (such as a short key), the
 * method throws and the old settings stay. Open connections continue.
 */
export interface LiveContext {
  setIdentity(identity: ServerIdentity): void;
  /** PEM certificates of the CAs that client certificates are verified by. */
  trustClientCas(clientCas: string): void;
}

/**
 * Handshakes fail until all settings are there. Otherwise a server that must check its clients
 * would accept certificates of any CA that the system trusts.
 */
function liveContext(server: HttpsServer, checksClients: boolean): LiveContext {
  let identity: ServerIdentity | undefined;
  let clientCas: string | undefined;
  const apply = (shown: ServerIdentity | undefined, trusted: string | undefined) => {
    if (shown === undefined || (checksClients && trusted === undefined)) return;
    server.setSecureContext({
      cert: shown.chain,
      key: shown.key.reveal(),
      ...(trusted === undefined ? {} : { ca: trusted }),
      minVersion: 'TLSv1.2',
      // A resumed session would skip the check of the client's certificate, which may have expired.
      secureOptions: constants.SSL_OP_NO_TICKET,
    });
  };
  return {
    setIdentity(next) {
      apply(next, clientCas);
      identity = next;
    },
    trustClientCas(next) {
      apply(identity, next);
      clientCas = next;
    },
  };
}

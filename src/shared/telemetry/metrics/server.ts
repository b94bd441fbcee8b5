import { constants } from 'node:crypto';
import { createServer, type RequestListener, type Server } from 'node:http';
import { Server as HttpsServer } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { prometheusContentType } from 'prom-client';
import type { Logger } from '../../base/logger.ts';
import type { KeyPair } from '../../base/pem.ts';
import { trustIntermediatesOfClients } from '../../base/trust.ts';
import { SERVER_LIMITS, type TextAnswer, textHandler } from '../http-server.ts';
import type { Metrics } from './metrics.ts';

type Exposed = Pick<Metrics, 'expose'>;

const HANDSHAKE_TIMEOUT_MS = 10_000;

function scrapeHandler({ expose }: Exposed, logger: Logger): RequestListener {
  // Scrapes that arrive together share one response, so that many clients delay other work no more than one does.
  let next: Promise<TextAnswer> | undefined;
  const collect = async () => {
    await new Promise((resolve) => setImmediate(resolve));
    next = undefined;
    return { status: 200, type: prometheusContentType, text: Buffer.from(await expose()) };
  };
  const scrape = () => {
    next ??= collect();
    return next;
  };
  const onFault = (error: unknown) => logger.error({ error }, 'cannot collect the metrics');
  return textHandler({ '/metrics': scrape }, onFault);
}

/** Serves `/metrics` over http. */
export function plainMetricsServer(metrics: Exposed, logger: Logger): Server {
  return createServer(SERVER_LIMITS, scrapeHandler(metrics, logger));
}

/**
 * Serves `/metrics` over https, with TLS settings that change while it runs. If OpenSSL rejects a value (such as a
 * short key), the method throws and the old settings stay. Open connections continue.
 */
export class TlsMetricsServer extends HttpsServer {
  readonly #checksClients: boolean;
  #identity: KeyPair | undefined;
  #clientCas: string | undefined;

  constructor(metrics: Exposed, logger: Logger, { checksClients }: { checksClients: boolean }) {
    const limits = { ...SERVER_LIMITS, handshakeTimeout: HANDSHAKE_TIMEOUT_MS };
    const clients = { requestCert: checksClients, rejectUnauthorized: checksClients };
    super({ ...limits, ...clients }, scrapeHandler(metrics, logger));
    this.#checksClients = checksClients;
    this.on('tlsClientError', refusalLog(logger));
  }

  setIdentity(identity: KeyPair): void {
    this.#apply(identity, this.#clientCas);
    this.#identity = identity;
  }

  /** @param clientCas PEM certificates of the CAs that client certificates are verified by */
  trustClientCas(clientCas: string): void {
    this.#apply(this.#identity, clientCas);
    this.#clientCas = clientCas;
  }

  /**
   * Handshakes fail until all settings are there. Otherwise a server that must check its clients
   * would accept certificates of any CA that the system trusts.
   */
  #apply(identity: KeyPair | undefined, ca: string | undefined): void {
    if (identity === undefined || (this.#checksClients && ca === undefined)) return;
    this.setSecureContext({
      cert: identity.chain,
      key: identity.key.reveal(),
      ca,
      minVersion: 'TLSv1.2',
      // A resumed session would skip the check of the client's certificate, which may have expired.
      secureOptions: constants.SSL_OP_NO_TICKET,
    });
    if (ca !== undefined) trustIntermediatesOfClients(this);
  }
}

/** The reason is the error code of OpenSSL for the client's certificate or the handshake. */
function refusalLog(logger: Logger) {
  const logged = new Set<string>();
  return (error: NodeJS.ErrnoException, socket: TLSSocket) => {
    const reason = String(socket.authorizationError ?? error.code ?? 'unknown');
    if (logged.has(reason)) return;
    logged.add(reason);
    logger.warn(
      { reason, remoteAddress: socket.remoteAddress ?? 'unknown' },
      'the metrics server refused a client; others with the same reason are not logged',
    );
  };
}

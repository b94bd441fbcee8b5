import { once } from 'node:events';
import { get as httpGet, type IncomingMessage } from 'node:http';
import { get as httpsGet, type RequestOptions } from 'node:https';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import type { Clock } from '../../base/clock.ts';
import {
  type FailedConnection,
  failedConnection,
  LateError,
} from '../../base/connection-problem.ts';
import { formatDuration } from '../../base/duration.ts';
import { readHead } from '../../base/read-head.ts';
import { about, type Finding } from '../finding.ts';
import { type SeenCertificate, seenCertificate } from './certificate.ts';

/** The result of a GET request without credentials. */
export type HttpProbe =
  | ({ readonly kind: 'failed' } & FailedConnection)
  | {
      readonly kind: 'answered';
      readonly status: number;
      /** The first 64 KiB. */
      readonly body: string;
      /** Undefined for plain http. */
      readonly certificate: SeenCertificate | undefined;
      /**
       * The server's clock minus ours, in milliseconds. The Date header is only exact to a second.
       */
      readonly skewMs: number | undefined;
    };

/** How to connect: what verifies the server, or an agent that knows. */
type ProbeOptions = Pick<RequestOptions, 'ca' | 'servername' | 'agent'> & {
  readonly headers?: Readonly<Record<string, string>>;
};

const HTTP_DEADLINE_MS = 10_000;
const LARGEST_BODY = 64 * 1024;

/**
 * Sends a GET request for public information. It continues with an invalid certificate, to be able
 * to report it. No secret is sent.
 */
export async function httpProbe(url: URL, given: ProbeOptions, clock: Clock): Promise<HttpProbe> {
  const askedAt = clock.wallClock();
  const isSecure = url.protocol === 'https:';
  const headers = { accept: 'application/json', ...given.headers };
  const options = { agent: false, ...given, headers, rejectUnauthorized: false };
  let certificate: SeenCertificate | undefined;
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const get = isSecure ? httpsGet : httpGet;
      const request = get(url, options, (answer) => {
        if (isSecure) certificate = seenCertificate(answer.socket as TLSSocket);
        resolve(answer);
      });
      request.on('error', reject);
      const giveUp = () => request.destroy(new LateError(HTTP_DEADLINE_MS));
      request.once('close', clock.callAt(clock.now() + HTTP_DEADLINE_MS, giveUp));
    });
    const body = await readHead(response, LARGEST_BODY);
    const skewMs = skewOf(response.headers.date, (askedAt + clock.wallClock()) / 2);
    return { kind: 'answered', status: response.statusCode ?? 0, body, certificate, skewMs };
  } catch (error) {
    return { kind: 'failed', ...failedConnection(error) };
  }
}

/** The header is rounded down to seconds, so add half a second. */
function skewOf(header: string | undefined, ours: number): number | undefined {
  const theirs = header === undefined ? Number.NaN : Date.parse(header);
  return Number.isNaN(theirs) ? undefined : theirs + 500 - ours;
}

/** How far a TLS connection got. */
export type TlsProbe =
  | ({ readonly kind: 'no-connection' } & FailedConnection)
  /** TCP connected, but the TLS handshake failed. */
  | ({ readonly kind: 'no-tls' } & FailedConnection)
  | { readonly kind: 'connected'; readonly certificate: SeenCertificate };

/** For TCP and TLS together, as the controller has it. */
const TLS_DEADLINE_MS = 3_000;

/** Connects and disconnects, without sending data. */
export async function tlsProbe(
  { ip: host, port }: { readonly ip: string; readonly port: number },
  clock: Clock,
): Promise<TlsProbe> {
  const socket = connectTls({ host, port, rejectUnauthorized: false });
  const giveUp = () => socket.destroy(new LateError(TLS_DEADLINE_MS));
  socket.once('close', clock.callAt(clock.now() + TLS_DEADLINE_MS, giveUp));
  let kind: 'no-connection' | 'no-tls' = 'no-connection';
  socket.once('connect', () => {
    kind = 'no-tls';
  });
  try {
    await once(socket, 'secureConnect');
    const certificate = seenCertificate(socket);
    if (certificate !== undefined) return { kind: 'connected', certificate };
    return { kind, problem: 'other', detail: 'it presented no certificate' };
  } catch (error) {
    return { kind, ...failedConnection(error) };
  } finally {
    socket.destroy();
  }
}

/** Latency and a header in whole seconds explain this much. */
const UNSEEN_MS = 5_000;
/** Above this, new tokens and certificates may seem invalid to the other side. */
const HARMFUL_MS = 300_000;

/** Compares the server's clock with ours. */
export function checkClock(check: string, whose: string, skewMs: number | undefined): Finding {
  const it = about(check);
  if (skewMs === undefined) return it.skipped(`${whose} sends no date`);
  const size = Math.abs(skewMs);
  if (size <= UNSEEN_MS) return it.ok(`${whose}'s clock agrees with this machine's`);
  const reason = `${whose}'s clock is ${formatDuration(size)} ${skewMs < 0 ? 'behind' : 'ahead of'} this machine's`;
  const remedy = 'synchronize both clocks with NTP: certificates and tokens depend on them';
  return size > HARMFUL_MS ? it.failed(reason, remedy) : it.warning(reason, remedy);
}

/** What a server shows without credentials: whether it answers, its certificate and its clock. */
import type { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import type { PushTarget } from '../../controller/delivery/eligibility.ts';
import {
  type ChainLink,
  chainOf,
  mostUrgent,
  presentedBy,
} from '../../shared/base/certificate-chain.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { type FailedConnection, failedConnection } from '../../shared/base/connection-problem.ts';
import { formatDuration } from '../../shared/base/duration.ts';
import { type HttpOptions, requestText } from '../../shared/base/http-request.ts';
import { addressOptions } from '../../shared/base/other-node.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { LateError, timeoutAt } from '../../shared/base/timeouts.ts';
import { clientTls } from '../../shared/base/trust.ts';
import { hasFailed } from '../common/findings/report.ts';
import { about, type Finding } from './finding.ts';

/** The result of a GET request without credentials. */
export type HttpProbe =
  | ({ readonly kind: 'failed' } & FailedConnection)
  | {
      readonly kind: 'answered';
      readonly status: number;
      readonly headers: IncomingHttpHeaders;
      /** The first 64 KiB. */
      readonly body: string;
      /** Undefined for plain http. */
      readonly certificate: SeenCertificate | undefined;
      /** The server's clock minus ours. The Date header is only exact to a second. */
      readonly skewMs: number | undefined;
    };

/** How to connect: what verifies the server, or an agent that knows. */
type ProbeOptions = Partial<Pick<HttpOptions, 'ca' | 'servername' | 'agent'>> & {
  /** The same CAs, parsed. They determine the certificate's chain. */
  readonly trusted?: readonly X509Certificate[];
  readonly headers?: Readonly<Record<string, string>>;
};

const HTTP_DEADLINE_MS = 10_000;
const MAX_BODY_BYTES = 64 * 1024;

/**
 * Sends a GET request for public information. It continues with an invalid certificate, to be able
 * to report it. No secret is sent. If the name has several addresses, each probe takes the next one.
 */
export async function httpProbe(url: URL, given: ProbeOptions, clock: Clock): Promise<HttpProbe> {
  const askedAt = clock.wallClock();
  const isSecure = url.protocol === 'https:';
  const headers = { accept: 'application/json', ...given.headers };
  const options = clientTls({
    agent: false as const,
    ...addressOptions(),
    ...given,
    headers,
    rejectUnauthorized: false,
  });
  let certificate: SeenCertificate | undefined;
  try {
    const response = await requestText(clock, {
      url,
      options,
      deadlineAt: clock.now() + HTTP_DEADLINE_MS,
      maxBytes: MAX_BODY_BYTES,
      cuts: true,
      leavesNode: () => true,
      onResponse({ socket }) {
        if (isSecure) certificate = seenCertificate(socket as TLSSocket, given.trusted);
      },
    });
    const skewMs = skewOf(response.headers.date, (askedAt + clock.wallClock()) / 2);
    return { kind: 'answered', ...response, certificate, skewMs };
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
export async function tlsProbe({ ip: host, port }: PushTarget, clock: Clock): Promise<TlsProbe> {
  const socket = connectTls({ host, port, rejectUnauthorized: false });
  const giveUp = () => socket.destroy(new LateError(timeoutAt(socket), TLS_DEADLINE_MS));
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

export interface SeenCertificate {
  /** Node's error code if the certificate cannot be verified. */
  readonly untrusted: string | undefined;
  /** The certificate, and the CAs that it depends on. */
  readonly chain: readonly ChainLink[];
  /** The subject alternative names, sanitised. */
  readonly names: string;
  readonly selfSigned: boolean;
  /** Whether the certificate is valid for this address. */
  readonly isFor: (ip: string) => boolean;
}

/** Reads the certificate of a connection that was made with `rejectUnauthorized: false`. */
function seenCertificate(
  socket: TLSSocket,
  trusted?: readonly X509Certificate[],
): SeenCertificate | undefined {
  // The type is Error, but the value is an error code.
  const error: unknown = socket.authorizationError;
  try {
    const presented = presentedBy(socket.getPeerCertificate(true));
    const [certificate] = presented;
    if (certificate === undefined) return undefined;
    const { subject, issuer } = certificate;
    return {
      untrusted: socket.authorized ? undefined : sanitize(String(error)),
      chain: chainOf(presented, trusted),
      names: sanitize(certificate.subjectAltName ?? 'none'),
      selfSigned: subject === issuer && certificate.verify(certificate.publicKey),
      isFor: (ip) => certificate.checkIP(ip) !== undefined,
    };
  } catch {
    // There is no certificate, or Node cannot parse it.
    return undefined;
  }
}

/** What the certificate is verified by, and how to fix that. */
export interface TrustSource {
  /** Completes "it is verified by …". */
  readonly by: string;
  readonly remedy: string;
  /** Replaces the usual remedy for a certificate that has other names. */
  readonly remedyForName?: string;
  /** Replaces the usual remedy for a CA that expires. */
  readonly remedyForCa?: string;
}

/** @param now the wall clock, in milliseconds since the Unix epoch */
export function checkCertificate(
  check: string,
  { untrusted, chain, names }: SeenCertificate,
  trust: TrustSource,
  now: number,
): Finding {
  const it = about(check);
  const expiry = checkExpiry(check, chain, now, trust.remedyForCa);
  const hasExpired = chain.some(({ notAfter }) => notAfter <= now);
  if (hasExpired && untrusted !== undefined && expiry.result === 'warning')
    return it.failed(expiry.reason, expiry.remedy);
  const notBefore = chain[0]?.notBefore ?? now;
  if (notBefore > now) {
    const from = new Date(notBefore).toISOString();
    return it.failed(`it is not valid before ${from}`, 'check the clocks of both machines');
  }
  if (untrusted === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const remedy = 'have it issued for the address in use, or use an address that it names';
    return it.failed(`it is for other names (${names})`, trust.remedyForName ?? remedy);
  }
  if (untrusted !== undefined) {
    return it.failed(`it cannot be verified with ${trust.by} (${untrusted})`, trust.remedy);
  }
  if (expiry.result !== 'ok') return expiry;
  return it.ok(`it is verified with ${trust.by}, and is valid until ${lastDayOf(chain)}`);
}

/** Warns if a certificate or one of its CAs has expired, or soon will. */
export function checkExpiry(
  check: string,
  chain: readonly ChainLink[],
  now: number,
  remedyForCa = 'renew or replace that CA',
): Finding {
  const it = about(check);
  const link = mostUrgent(chain, now);
  if (link === undefined || now < link.warnAt)
    return it.ok(`it is valid until ${lastDayOf(chain)}`);
  const [when, remedy] =
    link.notAfter <= now
      ? [
          `expired on ${lastDayOf([link])}`,
          'renew it, and find out why that did not happen in time',
        ]
      : [`expires in ${formatDuration(link.notAfter - now)}`, 'make sure it gets renewed'];
  return link.isCa
    ? it.warning(`its CA "${link.name}" ${when}`, remedyForCa)
    : it.warning(`it ${when}`, remedy);
}

function lastDayOf(chain: readonly ChainLink[]): string {
  return new Date(Math.min(...chain.map(({ notAfter }) => notAfter))).toISOString().slice(0, 10);
}

/** Latency and a header in whole seconds explain this much. */
const UNSEEN_MS = 5_000;
/** Above this, new tokens and certificates may seem invalid to the other side. */
const HARMFUL_MS = 300_000;

export function checkClock(check: string, whose: string, skewMs: number | undefined): Finding {
  const it = about(check);
  if (skewMs === undefined) return it.skipped(`${whose} sends no date`);
  const size = Math.abs(skewMs);
  if (size <= UNSEEN_MS) return it.ok(`${whose}'s clock agrees with this machine's`);
  const reason = `${whose}'s clock is ${formatDuration(size)} ${skewMs < 0 ? 'behind' : 'ahead of'} this machine's`;
  const remedy = 'synchronize both clocks with NTP: certificates and tokens depend on them';
  return size > HARMFUL_MS ? it.failed(reason, remedy) : it.warning(reason, remedy);
}

/** If a load balancer chooses among three nodes at random, this many connections miss a given one in 4 % of all runs. */
const MAX_CONNECTIONS = 8;
/** No probe begins later, so a server that never answers costs two deadlines. */
const PROBES_MS = 15_000;

interface NodeSearch {
  /** Whether to look for a bad node after a good one has answered. */
  readonly searches: boolean;
  /** Whether it is too late for another probe, because of other requests to this server. */
  readonly mustStop?: () => boolean;
}

/**
 * Examines an address behind which there may be several nodes. As long as one of them works, our programs do, and what is
 * wrong with another one is a warning.
 * @param examine opens one connection
 * @returns no finding if `mustStop` allows no probe
 */
export async function examineNodes(
  examine: () => Promise<Finding[]>,
  clock: Clock,
  { searches, mustStop }: NodeSearch,
): Promise<Finding[]> {
  const until = clock.now() + PROBES_MS;
  let good: Finding[] | undefined;
  let bad: Finding[] | undefined;
  for (let left = MAX_CONNECTIONS; left > 0 && clock.now() < until && !mustStop?.();) {
    // If another probe that hangs would be the last, all that are left look for a good node together.
    const isLastChance = !good && clock.now() + HTTP_DEADLINE_MS >= until;
    // Once a node has worked, the search for a bad one takes a single round.
    const length: number = good || isLastChance ? left : 1;
    const nodes = await Promise.all(Array.from({ length }, examine));
    left -= length;
    const usable = nodes.filter(isUsable);
    // Each node may have a certificate of its own.
    good = usable.find(warnsOfCertificate) ?? good ?? usable[0];
    bad ??= nodes.find((findings) => !isUsable(findings));
    if (good && (bad || !searches)) break;
  }
  if (good === undefined) return bad ?? [];
  return good.map((finding) => {
    const other = bad?.find(({ check }) => check === finding.check);
    if (other?.result !== 'failed') return finding;
    // The usual remedy may do harm: a node that is not initialized must join the others.
    const remedy =
      'ask each node at its own address, and repair that one or take it out of the load balancer';
    const reason = `one node at this address works, but not another: ${other.reason}`;
    return about(other.check).warning(reason, remedy);
  });
}

function warnsOfCertificate(findings: readonly Finding[]): boolean {
  return findings.some(
    ({ check, result }) => check.endsWith('.certificate') && result === 'warning',
  );
}

/** Whether a server is worth further requests. It still is with a wrong clock. */
export function isUsable(findings: readonly Finding[]): boolean {
  return !hasFailed(findings.filter(({ check }) => !check.endsWith('.clock')));
}

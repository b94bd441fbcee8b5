import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { formatDuration } from '../../base/duration.ts';
import { sanitize } from '../../base/sanitize.ts';
import { about, type Finding } from '../finding.ts';

/** A server's certificate. */
export interface SeenCertificate {
  /** Node's error code if the certificate cannot be verified. */
  readonly untrusted: string | undefined;
  /** Milliseconds since the Unix epoch. */
  readonly notBefore: number;
  readonly notAfter: number;
  /** The subject alternative names, sanitised. */
  readonly names: string;
  readonly selfSigned: boolean;
  /** Whether the certificate is valid for this address. */
  isFor(ip: string): boolean;
}

/** Reads the certificate of a connection that was made with `rejectUnauthorized: false`. */
export function seenCertificate(socket: TLSSocket): SeenCertificate | undefined {
  const { raw } = socket.getPeerCertificate();
  if (raw === undefined) return undefined;
  try {
    return describe(new X509Certificate(raw), socket);
  } catch {
    // OpenSSL accepted it, but Node cannot parse it.
    return undefined;
  }
}

function describe(certificate: X509Certificate, socket: TLSSocket): SeenCertificate {
  // The type is Error, but the value is an error code.
  const error: unknown = socket.authorizationError;
  return {
    untrusted: socket.authorized ? undefined : sanitize(String(error)),
    notBefore: certificate.validFromDate.getTime(),
    notAfter: certificate.validToDate.getTime(),
    names: sanitize(certificate.subjectAltName ?? 'none'),
    selfSigned:
      certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey),
    isFor: (ip) => certificate.checkIP(ip) !== undefined,
  };
}

const WEEK_MS = 7 * 24 * 3_600_000;

/** What the certificate is verified by, and how to fix that. */
export interface Trust {
  /** Completes "it is verified by …". */
  readonly by: string;
  readonly remedy: string;
}

/** @param now the wall clock, in milliseconds since the Unix epoch */
export function checkCertificate(
  check: string,
  { untrusted, notBefore, notAfter, names }: SeenCertificate,
  trust: Trust,
  now: number,
): Finding {
  const it = about(check);
  const day = new Date(notAfter).toISOString().slice(0, 10);
  if (notAfter <= now)
    return it.failed(
      `it expired on ${day}`,
      'renew it, and find out why that did not happen in time',
    );
  if (notBefore > now) {
    const from = new Date(notBefore).toISOString();
    return it.failed(`it is not valid before ${from}`, 'check the clocks of both machines');
  }
  if (untrusted === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const remedy = 'have it issued for the address in use, or use an address that it names';
    return it.failed(`it is for other names (${names})`, remedy);
  }
  if (untrusted !== undefined) {
    return it.failed(`it cannot be verified with ${trust.by} (${untrusted})`, trust.remedy);
  }
  const left = notAfter - now;
  if (left < Math.min(WEEK_MS, (notAfter - notBefore) / 4)) {
    return it.warning(`it expires in ${formatDuration(left)}`, 'make sure it gets renewed');
  }
  return it.ok(`it is verified with ${trust.by}, and is valid until ${day}`);
}

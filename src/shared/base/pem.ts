import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type { Secret } from './secret.ts';
import { encodingProblem } from './user-text.ts';

const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]*)-----END CERTIFICATE-----/g;
/** `-----BEGIN` in base64, as the values of a Secret are. */
const ENCODED = /^LS0tLS1CRUdJTi/;
/** How a certificate or an RSA key in DER begins, when its bytes are read as text. */
const DER = /^0\uFFFD/;

/** The message continues "this file …". */
export class NoCertificatesError extends Error {
  override readonly name = 'NoCertificatesError';
}

/**
 * Returns the PEM certificates of a text, without anything else in it (such as a private key). Each
 * one is parsed here, because OpenSSL silently skips certificates that it cannot read. Line breaks
 * may be missing, or written as `\n`.
 * @throws NoCertificatesError if there are none, or if one cannot be read
 */
export function parseCertificates(pem: string): string[] {
  if (ENCODED.test(pem)) return parseCertificates(Buffer.from(pem, 'base64').toString());
  const blocks = [...pem.matchAll(CERTIFICATE)];
  if (blocks.length === 0) {
    throw new NoCertificatesError(
      DER.test(pem)
        ? 'holds no PEM certificate: it is DER; convert it with `openssl x509 -inform der`'
        : (encodingProblem(pem) ?? 'holds no PEM certificate'),
    );
  }
  return blocks.map(({ 1: body = '', index }, before) => {
    try {
      const der = Buffer.from(body.replace(/\\[rn]|\s/g, ''), 'base64');
      return new X509Certificate(der).toString().trimEnd();
    } catch (cause) {
      const line = pem.slice(0, index).split('\n').length;
      const which =
        blocks.length > 1 ? ` (number ${before + 1} of ${blocks.length}, on line ${line})` : '';
      throw new NoCertificatesError(`holds a PEM certificate that cannot be read${which}`, {
        cause,
      });
    }
  });
}

/** The certificates of a text as one PEM bundle. Throws as `parseCertificates` does. */
export function certificateBundle(pem: string): string {
  return `${parseCertificates(pem).join('\n')}\n`;
}

/** The message continues "this file …". */
export class UnfitKeyError extends Error {
  override readonly name = 'UnfitKeyError';
}

/**
 * Checks that a PEM private key can be read, and that it belongs to the certificate (PEM), if there
 * is one.
 * @throws UnfitKeyError
 */
export function checkPrivateKey(pem: string, certificate: string | undefined): void {
  let key: KeyObject;
  try {
    key = createPrivateKey(pem);
  } catch (cause) {
    const encoding = DER.test(pem) ? undefined : encodingProblem(pem);
    throw new UnfitKeyError(encoding ?? 'holds no PEM private key without a passphrase', { cause });
  }
  if (certificate !== undefined && !new X509Certificate(certificate).checkPrivateKey(key)) {
    throw new UnfitKeyError('holds the key of another certificate');
  }
}

export interface ClientCertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
  /** The content at start. */
  readonly first: KeyPair;
}

/** A certificate with its private key. */
export interface KeyPair {
  /** PEM: the certificate, then its intermediates. */
  readonly chain: string;
  /** PEM. */
  readonly key: Secret;
}

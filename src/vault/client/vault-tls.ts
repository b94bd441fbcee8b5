import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import {
  checkServerIdentity,
  createSecureContext,
  getCACertificates,
  type PeerCertificate,
  type SecureContext,
  setDefaultCACertificates,
} from 'node:tls';
import { type KeyPair, parseCertificates } from '../../base/pem.ts';

/** What a connection to Vault is verified by, and what it shows. */
export interface VaultTls {
  /** PEM certificates that alone verify Vault; without them, the system's roots do. */
  readonly ca?: string | undefined;
  readonly clientCertificate?: KeyPair | undefined;
}

/** @throws NoCertificatesError if `ca` holds no certificate */
export function secureContextOf({ ca, clientCertificate }: VaultTls): SecureContext {
  const { chain: cert, key } = clientCertificate ?? {};
  const own = cert === undefined || key === undefined ? {} : { cert, key: key.reveal() };
  if (ca === undefined) return createSecureContext({ ...own, ca: systemRoots() });
  // An intermediate CA may be all that is configured: OpenSSL would not trust it alone.
  return createSecureContext({ ...own, ca: parseCertificates(ca), allowPartialTrustChain: true });
}

/** The system's, or Node's own where an image has none, with those of NODE_EXTRA_CA_CERTS. */
export function systemRoots(): string[] {
  return rootsOf(getCACertificates('system').length > 0 ? 'system' : 'bundled', 'extra');
}

/**
 * Node verifies an `https://` proxy by its default roots. The image of the init container starts without them,
 * because each pod would parse them.
 */
export function loadRootsForProxy(): void {
  setDefaultCACertificates(rootsOf('system', 'bundled', 'extra'));
}

function rootsOf(...stores: readonly ('system' | 'bundled' | 'extra')[]): string[] {
  return [...new Set(stores.flatMap((store) => getCACertificates(store)))];
}

/**
 * Node's check of the name in a certificate, which refuses `*.vault` for `vault.vault`. Go's clients
 * accept a wildcard for one label before any name (crypto/x509, VerifyHostname).
 */
export function checkVaultIdentity(host: string, shown: PeerCertificate): Error | undefined {
  const refusal = checkServerIdentity(host, shown);
  if (refusal === undefined || isIP(host) !== 0) return refusal;
  const wildcard = host.replace(/^[^.]+(?=\.[^.])/, '*');
  // Without wildcards, the text itself must be among the names.
  const options = { subject: 'never', wildcards: false } as const;
  const found = new X509Certificate(shown.raw).checkHost(wildcard, options);
  return found === undefined ? refusal : undefined;
}

/** SNI is never an IP address, and has no dot at its end (RFC 6066, section 3). */
export function serverNameOf(host: string): string | undefined {
  return host.startsWith('[') || isIP(host) !== 0 ? undefined : host.replace(/\.$/, '');
}

import { X509Certificate } from 'node:crypto';
import { renewalDelay } from '../base/backoff.ts';
import type { Cancel, Timing } from '../base/clock.ts';
import { followText, keepFresh, type ReadTextFile, type TextSource } from '../base/keep-fresh.ts';
import type { Logger } from '../base/logger.ts';
import {
  certificateBundle,
  checkPrivateKey,
  type KeyPair,
  parseCertificates,
} from '../base/pem.ts';
import { Secret } from '../base/secret.ts';

interface RefreshDeps extends Timing {
  readonly logger: Logger;
}

/** How often something is read again. */
type Pace = Omit<TextSource, 'load'>;

export const FROM_FILES: Pace = { everyMs: 5_000, retry: { baseMs: 1_000, capMs: 5_000 } };
/** Slower, to spare Vault: the CA of a PKI mount changes once in years. */
export const FROM_VAULT: Pace = { everyMs: 10 * 60_000, retry: { baseMs: 1_000, capMs: 60_000 } };

/** The certificate and key of a TLS server. */
export interface ServerIdentity extends KeyPair {
  /** Milliseconds since the Unix epoch. */
  readonly notBefore: number;
  readonly notAfter: number;
}

/**
 * @throws NoCertificatesError if there is no valid certificate
 * @throws UnfitKeyError if the key is invalid, or belongs to another certificate
 */
export function parseServerIdentity(pem: string, key: Secret): ServerIdentity {
  const chain = certificateBundle(pem);
  checkPrivateKey(key.reveal(), chain);
  const { validFromDate, validToDate } = new X509Certificate(chain);
  return { chain, key, notBefore: validFromDate.getTime(), notAfter: validToDate.getTime() };
}

/** The remaining lifetime in ms. If the clock is behind, the whole lifetime is the maximum. */
function lifeLeft({ notBefore, notAfter }: ServerIdentity, wallClock: number): number {
  return Math.max(0, Math.min(notAfter - wallClock, notAfter - notBefore));
}

interface IdentityFilesDeps extends RefreshDeps {
  readonly files: { readonly certFile: string; readonly keyFile: string };
  readonly read: ReadTextFile;
  readonly show: (identity: ServerIdentity) => void;
}

/**
 * Loads a certificate and its key from two PEM files, and reloads them when they change. If they do
 * not match, the old ones stay in use. Returns a function that stops it.
 */
export function keepIdentityOfFiles(deps: IdentityFilesDeps): Cancel {
  const { files, read, show, logger } = deps;
  const { certFile, keyFile } = files;
  let isLoaded = false;
  // Both at once, because they are replaced together.
  const load = async () => (await Promise.all([read(certFile), read(keyFile)])).join('\0');
  const { stop } = followText({ load, ...FROM_FILES }, deps, {
    changed(text) {
      const [chain = '', key = ''] = text.split('\0');
      show(parseServerIdentity(chain, new Secret(key)));
      isLoaded = true;
    },
    failed(error) {
      const message = `${certFile} and ${keyFile} do not hold a matching certificate and key`;
      const stays = isLoaded ? '; the previous one stays in use' : '';
      logger.error({ error, certFile, keyFile }, `${message}${stays}`);
    },
  });
  return stop;
}

interface IssuedIdentityDeps extends RefreshDeps {
  readonly issue: () => Promise<KeyPair>;
  readonly show: (identity: ServerIdentity) => void;
  readonly metrics: Record<'certificateRenewals' | 'certificateRenewalFailures', { inc(): void }>;
}

/**
 * Gets a certificate from Vault, and a new one after half of its lifetime. If that fails, the
 * old one stays in use, and it retries with backoff. Returns a function that stops it.
 */
export function keepIssuedIdentity(deps: IssuedIdentityDeps): Cancel {
  const { issue, show, metrics, clock, random } = deps;
  let current: ServerIdentity | undefined;
  return keepFresh({
    async load() {
      metrics.certificateRenewals.inc();
      const { chain, key } = await issue();
      return parseServerIdentity(chain, key);
    },
    onLoaded(identity) {
      show(identity);
      current = identity;
      return renewalDelay(lifeLeft(identity, clock.wallClock()));
    },
    onFailed(error, retryInMs) {
      metrics.certificateRenewalFailures.inc();
      logFailure(deps, current, { error, retryInMs: Math.round(retryInMs) });
    },
    backoff: FROM_VAULT.retry,
    clock,
    random,
  });
}

function logFailure(
  { logger, clock }: IssuedIdentityDeps,
  current: ServerIdentity | undefined,
  fields: { readonly error: unknown; readonly retryInMs: number },
): void {
  if (current === undefined) {
    return logger.error(
      fields,
      'there is no certificate for the metrics server yet, so the metrics cannot be read',
    );
  }
  const notAfter = new Date(current.notAfter).toISOString();
  if (lifeLeft(current, clock.wallClock()) > 0) {
    const message = 'cannot renew the certificate of the metrics server; the old one stays in use';
    return logger.warn({ ...fields, notAfter }, message);
  }
  logger.error({ ...fields, notAfter }, 'the certificate of the metrics server has expired');
}

/** The files or PKI mounts that hold the CAs of client certificates. */
export interface ClientCaSource {
  readonly names: readonly string[];
  /** Returns PEM. */
  readonly read: (name: string) => Promise<string>;
  readonly pace: Pace;
}

/**
 * Loads the CAs that client certificates are verified by, and reloads them. Returns a function that
 * stops it.
 */
export function keepClientCas(
  { names, read, pace }: ClientCaSource,
  trust: (pem: string) => void,
  { logger, ...timing }: RefreshDeps,
): Cancel {
  const authorities = names.join(', ');
  const subject = `the client CA for the metrics server (${authorities})`;
  const load = async () => (await Promise.all(names.map((name) => read(name)))).join('\n');
  let isTrusted = false;
  const { stop } = followText({ load, ...pace }, timing, {
    changed(text) {
      const certificates = parseCertificates(text);
      trust(certificates.join('\n'));
      isTrusted = true;
      if (certificates.some(isRoot)) return;
      const message = `${subject} is an intermediate without its root: only clients below that intermediate are accepted`;
      logger.info({ authorities }, message);
    },
    failed(error) {
      const result = isTrusted ? 'the old one stays in use' : 'the metrics cannot be read yet';
      logger.error({ error }, `cannot read ${subject}; ${result}`);
    },
  });
  return stop;
}

function isRoot(certificate: string): boolean {
  const x509 = new X509Certificate(certificate);
  return x509.checkIssued(x509);
}

import type { Backoff } from '../../base/backoff.ts';
import type { Clock, Timing } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import {
  type FileReading,
  type FollowedText,
  followFile,
  followText,
} from '../../base/keep-fresh.ts';
import type { Logger } from '../../base/logger.ts';
import { sanitize } from '../../base/sanitize.ts';
import { isUntrusted } from '../client/http-round-trip.ts';
import { RetryableVaultError } from '../client/vault-error.ts';
import { type CaBundle, CaFetchError, caBundle } from './ca-bundle.ts';

/** The CA certificates that verify Vault, which may change while the process runs. */
export interface VaultTrust extends FollowedText {
  /** The PEM certificates that alone verify Vault, and are pushed; undefined where the system's roots do. */
  pem(): string | undefined;
  /**
   * Resolves when the CA certificates are known.
   * @throws CaFetchError when they can never be fetched
   */
  readonly ready: Promise<void>;
  /** Why they are not known yet, sanitised; undefined once they are. */
  missing(): string | undefined;
}

const UNREADABLE = 'cannot read the CA certificates for Vault';
const OLD_STAY = 'the old ones stay in use';

const KNOWN_AT_START = { ready: Promise.resolve(), missing: () => undefined };

/** Verifies Vault by the system's root certificates. */
export const SYSTEM_TRUST: VaultTrust = {
  ...KNOWN_AT_START,
  pem: () => undefined,
  look() {},
  stop() {},
};

/**
 * Verifies Vault by the certificates in a file, and follows its changes. A change that leaves no
 * certificate in it is ignored.
 * @param first the file as it was when the configuration was read
 */
export function fileTrust(
  first: { readonly path: string; readonly pem: string },
  reading: FileReading,
  logger: Logger,
): VaultTrust {
  let { pem } = caBundle([first.pem]);
  const file = followFile(first.path, reading, {
    changed(text) {
      const bundle = caBundle([text]);
      if (bundle.pem === pem) return;
      pem = bundle.pem;
      const { fingerprints } = bundle;
      logger.info({ fingerprints }, 'vault.tls.caCert has changed, and is in use');
    },
    failed(error) {
      const words = sanitize(`${first.path}: ${messageOf(error)}`);
      logger.warn({}, `${UNREADABLE}: ${words}; ${OLD_STAY}`);
    },
  });
  return { ...KNOWN_AT_START, ...file, pem: () => pem };
}

interface MountTrustDeps extends Timing {
  /** Fetches the CA certificates without verifying Vault. Throws CaFetchError. */
  readonly look: () => Promise<CaBundle>;
  /** Fetches the CA certificates and checks that they verify Vault. Throws CaFetchError. */
  readonly fetch: () => Promise<CaBundle>;
  /** SHA-256 fingerprints of the only certificates to accept, in lower-case hex; empty to accept any. */
  readonly sha256: readonly string[];
  readonly logger: Logger;
}

/** A CA is replaced once in years. */
const EVERY_MS = 10 * 60_000;
const RETRY_AT_START: Backoff = { baseMs: 500, capMs: 5_000 };

/**
 * Verifies Vault by the CA certificates that its own PKI mounts return at start. They are fixed for the
 * life of the process: a later change is only reported.
 */
export function mountTrust(deps: MountTrustDeps): VaultTrust {
  const { promise: ready, resolve, reject } = Promise.withResolvers<void>();
  // Not an unhandled rejection where nothing awaits it.
  ready.catch(() => {});
  let pinned: { readonly pem: string; readonly watch: FollowedText } | undefined;
  let missing = 'not fetched yet';

  const load = async () => (await deps.fetch()).pem;
  const fetching = followText({ load, everyMs: EVERY_MS, retry: RETRY_AT_START }, deps, {
    changed(pem) {
      const { fingerprints } = caBundle([pem]);
      requireListed(fingerprints, deps.sha256);
      fetching.stop();
      pinned = { pem, watch: watchMounts(deps, fingerprints) };
      logPinned(deps, fingerprints);
      resolve();
    },
    failed(error) {
      missing = messageOf(error);
      deps.logger.error({}, `${UNREADABLE}: ${missing}`);
      if (error instanceof CaFetchError && error.retryable) return;
      fetching.stop();
      reject(error);
    },
  });
  return {
    pem: () => pinned?.pem,
    ready,
    missing: () => (pinned === undefined ? missing : undefined),
    look: () => pinned?.watch.look(),
    stop: () => (pinned?.watch ?? fetching).stop(),
  };
}

/** @throws CaFetchError if fingerprints are configured and a certificate is not among them */
function requireListed(fingerprints: readonly string[], sha256: readonly string[]): void {
  const unlisted = fingerprints.find((one) => !sha256.includes(one));
  if (sha256.length === 0 || unlisted === undefined) return;
  const problem = `the mounts return a certificate with the SHA-256 fingerprint ${unlisted}, which is not listed`;
  throw new CaFetchError(problem, false);
}

function logPinned({ logger, sha256 }: MountTrustDeps, fingerprints: readonly string[]): void {
  const message = 'the CA certificates for Vault were fetched from vault.tls.vaultCABackends';
  if (sha256.length > 0) return logger.info({ fingerprints }, message);
  const remedy = `if they are the right ones, add this to vault.tls: ${pinsOf(fingerprints)}`;
  logger.warn({ remedy }, `${message}, but could not be verified`);
}

/** As written in the configuration. */
function pinsOf(fingerprints: readonly string[]): string {
  return `caSHA256: [${fingerprints.map((one) => `"${one}"`).join(', ')}]`;
}

/** Reports each change of the mounts' certificates away from the trusted ones. */
function watchMounts(deps: MountTrustDeps, pinned: readonly string[]): FollowedText {
  const { look, logger } = deps;
  const load = async () => (await look()).fingerprints.join();
  const retry = { baseMs: EVERY_MS / 10, capMs: EVERY_MS };
  return followText({ load, everyMs: EVERY_MS, retry }, deps, {
    changed(text) {
      if (text === pinned.join()) return;
      const remedy = `if that was intended, add this to vault.tls: ${pinsOf(text.split(','))}, and restart the controller`;
      const message =
        'vault.tls.vaultCABackends have changed their certificates since startup; ignoring the new ones';
      logger.error({ remedy }, message);
    },
    failed: (error) => logger.warn({}, `${UNREADABLE}: ${messageOf(error)}; ${OLD_STAY}`),
  });
}

/** Every request may fail for the same certificate. */
const REPORT_EVERY_MS = 30_000;

/** Takes the errors of requests. If Vault's certificate was not accepted, it logs why and looks for new CAs. */
export function untrustedCertificateHandler(
  trust: VaultTrust,
  clock: Clock,
  logger: Logger,
): (error: unknown) => void {
  let reportAgainAt = Number.NEGATIVE_INFINITY;
  return (error) => {
    const refused = error instanceof RetryableVaultError && isUntrusted(error.cause);
    if (!refused || clock.now() < reportAgainAt) return;
    reportAgainAt = clock.now() + REPORT_EVERY_MS;
    logger.error({}, `Vault cannot be verified: ${error.detail}`);
    trust.look();
  };
}

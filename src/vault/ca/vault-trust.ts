import { inBackground } from '../../base/background.ts';
import { type Backoff, backoffDelay } from '../../base/backoff.ts';
import { type Clock, pause, type Timing } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import {
  type FileReading,
  type FollowedText,
  followFile,
  followText,
} from '../../base/follow-file.ts';
import type { Logger } from '../../base/logger.ts';
import { sanitize } from '../../base/sanitize.ts';
import { isUntrusted } from '../client/connection-failure.ts';
import { observed, type VaultClient } from '../client/vault-client.ts';
import { RetryableVaultError } from '../client/vault-error.ts';
import { type CaBundle, CaFetchError, caBundle } from './ca-bundle.ts';

/** The CA certificates that verify Vault, which may change while the process runs. */
export interface VaultTrust {
  /** The PEM certificates that alone verify Vault, and are pushed; undefined where the system's roots do. */
  pem(): string | undefined;
  /**
   * Resolves when the CA certificates are known.
   * @throws CaFetchError when they can never be fetched
   */
  readonly ready: Promise<void>;
  /** Why they are not known yet, sanitised; undefined once they are. */
  missing(): string | undefined;
  /** To be called when Vault's certificate was not accepted; `words` are sanitised. */
  doubt(words: string): void;
  stop(): void;
}

const REFUSED = 'Vault cannot be verified';
const UNREADABLE = 'cannot read the CA certificates for Vault';
const OLD_STAY = 'the old ones stay in use';

/** Verifies Vault by the system's root certificates. */
export function systemTrust(logger: Logger): VaultTrust {
  return {
    pem: () => undefined,
    ready: Promise.resolve(),
    missing: () => undefined,
    doubt: (words) => logger.error({}, `${REFUSED}: ${words}`),
    stop: () => {},
  };
}

/**
 * Verifies Vault by the certificates in a file, and follows its changes. A change that leaves no
 * certificate in it is ignored.
 * @param first what the file held when the configuration was read
 */
export function fileTrust(
  { path, first }: { readonly path: string; readonly first: string },
  reading: FileReading,
  logger: Logger,
): VaultTrust {
  let { pem } = caBundle([first]);
  const file = followFile(path, reading, {
    changed(text) {
      const bundle = caBundle([text]);
      if (bundle.pem === pem) return;
      pem = bundle.pem;
      const { fingerprints } = bundle;
      logger.info({ fingerprints }, 'vault.tls.caCert has changed, and is in use');
    },
    failed(error) {
      const words = sanitize(`${path}: ${messageOf(error)}`);
      logger.warn({}, `${UNREADABLE}: ${words}; ${OLD_STAY}`);
    },
  });
  return {
    pem: () => pem,
    ready: Promise.resolve(),
    missing: () => undefined,
    doubt(words) {
      logger.error({}, `${REFUSED}: ${words}`);
      file.look();
    },
    stop: () => file.stop(),
  };
}

export interface MountTrustParts extends Timing {
  /** Fetches the CA certificates without verifying Vault. Throws CaFetchError. */
  readonly look: () => Promise<CaBundle>;
  /** Fetches the CA certificates and checks that they verify Vault. Throws CaFetchError. */
  readonly fetch: () => Promise<CaBundle>;
  /** SHA-256 fingerprints of the only certificates to accept, in lower-case hex; empty to accept any. */
  readonly sha256: readonly string[];
  readonly logger: Logger;
}

const RETRY: Backoff = { baseMs: 500, capMs: 5_000 };

/**
 * Verifies Vault by the CA certificates that its own PKI mounts return at start (S32). They are pinned for the
 * life of the process: a later change is only reported.
 */
export function mountTrust(parts: MountTrustParts): VaultTrust {
  const { logger, sha256, clock, random } = parts;
  const { promise: ready, resolve, reject } = Promise.withResolvers<void>();
  // Not an unhandled rejection where nothing awaits it.
  ready.catch(() => {});
  let pinned: { readonly pem: string; readonly watch: FollowedText } | undefined;
  let missing = 'not fetched yet';

  const fetching = inBackground(async (signal) => {
    for (let failures = 1; ; failures += 1) {
      try {
        const { pem, fingerprints } = requireListed(await parts.fetch(), sha256);
        if (signal.aborted) return;
        pinned = { pem, watch: watchMounts(parts, fingerprints) };
        logPinned(parts, fingerprints);
        return resolve();
      } catch (error) {
        if (signal.aborted) return;
        const words = messageOf(error);
        if (words !== missing) logger.error({}, `${UNREADABLE}: ${words}`);
        missing = words;
        if (!(error instanceof CaFetchError && error.retryable)) return reject(error);
        await pause(clock, backoffDelay(RETRY, failures, random()), signal);
      }
    }
  });
  return {
    pem: () => pinned?.pem,
    ready,
    missing: () => (pinned === undefined ? missing : undefined),
    doubt(words) {
      logger.error({}, `${REFUSED}: ${words}`);
      pinned?.watch.look();
    },
    stop() {
      fetching[Symbol.dispose]();
      pinned?.watch.stop();
    },
  };
}

/** @throws CaFetchError if fingerprints are configured and a certificate is not among them */
function requireListed(bundle: CaBundle, sha256: readonly string[]): CaBundle {
  const unlisted = bundle.fingerprints.find((one) => !sha256.includes(one));
  if (sha256.length === 0 || unlisted === undefined) return bundle;
  const problem = `the mounts return a certificate with the SHA-256 fingerprint ${unlisted}, which is not listed`;
  throw new CaFetchError(problem, false);
}

function logPinned({ logger, sha256 }: MountTrustParts, fingerprints: readonly string[]): void {
  const message = 'the CA certificates for Vault were fetched from vault.tls.vaultCABackends';
  if (sha256.length > 0) return logger.info({ fingerprints }, message);
  const remedy = `if they are the right ones, add this to vault.tls: ${pinsOf(fingerprints)}`;
  logger.warn({ remedy }, `${message}, but could not be verified`);
}

/** As written in the configuration. */
function pinsOf(fingerprints: readonly string[]): string {
  return `caSHA256: [${fingerprints.map((one) => `"${one}"`).join(', ')}]`;
}

/** A CA is replaced once in years. */
const EVERY_MS = 10 * 60_000;

/** Reports each change of the mounts' certificates away from the pinned ones. */
function watchMounts(parts: MountTrustParts, pinned: readonly string[]): FollowedText {
  const { look, logger } = parts;
  const load = async () => (await look()).fingerprints.join();
  const retry = { baseMs: EVERY_MS / 10, capMs: EVERY_MS };
  return followText({ load, everyMs: EVERY_MS, retry }, parts, {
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

/** Wraps a client to report when Vault's certificate is not accepted, and why. */
export function reportingUntrusted(
  client: VaultClient,
  clock: Clock,
  report: (words: string) => void,
): VaultClient {
  let reportAgainAt = Number.NEGATIVE_INFINITY;
  return observed(client, (error) => {
    const refused = error instanceof RetryableVaultError && isUntrusted(error.cause);
    if (!refused || clock.now() < reportAgainAt) return;
    reportAgainAt = clock.now() + REPORT_EVERY_MS;
    report(error.detail);
  });
}

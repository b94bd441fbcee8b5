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
import { sanitize } from '../../base/sanitize.ts';
import { isUntrusted } from '../client/connection-failure.ts';
import type { VaultClient } from '../client/vault-client.ts';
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

/** Events for the log. */
export type TrustReport =
  /** The mounts have returned their CA certificates; `verified` where fingerprints are configured. */
  | {
      readonly kind: 'pinned';
      readonly fingerprints: readonly string[];
      readonly verified: boolean;
    }
  /** The file has changed, and its new certificates are in use. */
  | { readonly kind: 'replaced'; readonly fingerprints: readonly string[] }
  /** The mounts now return other certificates. The pinned ones stay in use. */
  | { readonly kind: 'changed'; readonly fingerprints: readonly string[] }
  /** The certificates could not be read. Those read before, if any, stay in use. */
  | { readonly kind: 'unreadable'; readonly words: string; readonly othersInUse: boolean }
  /** Vault's certificate was not accepted. */
  | { readonly kind: 'refused'; readonly words: string };

/** Verifies Vault by the system's root certificates. */
export function systemTrust(report: (report: TrustReport) => void): VaultTrust {
  return {
    pem: () => undefined,
    ready: Promise.resolve(),
    missing: () => undefined,
    doubt: (words) => report({ kind: 'refused', words }),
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
  report: (report: TrustReport) => void,
): VaultTrust {
  let { pem } = caBundle([first]);
  const file = followFile(path, reading, {
    changed(text) {
      const bundle = caBundle([text]);
      if (bundle.pem === pem) return;
      pem = bundle.pem;
      report({ kind: 'replaced', fingerprints: bundle.fingerprints });
    },
    failed(error) {
      const words = sanitize(`${path}: ${messageOf(error)}`);
      report({ kind: 'unreadable', words, othersInUse: true });
    },
  });
  return {
    pem: () => pem,
    ready: Promise.resolve(),
    missing: () => undefined,
    doubt(words) {
      report({ kind: 'refused', words });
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
  readonly report: (report: TrustReport) => void;
}

const RETRY: Backoff = { baseMs: 500, capMs: 5_000 };

/**
 * Verifies Vault by the CA certificates that its own PKI mounts return at start (S32). They are pinned for the
 * life of the process: a later change is only reported.
 */
export function mountTrust(parts: MountTrustParts): VaultTrust {
  const { report, sha256, clock, random } = parts;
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
        report({ kind: 'pinned', fingerprints, verified: sha256.length > 0 });
        return resolve();
      } catch (error) {
        if (signal.aborted) return;
        const words = messageOf(error);
        if (words !== missing) report({ kind: 'unreadable', words, othersInUse: false });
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
      report({ kind: 'refused', words });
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

/** A CA is replaced once in years. */
const EVERY_MS = 10 * 60_000;

/** Reports each change of the mounts' certificates away from the pinned ones. */
function watchMounts(parts: MountTrustParts, pinned: readonly string[]): FollowedText {
  const { look, report } = parts;
  const load = async () => (await look()).fingerprints.join();
  const retry = { baseMs: EVERY_MS / 10, capMs: EVERY_MS };
  return followText({ load, everyMs: EVERY_MS, retry }, parts, {
    changed(text) {
      if (text !== pinned.join()) report({ kind: 'changed', fingerprints: text.split(',') });
    },
    failed: (error) => report({ kind: 'unreadable', words: messageOf(error), othersInUse: true }),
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
  return {
    async send(request, options) {
      try {
        return await client.send(request, options);
      } catch (error) {
        const refused = error instanceof RetryableVaultError && isUntrusted(error.cause);
        if (refused && clock.now() >= reportAgainAt) {
          reportAgainAt = clock.now() + REPORT_EVERY_MS;
          report(error.detail);
        }
        throw error;
      }
    },
    close: () => client.close(),
  };
}

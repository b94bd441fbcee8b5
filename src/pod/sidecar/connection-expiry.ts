/**
 * Warns before the certificates for the sidecar's own connection to Vault expire. The controllers can't tell that from
 * their own, because a pod keeps the CA that it was created with, and has its namespace's client certificate.
 */
import { type ChainLink, chainOf, readCertificates } from '../../shared/base/certificate-chain.ts';
import { every } from '../../shared/base/clock.ts';
import type { LocalProblem } from '../base/problems.ts';
import type { OwnPod } from '../context/pod.ts';

const EVERY_MS = 60_000;
/** A bundle of public CAs always has one that lasts, so parsing it would only cost memory. */
const MAX_BUNDLE_LENGTH = 32_768;

/** @param ca returns the CAs that the sidecar trusts now, as PEM */
export function followConnectionExpiry(
  { clock, settings, readFile }: Pick<OwnPod, 'clock' | 'settings' | 'readFile'>,
  ca: () => string | undefined,
  signal: AbortSignal,
): () => LocalProblem[] {
  const known = new Map<string, { readonly pem: string; readonly links: readonly ChainLink[] }>();
  const update = (name: string, pem: string, linksOf: (pem: string) => ChainLink[]) => {
    if (known.get(name)?.pem !== pem) known.set(name, { pem, links: linksOf(pem) });
  };
  const certFile = settings.clientCertificate?.certFile;
  const check = () => {
    try {
      const bundle = ca();
      if (bundle) update('VAULT_CACERT', bundle, lastToExpire);
      if (certFile)
        update('VAULT_CLIENT_CERT', readFile(certFile), (pem) => chainOf(readCertificates(pem)));
    } catch {
      // A file is probably being replaced. The connection keeps its last valid content too.
    }
  };
  if (!ca() && !certFile) return () => [];
  check();
  const timer = every(clock, EVERY_MS, check);
  signal.addEventListener('abort', () => timer[Symbol.dispose]());
  return () => {
    const offset = clock.now() - clock.wallClock();
    return [...known].flatMap(([name, { links }]) =>
      links.map(({ notAfter, warnAt }): LocalProblem => {
        return {
          reason: 'connection-expires',
          name,
          time: notAfter + offset,
          reportFrom: warnAt + offset,
        };
      }),
    );
  };
}

/** The sidecar doesn't know which of the CAs Vault uses, but none works after this one has expired. */
function lastToExpire(bundle: string): ChainLink[] {
  if (bundle.length > MAX_BUNDLE_LENGTH) return [];
  const cas = readCertificates(bundle).flatMap((ca) => chainOf([ca]));
  return cas.sort((a, b) => b.notAfter - a.notAfter).slice(0, 1);
}

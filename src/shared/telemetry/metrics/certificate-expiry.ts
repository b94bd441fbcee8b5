import { type ChainLink, mostUrgent } from '../../base/certificate-chain.ts';
import type { Clock } from '../../base/clock.ts';
import type { Metrics } from './metrics.ts';

/** The certificate chains that a controller depends on. One that is not in use is empty. */
export type OwnChains = Readonly<Record<'vault' | 'client' | 'metrics', readonly ChainLink[]>>;

/** A leaf and its CAs get separate series, because their remedies differ. */
export function registerCertificateMetrics(
  { metrics, clock }: { readonly metrics: Metrics; readonly clock: Clock },
  chains: () => OwnChains,
): void {
  const { chainNotAfter, chainExpiresSoon } = metrics.credentials;
  const measure = (certificate: string, links: readonly ChainLink[]) => {
    const now = clock.wallClock();
    const link = mostUrgent(links, now);
    if (link === undefined) return;
    chainNotAfter.set({ certificate }, link.notAfter / 1_000);
    chainExpiresSoon.set({ certificate }, Number(link.warnAt <= now));
  };
  metrics.onScrape(() => {
    chainNotAfter.reset();
    chainExpiresSoon.reset();
    for (const [name, chain] of Object.entries(chains())) {
      measure(name, chain.slice(0, 1));
      measure(`${name}-ca`, chain.slice(1));
    }
  });
}

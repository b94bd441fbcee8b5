import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import type { FreshnessMonitor } from './monitor.ts';

/**
 * At each scrape, counts the pods that have problems with their secrets, and those that were not checked. Only the
 * leading controller exports samples, and only for the reasons that some pod currently has.
 */
export function registerFreshnessMetrics(
  metrics: Pick<Metrics, 'secrets' | 'onScrape'>,
  monitor: Pick<FreshnessMonitor, 'findings'>,
): void {
  const { withProblems, unchecked } = metrics.secrets;
  metrics.onScrape(() => {
    const findings = monitor.findings();
    withProblems.reset();
    unchecked.reset();
    if (findings === undefined) return;
    unchecked.set(findings.unchecked);
    // A problem that may be wrong or a duplicate is shown only by the status page and `doctor`.
    const reported = findings.podsWithProblems
      .flatMap(({ problems }) => problems)
      .filter(({ skipsEventsAndMetrics }) => !skipsEventsAndMetrics);
    const groups = Map.groupBy(reported, ({ reason, impact }) => `${reason} ${impact}`);
    for (const group of groups.values()) {
      const [first] = group;
      if (first) withProblems.set({ reason: first.reason, impact: first.impact }, group.length);
    }
  });
}

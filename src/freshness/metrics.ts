import type { Metrics } from '../telemetry/metrics/metrics.ts';
import type { FreshnessMonitor } from './monitor.ts';

/** Counts the troubled pods at each scrape. Only the leader has samples, and only for the reasons that apply now. */
export function registerFreshnessMetrics(
  metrics: Pick<Metrics, 'secrets' | 'onScrape'>,
  monitor: Pick<FreshnessMonitor, 'findings'>,
): void {
  const { troubled, unchecked } = metrics.secrets;
  metrics.onScrape(() => {
    const findings = monitor.findings();
    troubled.reset();
    unchecked.reset();
    if (findings === undefined) return;
    unchecked.set(findings.unchecked);
    const all = findings.podsWithProblems
      .flatMap((one) => one.problems)
      .filter(({ isStatusOnly }) => !isStatusOnly);
    const groups = Map.groupBy(all, ({ reason, impact }) => `${reason} ${impact}`);
    for (const { 0: first, length } of groups.values()) {
      if (first) troubled.set({ reason: first.reason, impact: first.impact }, length);
    }
  });
}

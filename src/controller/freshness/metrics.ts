import {
  MAX_NAMED_WORKLOADS,
  namespaceLabeler,
} from '../../shared/telemetry/metrics/app-namespaces.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import { namespaceOf } from '../../shared/wire/secret-changes.ts';
import { CAUSES } from './causes.ts';
import type { FreshnessMonitor } from './monitor.ts';
import type { PodProblem } from './problems.ts';
import type { PodIdentity } from './running-pod.ts';
import { WRITER_MISSING } from './writers/report.ts';
import type { Writer } from './writers/writer-checker.ts';

/** Tenants choose the names of releases, so the number of their time series needs a limit. */
const MAX_NAMED_RELEASES = 10;
const NO_NAMES = { app_namespace: '', workload: '', subject: '' };

/**
 * At each scrape, counts the pods that have problems with their secrets, and those that were not checked. Only the
 * leading controller exports samples, and only for the reasons that some pod currently has.
 */
export function registerFreshnessMetrics(
  metrics: Pick<Metrics, 'secrets' | 'onScrape'>,
  monitor: Pick<FreshnessMonitor, 'findings' | 'writers'>,
  canUseVault: () => boolean,
): void {
  const { withProblems, appMistakes, unchecked, stranded, notReplaced, missingWriters } =
    metrics.secrets;
  metrics.onScrape(() => {
    const findings = monitor.findings();
    withProblems.reset();
    appMistakes.reset();
    unchecked.remove();
    stranded.remove();
    notReplaced.reset();
    missingWriters.reset();
    if (findings === undefined) return;
    unchecked.set(findings.unchecked);
    countMissingWriters(metrics.secrets, monitor.writers()?.writers ?? []);
    // A problem that may be wrong or a duplicate is shown only by the status page and `doctor`.
    const reported = findings.podsWithProblems
      .flatMap(({ pod, problems }) => problems.map((one) => ({ ...one, pod })))
      .filter(({ skipsEventsAndMetrics }) => !skipsEventsAndMetrics);
    stranded.set(reported.filter((one) => one.obstacle && one.impact === 'at-risk').length);
    countNotReplaced(metrics.secrets, reported);
    // A writer can have two problems with one reason, but counts as one pod.
    const distinct = new Map(
      reported.map((one) => [`${one.pod.uid} ${one.reason} ${one.impact}`, one]),
    );
    for (const { reason, impact } of distinct.values()) withProblems.inc({ reason, impact });
    const labelOf = namespaceLabeler();
    // Without Vault, no pod can be replaced, whatever else is in the way.
    const fixable = reported.filter(
      (one) => !one.skipsAppAlert && (!one.obstacle || canUseVault()),
    );
    const ofApps = [
      ...fixable.map(({ reason, time, pod }) => ({ reason, time, namespace: pod.namespace })),
      ...(findings.servedSecrets ?? []).flatMap(({ secret, problems }) =>
        problems.map(({ reason, time }) => ({ reason, time, namespace: namespaceOf(secret) })),
      ),
    ].filter(({ reason }) => CAUSES[reason].team === 'app');
    for (const { reason, namespace } of ofApps.sort((a, b) => a.time - b.time))
      appMistakes.inc({ reason, app_namespace: labelOf(namespace) });
  });
}

function countNotReplaced(
  { notReplaced }: Metrics['secrets'],
  problems: readonly (PodProblem & { readonly pod: PodIdentity })[],
): void {
  const named = new Set<string>();
  for (const { pod, obstacle, reason, impact } of problems.toSorted((a, b) => a.time - b.time)) {
    if (obstacle === undefined) continue;
    const key = `${pod.namespace} ${obstacle.workload}`;
    if (named.size < MAX_NAMED_WORKLOADS) named.add(key);
    const ending = impact === 'broken' ? 'expired' : 'expiring';
    const secret = CAUSES[reason].isRevoked ? 'revoked' : ending;
    // A pod's ownerReferences and a budget's name can both contain commas, which could merge two series: see `Metrics`.
    const workload = obstacle.workload.replaceAll(',', ' ');
    const { subject, ...names } = named.has(key)
      ? { app_namespace: pod.namespace, workload, subject: obstacle.subject }
      : NO_NAMES;
    notReplaced.inc({ ...names, secret, reason: obstacle.reason, subject });
  }
}

/** A missing writer counts as a pod with stale secrets, so that the alert on those pods fires for it too. */
function countMissingWriters(
  { withProblems, missingWriters }: Metrics['secrets'],
  writers: readonly Writer[],
): void {
  const releases = writers
    .filter(({ absence }) => absence !== undefined)
    .map(({ deployment }) => `${deployment.namespace}/${deployment.release}`);
  if (releases.length > 0) withProblems.set(WRITER_MISSING, releases.length);
  const byRelease = [...Map.groupBy(releases.sort(), (release) => release)];
  for (const [release, { length }] of byRelease.slice(0, MAX_NAMED_RELEASES))
    missingWriters.set({ writer_release: release }, length);
}

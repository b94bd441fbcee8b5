import {
  MAX_NAMED_WORKLOADS,
  namespaceLabeler,
} from '../../shared/telemetry/metrics/app-namespaces.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import type { RunningProblem } from '../../shared/wire/problems/running-pods.ts';
import type { Checker } from './checker.ts';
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
  currentChecker: () => Pick<Checker, 'findings' | 'writers'> | undefined,
): void {
  const { withProblems, appMistakes, unchecked, stranded, notReplaced, missingWriters } =
    metrics.secrets;
  metrics.onScrape(() => {
    const checker = currentChecker();
    const findings = checker?.findings();
    withProblems.reset();
    appMistakes.reset();
    unchecked.remove();
    stranded.remove();
    notReplaced.reset();
    missingWriters.reset();
    if (findings === undefined) return;
    unchecked.set(findings.unchecked);
    countMissingWriters(metrics.secrets, checker?.writers()?.writers ?? []);
    // A problem that may be wrong or a duplicate is shown only by the status page and `doctor`.
    const ofPods = findings.podsWithProblems.map(({ problems }) =>
      problems.filter(({ skipsEventsAndMetrics }) => !skipsEventsAndMetrics),
    );
    const reported = ofPods.flat();
    stranded.set(reported.filter((one) => one.obstacle && one.impact === 'at-risk').length);
    countNotReplaced(metrics.secrets, reported);
    // A writer can have two problems with one reason, but counts as one pod.
    for (const problems of ofPods) {
      const distinct = new Map(problems.map((one) => [`${one.reason} ${one.impact}`, one]));
      for (const { reason, impact } of distinct.values()) withProblems.inc({ reason, impact });
    }
    const labelOf = namespaceLabeler();
    const ofSecrets = (findings.servedSecrets ?? []).flatMap(({ problems }) => problems);
    const ofApps = [...reported, ...ofSecrets].filter(({ owner }) => owner === 'app');
    for (const { reason, subject } of ofApps.sort(oldestFirst))
      appMistakes.inc({ reason, app_namespace: labelOf(subject.namespace) });
  });
}

function oldestFirst(a: RunningProblem, b: RunningProblem): number {
  return a.since - b.since;
}

function countNotReplaced(
  { notReplaced }: Metrics['secrets'],
  problems: readonly RunningProblem[],
): void {
  const named = new Set<string>();
  for (const { subject: pod, obstacle, isRevoked, impact } of problems.toSorted(oldestFirst)) {
    if (obstacle === undefined) continue;
    const key = `${pod.namespace} ${obstacle.workload}`;
    if (named.size < MAX_NAMED_WORKLOADS) named.add(key);
    const ending = impact === 'broken' ? 'expired' : 'expiring';
    const secret = isRevoked ? 'revoked' : ending;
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
  const releases: string[] = [];
  for (const { absence, deployment } of writers) {
    if (absence === undefined) continue;
    withProblems.inc({ reason: absence.reason, impact: absence.impact });
    const release = `${deployment.namespace}/${deployment.release}`;
    // Tenants' releases can't crowd out the cluster's writer.
    if (deployment.isClusterWriter) missingWriters.set({ writer_release: release }, 1);
    else releases.push(release);
  }
  const byRelease = [...Map.groupBy(releases.sort(), (release) => release)];
  for (const [release, { length }] of byRelease.slice(0, MAX_NAMED_RELEASES))
    missingWriters.set({ writer_release: release }, length);
}

import { roundRobin } from '../../../shared/base/round-robin.ts';
import {
  MAX_NAMED_WORKLOADS,
  namespaceLabeler,
} from '../../../shared/telemetry/metrics/app-namespaces.ts';
import type { Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import { WORKLOAD_STATES } from '../../../shared/wire/problems/workloads.ts';
import type { KnownWorkload } from '../known-workload.ts';
import type { Reconciler } from '../reconcile.ts';
import { restartCommand } from './commands.ts';
import { outageLabels, workloadLabel } from './outage-labels.ts';
import { problemsOf } from './problems.ts';

const NO_NAMES = { app_namespace: '', workload: '', secret: '' };

/**
 * Counts the workloads by rollout state at each scrape. A workload with several problems counts only under the first.
 * Only the leading controller exports samples.
 */
export function registerRolloutMetrics(
  metrics: Pick<Metrics, 'rollouts' | 'onScrape'>,
  currentReconciler: () => Pick<Reconciler, 'workloads' | 'workloadsWithOutage'> | undefined,
): void {
  const { workloads: gauge, appMistakes } = metrics.rollouts;
  metrics.onScrape(() => {
    const workloads = currentReconciler()?.workloads();
    gauge.reset();
    appMistakes.reset();
    countOutages(metrics.rollouts, currentReconciler()?.workloadsWithOutage() ?? []);
    countHeld(metrics.rollouts, workloads ?? []);
    if (workloads === undefined) return;
    const problems = workloads.map((workload) => problemsOf(workload)[0]);
    const byState = Map.groupBy(problems, (problem) => problem?.state ?? 'current');
    for (const state of ['current', ...WORKLOAD_STATES] as const)
      gauge.set({ state }, byState.get(state)?.length ?? 0);
    const labelOf = namespaceLabeler();
    const ofApps = problems.flatMap((one) =>
      one?.severity === 'problem' && one.owner === 'app' ? one : [],
    );
    for (const { reason, subject } of ofApps.sort((a, b) => a.since - b.since))
      appMistakes.inc({ reason, app_namespace: labelOf(subject.namespace) });
  });
}

function countOutages({ outages }: Metrics['rollouts'], workloads: readonly KnownWorkload[]): void {
  outages.reset();
  for (const [index, workload] of inTurns(workloads).entries()) {
    const outage = index < MAX_NAMED_WORKLOADS && workload.outage;
    outages.inc(
      outage
        ? { ...namesOf(workload), ...outageLabels(workload, outage) }
        : { ...NO_NAMES, reason: '', command: '', check: '' },
    );
  }
}

function countHeld({ held }: Metrics['rollouts'], workloads: readonly KnownWorkload[]): void {
  held.reset();
  // Those that lack more than the halted version are the first to be named.
  const halted = workloads
    .filter((one) => haltedSecrets(one) !== undefined)
    .sort((a, b) => b.status.changes.length - a.status.changes.length);
  for (const [index, one] of inTurns(halted).entries()) {
    const secret = index < MAX_NAMED_WORKLOADS && haltedSecrets(one);
    held.inc(
      secret
        ? { ...namesOf(one), secret, command: restartCommand(one) }
        : { ...NO_NAMES, command: '' },
    );
  }
}

function haltedSecrets({ status: { progress } }: KnownWorkload): string | undefined {
  return progress.state === 'outdated' && progress.reason === 'halted'
    ? progress.secrets
    : undefined;
}

/** The namespaces take turns, so that one tenant can't use up the time series that have names. */
function inTurns(workloads: readonly KnownWorkload[]): KnownWorkload[] {
  return roundRobin(workloads, ({ owner }) => owner.namespace);
}

function namesOf({ owner }: KnownWorkload): Record<'app_namespace' | 'workload', string> {
  return { app_namespace: owner.namespace, workload: workloadLabel(owner) };
}

import { roundRobin } from '../../../shared/base/round-robin.ts';
import {
  MAX_NAMED_WORKLOADS,
  namespaceLabeler,
} from '../../../shared/telemetry/metrics/app-namespaces.ts';
import type { Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import type { Progress } from '../decide/workload-status.ts';
import type { RolloutController } from '../rollout-controller.ts';
import { awaitsSecrets } from '../rollout-pod.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { restartCommand } from './commands.ts';
import { conditionsOf } from './conditions.ts';
import { outageLabels, workloadLabel } from './outage-labels.ts';

/**
 * `unfollowed` means that a change to one of the workload's secrets would start no rollout, or that a secret is
 * deleted.
 */
const STATES = [
  'current',
  'waiting',
  'rolling',
  'stuck',
  'outdated',
  'unfollowed',
  'unchecked',
] as const;

type Reason = Extract<Progress, { reason: string }>['reason'];

/** These can come from the cluster, Vault or another team's secret. A pod that waits for a secret has an alert of its own. */
const PLATFORM_REASONS: readonly Reason[] = [
  'halted',
  'no-init-image',
  'no-permission',
  'no-policy',
  'other-address',
  'pod-not-running',
  'read-again',
  'refused',
  'unguarded',
];

/** Any pod that is down can cause these, also one that is waiting for Vault. */
const POD_DOWN_REASONS: readonly Reason[] = [
  'budget',
  'failing-release',
  'member-down',
  'pod-to-delete',
];

const NO_NAMES = { app_namespace: '', workload: '', secret: '' };

/**
 * Counts the workloads by rollout state at each scrape. A workload with several conditions counts only under the first.
 * Only the leading controller exports samples.
 */
export function registerRolloutMetrics(
  metrics: Pick<Metrics, 'rollouts' | 'onScrape'>,
  rollouts: Pick<RolloutController, 'workloads' | 'workloadsWithOutage'>,
): void {
  const { workloads: gauge, appMistakes } = metrics.rollouts;
  metrics.onScrape(() => {
    const workloads = rollouts.workloads();
    gauge.reset();
    appMistakes.reset();
    countOutages(metrics.rollouts, rollouts.workloadsWithOutage());
    countHeld(metrics.rollouts, workloads ?? []);
    if (workloads === undefined) return;
    const byState = Map.groupBy(
      workloads,
      (workload) => conditionsOf(workload)[0]?.state ?? 'current',
    );
    for (const state of STATES) gauge.set({ state }, byState.get(state)?.length ?? 0);
    const labelOf = namespaceLabeler();
    const oldestFirst = workloads
      .filter(({ status }) => status.progress.state !== 'current')
      .sort((a, b) => a.lastTransitionAt - b.lastTransitionAt);
    for (const workload of oldestFirst) {
      const reason = reasonForApp(workload);
      if (reason) appMistakes.inc({ reason, app_namespace: labelOf(workload.owner.namespace) });
    }
  });
}

/** Returns why the workload needs help from the app's team, if it does. */
function reasonForApp({ status: { progress }, pods }: TrackedWorkload): Reason | undefined {
  if (progress.state !== 'stuck' && progress.state !== 'outdated') return undefined;
  const { reason } = progress;
  const mayBeOutage = POD_DOWN_REASONS.includes(reason) && pods.some(awaitsSecrets);
  return mayBeOutage || PLATFORM_REASONS.includes(reason) ? undefined : reason;
}

function countOutages(
  { outages }: Metrics['rollouts'],
  workloads: readonly TrackedWorkload[],
): void {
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

function countHeld({ held }: Metrics['rollouts'], workloads: readonly TrackedWorkload[]): void {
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

function haltedSecrets({ status: { progress } }: TrackedWorkload): string | undefined {
  return progress.state === 'outdated' && progress.reason === 'halted'
    ? progress.detail
    : undefined;
}

/** The namespaces take turns, so that one tenant can't use up the time series that have names. */
function inTurns(workloads: readonly TrackedWorkload[]): TrackedWorkload[] {
  return roundRobin(workloads, ({ owner }) => owner.namespace);
}

function namesOf({ owner }: TrackedWorkload): Record<'app_namespace' | 'workload', string> {
  return { app_namespace: owner.namespace, workload: workloadLabel(owner) };
}

/** Puts together the parts that replace pods. The program and every simulation get them from here. */

import type { Remedy } from '../../shared/base/advice.ts';
import type { Timing } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import type { WatchedNamespaces } from '../../shared/base/pattern.ts';
import type { Term } from '../../shared/base/term.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { PodEvent } from '../../shared/kube/pod-facts.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { Ineligible } from '../delivery/eligibility.ts';
import type { DeliveryReport } from '../delivery/reporters/delivery-report.ts';
import type { Replacement } from '../freshness/problems.ts';
import type { GrantSettings } from '../pods/granted-paths.ts';
import { InitImages } from '../pods/init-images.ts';
import { Logins } from '../pods/logins.ts';
import { BudgetAccount } from './act/budget-account.ts';
import type { ConfirmPods } from './act/known-pods.ts';
import type { Policy } from './act/limits.ts';
import type { Cause } from './decide/disruption/disruption.ts';
import { Healer } from './healer.ts';
import { type Injections, ObsoletePods } from './observe/obsolete-pods.ts';
import { registerRolloutMetrics } from './report/metrics.ts';
import { findReplacement } from './report/replacement.ts';
import { RolloutController } from './rollout-controller.ts';

interface WorkloadsSettings extends GrantSettings {
  readonly healing: { readonly enabled: boolean };
  readonly kubernetes: { readonly watch: WatchedNamespaces };
}

export interface WorkloadsDeps extends Timing {
  readonly settings: WorkloadsSettings;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly kube: Pick<KubeClient, 'json' | 'stream'>;
  readonly policy: Policy & Injections;
  readonly confirmPods: ConfirmPods;
  readonly vault: VaultClient;
  /** Asks Vault whether the controllers can use it. */
  readonly hasVault: () => Promise<boolean>;
  /** Takes a permit of Vault's rate limit for a check of this path. */
  readonly mayCheck: (path: string) => boolean;
  /** Whether the controllers have found that the token of the pod with this UID no longer exists. */
  readonly isTokenGone: (uid: string) => boolean;
  readonly write: (notice: PodNotice) => void;
  /** Is called in each round for a pod that is obsolete, and once when it no longer is. */
  readonly onObsolete: (uid: string, why: Ineligible | undefined) => void;
}

/** Every controller follows the pods, and only the leader replaces any. */
export interface Workloads extends Disposable {
  /** Undefined without `rollouts.enabled`. */
  readonly rollouts: RolloutController | undefined;
  readonly obsoletePods: ObsoletePods;
  take(event: PodEvent): void;
  readonly takeReport: (report: DeliveryReport) => void;
  lead(term: Term): void;
  /** What the warning about a missed or obsolete pod should advise. Undefined without `healing.enabled`. */
  readonly remedyFor: (uid: string) => Remedy | undefined;
  /** What becomes of a pod whose secret is running out: undefined if nothing has to, and `unknown` until the leader has looked. */
  readonly replacementOf: (uid: string) => Replacement | 'unknown' | undefined;
}

export function startWorkloads(deps: WorkloadsDeps): Workloads {
  const { settings, clock, policy } = deps;
  const obsoletePods = new ObsoletePods({ clock, policy, onVerdict: deps.onObsolete });
  const initImages = new InitImages(clock, obsoletePods);
  const logins = new Logins(clock);
  const account = new BudgetAccount(clock, (namespace) => rollouts?.sharesIn(namespace) ?? []);
  const shared: SharedDeps = { ...deps, initImages, logins, account };
  const rollouts = settings.rollouts.enabled ? startRollouts(shared) : undefined;
  const healer = settings.healing.enabled
    ? startHealing(shared, obsoletePods, rollouts)
    : undefined;
  const workers = [obsoletePods, rollouts, healer].filter((worker) => worker !== undefined);
  const followers = [initImages, logins, ...workers];
  return {
    rollouts,
    obsoletePods,
    take(event) {
      for (const follower of followers) follower.take(event);
    },
    takeReport: (report) => logins.takeReport(report),
    lead(term) {
      for (const worker of workers) worker.lead(term);
    },
    remedyFor: (uid) => healer?.remedyFor(uid),
    replacementOf: (uid) => rollouts && findReplacement(uid, rollouts, healer),
    [Symbol.dispose]() {
      for (const worker of workers) worker[Symbol.dispose]();
    },
  };
}

interface SharedDeps extends WorkloadsDeps {
  readonly initImages: InitImages;
  readonly logins: Logins;
  readonly account: BudgetAccount;
}

function startRollouts(deps: SharedDeps): RolloutController {
  const { settings, metrics } = deps;
  const rollouts = new RolloutController({
    ...deps,
    watch: settings.kubernetes.watch,
    intervalMs: settings.rollouts.intervalMs,
    hasHealing: settings.healing.enabled,
    onStart: (cause) => metrics.rollouts.started.inc({ cause }),
  });
  registerRolloutMetrics(metrics, rollouts);
  return rollouts;
}

const COUNTER_BY_CAUSE = {
  missed: 'replacedPods',
  obsolete: 'replacedObsoletePods',
  expiry: 'replacedExpiringPods',
  revocation: 'replacedExpiringPods',
  change: 'replacedFailedPods',
  correction: 'replacedFailedPods',
} as const satisfies Record<Cause, keyof Metrics['delivery']>;

function startHealing(
  deps: SharedDeps,
  obsoletePods: ObsoletePods,
  rollouts: RolloutController | undefined,
): Healer {
  return new Healer({
    ...deps,
    obsoletePods: () => obsoletePods.found(),
    deadlines: () => rollouts?.deadlines() ?? new Map(),
    corrections: () => rollouts?.corrections() ?? new Map(),
    checkNamedVersions: async (uid, signal) =>
      (await rollouts?.checkNamedVersions(uid, signal)) ?? 'readable',
    onOutdated: (workload) => rollouts?.refetch(workload),
    onReplace: (cause) => deps.metrics.delivery[COUNTER_BY_CAUSE[cause]].inc(),
  });
}

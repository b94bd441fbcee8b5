import type { ReportDeps } from '../../controller/delivery/reporters/pod-reports.ts';
import type { KeepAlive } from '../../controller/tokens/keep-alive.ts';
import {
  startWorkloads,
  type Workloads,
  type WorkloadsDeps,
} from '../../controller/workloads/workloads.ts';
import type { ControllerContext } from './context.ts';
import type { ControllerVault } from './vault.ts';

/** Rolls workloads out and heals their pods, while this controller leads. */
export function manageWorkloads(
  context: ControllerContext,
  vault: ControllerVault,
  tokens: KeepAlive | undefined,
  others: Pick<WorkloadsDeps, 'policy' | 'write' | 'onObsolete'>,
): Workloads {
  return startWorkloads({
    ...context,
    ...others,
    vault: vault.client,
    hasVault: () => vault.contact.confirmUsable(),
    mayCheck: (path) => vault.throttle.takePermit('secrets', path),
    isTokenGone: (uid) => tokens?.isGone(uid) ?? false,
  });
}

/** A delivery shows whether a new pod can log in, and its warnings say what healing does about the pod. */
export function reportsOfDelivery(
  report: ReportDeps['report'],
  policy: ReportDeps['policy'],
  workloads: Workloads,
): Omit<ReportDeps, 'clock'> {
  return {
    policy,
    healingRemedy: workloads.remedyFor,
    report(one) {
      workloads.takeReport(one);
      report(one);
    },
  };
}

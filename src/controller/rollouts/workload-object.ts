/** Reads the settings of a workload's object that both rollouts and healing go by. */
import { parseBoolean } from '../../shared/base/user-text.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type {
  DaemonSet,
  Deployment,
  Job,
  ObjectMeta,
  StatefulSet,
} from '../../shared/wire/kubernetes.ts';
import type { ArgoRollout } from './argo-rollout.ts';

/** Has the fields of all kinds. */
export type Workload = ArgoRollout & {
  readonly metadata?: ObjectMeta;
  readonly spec?: Partial<Deployment['spec'] & StatefulSet['spec'] & Job['spec']>;
  readonly status?: Partial<
    Deployment['status'] & StatefulSet['status'] & DaemonSet['status'] & Job['status']
  >;
};

/** The annotation also counts in the pod template, and with a mistyped value, because its author wants to say no. */
export function isExempt({ metadata, spec }: Workload): boolean {
  return [metadata, spec?.template?.metadata].some((one) => {
    const value = one?.annotations?.[ANNOTATION.keepPods];
    return value !== undefined && parseBoolean(value) !== false;
  });
}

/** The number of replicas, or of nodes for a DaemonSet. */
export function desiredPodsOf({ spec, status }: Workload): number {
  return spec?.replicas ?? status?.desiredNumberScheduled ?? 1;
}

/** How many ready pods a rollout stops before a new one is ready. */
export function maxUnavailableOf(kind: string, workload: Workload): number {
  const { strategy, updateStrategy } = workload.spec ?? {};
  const desired = desiredPodsOf(workload);
  const scaled = (value: string | number, round: (share: number) => number) =>
    typeof value === 'number' ? value : round((Number.parseInt(value, 10) * desired) / 100);

  if ((strategy ?? updateStrategy)?.type === 'Recreate') return desired;
  const ofOrdinalOrNode = updateStrategy?.rollingUpdate?.maxUnavailable ?? 1;
  if (kind === 'StatefulSet') return Math.max(1, scaled(ofOrdinalOrNode, Math.floor));
  if (kind === 'DaemonSet') return scaled(ofOrdinalOrNode, Math.ceil);
  // Blue-green, and a canary with a traffic router, keep the stable pods until the new ones are ready.
  const canary = strategy?.canary?.trafficRouting ? undefined : strategy?.canary;
  const rolling = strategy?.rollingUpdate ?? canary;
  if (rolling === undefined) return 0;
  const canSurge = scaled(rolling.maxSurge ?? '25%', Math.ceil) > 0;
  return Math.max(canSurge ? 0 : 1, scaled(rolling.maxUnavailable ?? '25%', Math.floor));
}

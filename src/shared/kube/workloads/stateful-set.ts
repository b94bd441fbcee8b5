import type { StatefulSet } from '../../wire/kubernetes.ts';
import { isStatusCurrent, kubectlRollout, scaled, type WorkloadKind } from './workload-kind.ts';

export const STATEFUL_SET: WorkloadKind<StatefulSet> = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  resource: 'statefulsets',
  revisionLabel: 'controller-revision-hash',
  replacesInPlace: true,
  needsQuorum: true,
  decode(statefulSet) {
    const { spec, status } = statefulSet;
    const { replicas = 1, updateStrategy: { type, rollingUpdate } = {} } = spec ?? {};
    const { maxUnavailable = 1, partition } = rollingUpdate ?? {};
    const ordinal = partition && partition + (spec?.ordinals?.start ?? 0);
    const facts = {
      desiredPods: replicas,
      existingPods: status?.replicas,
      podsWithTemplate: status?.updatedReplicas,
      maxUnavailable: Math.max(1, Math.floor(scaled(maxUnavailable, replicas))),
      isOrdered: spec?.podManagementPolicy !== 'Parallel',
      ...(ordinal && { partition: { ordinal, revision: status?.currentRevision } }),
    };
    // The types don't have this newer strategy yet.
    if (String(type) === 'Recreate')
      return { ...facts, maxUnavailable: replicas, blockedBy: 'recreate' };
    if (type === 'OnDelete') {
      const revision = isStatusCurrent(statefulSet) ? status?.updateRevision : undefined;
      const templateLabel = ['controller-revision-hash', revision] as const;
      return { ...facts, blockedBy: 'on-delete', updatesOnDelete: true, templateLabel };
    }
    return partition ? { ...facts, blockedBy: 'partition' } : facts;
  },
  commands: (name, namespace) => ({
    ...kubectlRollout(`statefulset/${name} -n ${namespace}`),
    // The hash in a pod's label already begins with the StatefulSet's name.
    revisionNumber: (hash) => [`controllerrevision ${hash}`, '.revision'],
  }),
};

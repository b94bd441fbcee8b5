import type { DaemonSet } from '../../wire/kubernetes.ts';
import { kubectlRollout, scaled, type WorkloadKind } from './workload-kind.ts';

export const DAEMON_SET: WorkloadKind<DaemonSet> = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  resource: 'daemonsets',
  revisionLabel: 'controller-revision-hash',
  replacesInPlace: true,
  isBoundToNode: true,
  decode({ metadata, spec, status }) {
    const { type, rollingUpdate } = spec?.updateStrategy ?? {};
    const nodes = status?.desiredNumberScheduled ?? 1;
    // The status names no revision. The API server counts the templates here, and the DaemonSet labels its pods with that.
    const generation = metadata?.annotations?.['deprecated.daemonset.template.generation'];
    return {
      desiredPods: nodes,
      existingPods: status?.currentNumberScheduled,
      podsWithTemplate: status?.updatedNumberScheduled,
      maxUnavailable: Math.ceil(scaled(rollingUpdate?.maxUnavailable ?? 1, nodes)),
      ...(type === 'OnDelete' && {
        blockedBy: 'on-delete',
        updatesOnDelete: true,
        templateLabel: ['pod-template-generation', generation],
      }),
    };
  },
  commands: (name, namespace) => ({
    ...kubectlRollout(`daemonset/${name} -n ${namespace}`),
    revisionNumber: (hash) => [`controllerrevision ${name}-${hash}`, '.revision'],
  }),
};

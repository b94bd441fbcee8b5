import { PAUSE } from '../../e2e/cluster/node-images.ts';
import { byInjector, byUs } from './peers/pods.ts';

/**
 * Which pods are started. The first three find a secret in a file: from the sidecar, from the init container with
 * rollouts, and from the Vault Agent Injector. The floor has an init container that exits at once.
 */
export type PodKind = 'sidecar' | 'rollout' | 'injector' | 'floor';

/** What is read of the quick start's Deployment. */
export interface Template {
  readonly spec: {
    readonly initContainers: readonly [object];
    readonly containers: readonly [object];
    readonly securityContext: object;
  };
}

/** What the pods of a kind have of their own. */
export interface Own {
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly spec?: object;
}

/** The label of all pods that are measured, by which they are deleted. */
export const LABEL = { name: 'kubernetes-vault-bench', value: 'pod' } as const;

/** An image out of one file names no user. */
const USER = 65_532;
/** About the least that a program of the init container's image can do. */
const ENDS_AT_ONCE = { command: ['/usr/bin/node', '--version'], env: [], ports: [] };

/** The pod, as it is posted. Its app does nothing: what it did at its start would be measured, too. */
export function podOf(kind: PodKind, name: string, template: Template): object {
  const { spec } = template;
  const app = { ...spec.containers[0], image: PAUSE };
  const own = ownOf(kind, template, { ...app, volumeMounts: [] });
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      labels: { ...own.labels, [LABEL.name]: LABEL.value },
      annotations: own.annotations ?? {},
    },
    spec: {
      ...spec,
      terminationGracePeriodSeconds: 1,
      securityContext: { ...spec.securityContext, runAsUser: USER },
      containers: [app],
      ...own.spec,
    },
  };
}

function ownOf(kind: PodKind, { spec }: Template, bareApp: object): Own {
  const [init] = spec.initContainers;
  const bare = { initContainers: [], containers: [bareApp], volumes: [] };
  switch (kind) {
    case 'floor':
      return { spec: { initContainers: [{ ...init, ...ENDS_AT_ONCE }] } };
    case 'sidecar':
    case 'rollout':
      return { annotations: byUs(kind), spec: bare };
    case 'injector':
      return byInjector(bare);
  }
}

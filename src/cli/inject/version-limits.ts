/** Finds what an injected pod needs from Kubernetes, because an older API server refuses it with an error that names no version. */
import { text } from '../../shared/base/json.ts';
import { variableOrigins } from '../../shared/kube/kubelet-versions.ts';
import { type Feature, FIRST_MINOR, isTooOldFor } from '../../shared/kube/versions.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import { A_REAL_SECRET } from '../../shared/wire/from-vault.ts';
import type { PodTemplate } from '../../shared/wire/kubernetes.ts';

/** Something that a pod uses, and that not every cluster has. */
export interface Need {
  readonly feature: Feature;
  readonly what: string;
  readonly instead: string;
}

const NEEDS = {
  'vault-env': {
    feature: 'variables',
    what: 'vault-env',
    instead: `ask for files with vault-secrets, or use ${A_REAL_SECRET}`,
  },
  secretKeyRef: {
    feature: 'variables',
    what: 'a secretKeyRef to a virtual Secret',
    instead: `mount that Secret as a volume, or use ${A_REAL_SECRET}`,
  },
  rollout: {
    feature: 'rollouts',
    what: 'vault-on-change: rollout',
    instead: 'use vault-on-change: restart instead',
  },
  sidecar: {
    feature: 'sidecars',
    what: 'the sidecar that renews secrets',
    instead:
      'set vault-renew: "false" and no vault-on-change, or agent-pre-populate-only: "true" with the annotations of the Vault Agent Injector',
  },
} as const satisfies Record<string, Need>;

/** @param pod a pod or pod template to which the policies have added our container */
export function needsOf({ metadata, spec }: PodTemplate): Need[] {
  const onChange = text(metadata?.annotations?.[ANNOTATION.onChange]);
  const hasSidecar = spec?.initContainers?.some(
    ({ name, restartPolicy }) =>
      restartPolicy === 'Always' && text(name)?.startsWith('kubernetes-vault'),
  );
  return [
    ...[...variableOrigins(spec)].map((origin) => NEEDS[origin]),
    ...(onChange?.trim() === 'rollout' ? [NEEDS.rollout] : []),
    ...(hasSidecar ? [NEEDS.sidecar] : []),
  ];
}

/** Returns one message for each need that this version does not meet. */
export function unmetNeeds(needs: readonly Need[], version: string | undefined): string[] {
  return needs
    .filter(({ feature }) => isTooOldFor(feature, version))
    .map(
      ({ feature, what, instead }) =>
        `${what} needs Kubernetes 1.${FIRST_MINOR[feature]}, and the cluster has ${version}: ${instead}`,
    );
}

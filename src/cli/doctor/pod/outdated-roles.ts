/** The pods that keep a role although the access file now gives them another one. */
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import {
  describeOutdatedRole,
  RECREATE_FOR_ROLE,
} from '../../../shared/wire/problems/outdated-role.ts';
import { accessIn, type KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { about, type Finding } from '../finding.ts';
import { firstOf } from '../vault/vault-settings.ts';

/** A pod that names its role has chosen it, and a new pod would get the same. */
export function whyRoleIsOutdated(
  pod: PodFacts,
  json: Pod,
  setup: KnownSetup | undefined,
): string | undefined {
  const namesRole = Boolean(json.metadata?.annotations?.[ANNOTATION.approle]);
  if (setup === undefined || namesRole || pod.deleting) return undefined;
  return describeOutdatedRole(pod, accessIn(setup));
}

/** @param pods as `NAMESPACE/NAME` */
export function checkOutdatedRoles(pods: readonly string[]): Finding[] {
  if (pods.length === 0) return [];
  const reason = `access.yaml now gives these pods another role than the one that they were created with: ${firstOf(pods)}`;
  return [about('pods.roles').warning(reason, `for each, ${RECREATE_FOR_ROLE}`)];
}

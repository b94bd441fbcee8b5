import type { ControllerSettings } from '../../shared/config/settings.ts';
import { podScope } from '../../shared/kube/follow-pods.ts';
import { groupOf } from '../../shared/wire/access.ts';

interface Settings extends Pick<ControllerSettings, 'kubernetes'> {
  readonly namespaceRoles: NonNullable<ControllerSettings['namespaceRoles']>;
}

/** Returns whether a namespace's pods get its role, which its VaultSecrets then get too. */
export function servedNamespaces({
  kubernetes,
  namespaceRoles: { namespaces, groups },
}: Settings): (namespace: string) => boolean {
  const watched = podScope(kubernetes.watch);
  return (namespace) => {
    if (namespace === kubernetes.serviceNamespace || namespace === 'kube-system') return false;
    const isListed = namespaces.some(({ matches }) => matches.test(namespace));
    return watched.includes(namespace) && (isListed || groupOf(groups, namespace) !== undefined);
  };
}

import { sanitize } from '../base/sanitize.ts';
import type { ControllerSettings } from '../config/settings.ts';
import { namespacePath } from '../wire/vault-address.ts';
import type { SecretVersion, VersionReport } from '../wire/versions.ts';

export interface GrantSettings extends Pick<ControllerSettings, 'namespaceRoles' | 'rollouts'> {
  readonly vault: Pick<ControllerSettings['vault'], 'namespace'>;
}

export interface GrantedVersion extends SecretVersion {
  /** What the leader asks Vault for, such as `secret/metadata/shop/api`. */
  readonly metadataPath: string;
}

const NOT_NORMAL = /(?:^|\/)\.{0,2}(?:\/|$)/;

/**
 * The secrets of a report that the leader may ask Vault about for this namespace. A report is the tenant's text: without
 * this limit, a tenant could learn when the secrets of others change.
 */
export function grantedVersions(
  settings: GrantSettings,
  namespace: string,
  { versions, vaultNamespace }: VersionReport,
): GrantedVersion[] {
  const child = childNamespace(settings.vault.namespace ?? '', vaultNamespace);
  if (child === undefined) return [];
  const prefixes = prefixesOf(settings, namespace);
  return versions.flatMap((one) => {
    const mount = child + one.mount;
    const path = mount + one.name;
    const isNormal = mount.endsWith('/') && !NOT_NORMAL.test(path) && sanitize(path) === path;
    const isGranted = prefixes.some((prefix) => `${path}/`.startsWith(`${prefix}/`));
    const metadataPath = `${mount}metadata/${one.name}`;
    return isNormal && isGranted ? { ...one, mount, metadataPath } : [];
  });
}

function prefixesOf({ namespaceRoles, rollouts }: GrantSettings, namespace: string): string[] {
  const ownFolder = namespaceRoles && {
    namespaces: namespaceRoles.namespaces,
    prefixes: [`${namespaceRoles.folder}/${namespace}`],
  };
  return [...rollouts.paths, ...(ownFolder ? [ownFolder] : [])]
    .filter(({ namespaces }) => namespaces.some(({ matches }) => matches.test(namespace)))
    .flatMap(({ prefixes }) => prefixes);
}

/** The way from the controllers' Vault namespace to the pod's, such as `team/` or ''. Undefined if it is not below it. */
function childNamespace(ours: string, theirs = ours): string | undefined {
  const [parent = '', child = ''] = [ours, theirs]
    .map(namespacePath)
    .map((one) => one && `${one}/`);
  return child.startsWith(parent) ? child.slice(parent.length) : undefined;
}

import type { Pattern } from '../../shared/base/pattern.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import { namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import type { Revision } from '../../shared/wire/revision-record.ts';
import { namespacePath } from '../../shared/wire/vault-address.ts';
import type { SecretVersion, VersionReport } from '../../shared/wire/versions.ts';

export interface GrantSettings extends Pick<ControllerSettings, 'namespaceRoles' | 'rollouts'> {
  readonly vault: Pick<ControllerSettings['vault'], 'namespace'>;
}

export interface GrantedVersion extends SecretVersion {
  /** The Vault path that the leading controller polls for new versions, such as `secret/metadata/shop/api`. */
  readonly metadataPath: string;
  /** The mount and name as the pod has reported them. Unlike `mount`, it lacks the prefix of the pod's Vault namespace. */
  readonly path: string;
}

/** Matches a path with an empty, `.` or `..` segment, which could lead outside of a granted prefix. */
const UNSAFE_SEGMENT = /(?:^|\/)\.{0,2}(?:\/|$)/;

/**
 * A pod reports which versions of which KV secrets it uses. This returns only the secrets whose paths the configuration
 * grants to the pod's Kubernetes namespace. A tenant can write anything in a report, so without this filter it could
 * find out when other tenants' secrets change.
 */
export function grantedVersions(
  settings: GrantSettings,
  namespace: string,
  { versions, vaultNamespace }: Pick<VersionReport, 'versions' | 'vaultNamespace'>,
): GrantedVersion[] {
  const namespacePrefix = relativeVaultNamespace(settings.vault.namespace ?? '', vaultNamespace);
  if (namespacePrefix === undefined) return [];
  const granted = grantedPaths(settings, namespace);
  return versions.flatMap((secret) => {
    const mount = namespacePrefix + secret.mount;
    const path = mount + secret.name;
    const isSafe = mount.endsWith('/') && !UNSAFE_SEGMENT.test(path) && sanitize(path) === path;
    const isGranted = granted.some((one) =>
      one.endsWith('/*') ? path.startsWith(one.slice(0, -1)) : path === one,
    );
    const metadataPath = `${mount}metadata/${secret.name}`;
    return isSafe && isGranted
      ? { ...secret, mount, metadataPath, path: secret.mount + secret.name }
      : [];
  });
}

/** The same for the secrets in a revision's record, which a tenant can edit too. */
export function grantedInRecord(
  settings: GrantSettings,
  namespace: string,
  revision: Revision,
): GrantedVersion[] {
  const versions = revision.versions.flatMap(({ path, ...version }) => {
    const mount = revision.mounts.find((one) => path.startsWith(one));
    return mount ? { ...version, mount, name: path.slice(mount.length), isOptional: false } : [];
  });
  return grantedVersions(settings, namespace, { versions, vaultNamespace: undefined });
}

/** Returns the secrets that a namespace may follow, and its folders with `/*` at their ends. */
function grantedPaths({ namespaceRoles, rollouts }: GrantSettings, namespace: string): string[] {
  const applies = ({ namespaces }: { readonly namespaces: readonly Pattern[] }) =>
    namespaces.some(({ matches }) => matches.test(namespace));
  const configured = rollouts.paths
    .filter(applies)
    .flatMap(({ prefixes }) => prefixes.flatMap((prefix) => [prefix, `${prefix}/*`]));
  if (namespaceRoles === undefined || !applies(namespaceRoles)) return configured;
  const folder = namespaceFolder(namespaceRoles.folder, namespace);
  const granted = namespaceRoles.grants
    .filter(({ namespaces }) => namespaces.includes(namespace))
    .flatMap(({ read }) => read);
  return [...configured, folder, `${folder}/*`, ...granted];
}

/**
 * Returns the pod's Vault namespace relative to that of the controllers, such as `team/`, or '' if they are the same.
 * Returns undefined if the pod's namespace is outside of the controllers' namespace.
 */
function relativeVaultNamespace(
  controllerNamespace: string,
  podNamespace = controllerNamespace,
): string | undefined {
  const [parent = '', child = ''] = [controllerNamespace, podNamespace]
    .map(namespacePath)
    .map((path) => path && `${path}/`);
  return child.startsWith(parent) ? child.slice(parent.length) : undefined;
}

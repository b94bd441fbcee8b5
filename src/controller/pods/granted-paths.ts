import { compact } from '../../shared/base/compact.ts';
import type { Pattern } from '../../shared/base/pattern.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import { groupOf, reachOf } from '../../shared/wire/access.ts';
import type { Revision } from '../../shared/wire/revision-record.ts';
import { namespacePath } from '../../shared/wire/vault-address.ts';
import {
  type LeaseMark,
  leaseListPath,
  type SecretVersion,
  type VersionReport,
} from '../../shared/wire/versions.ts';
import type { HeldSecrets } from './held-secrets.ts';

export interface GrantSettings extends Pick<ControllerSettings, 'namespaceRoles' | 'rollouts'> {
  readonly vault: Pick<ControllerSettings['vault'], 'namespace' | 'url'>;
}

export interface GrantedVersion extends SecretVersion {
  /** The Vault path that the leading controller polls for new versions, such as `secret/metadata/shop/api`. */
  readonly metadataPath: string;
  /** The mount and name as the pod has reported them. Unlike `mount`, it lacks the prefix of the pod's Vault namespace. */
  readonly path: string;
}

export interface GrantedLease extends LeaseMark {
  /** The Vault path that lists the lease, such as `sys/leases/lookup/database/creds/web/`. */
  readonly listPath: string;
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
    const { name, version, createdAt, isOptional } = secret;
    const mount = namespacePrefix + secret.mount;
    const metadataPath = `${mount}metadata/${name}`;
    return mount.endsWith('/') && isAmong(granted, mount + name)
      ? { mount, name, version, createdAt, isOptional, metadataPath, path: secret.mount + name }
      : [];
  });
}

/** The same for the versions that the pod's paths name. Undefined if it names none, as most pods do. */
export function grantedNamedVersions(
  settings: GrantSettings,
  namespace: string,
  { namedVersions: versions, vaultNamespace }: VersionReport,
): GrantedVersion[] | undefined {
  return versions && grantedVersions(settings, namespace, { versions, vaultNamespace });
}

/** The same for the pod's leases, for which `rollouts.leaseMounts` counts too. */
export function grantedLeases(
  settings: GrantSettings,
  namespace: string,
  held: HeldSecrets,
): GrantedLease[] {
  const marks = held.report?.leaseMarks;
  if (marks === undefined) return [];
  const prefix = vaultNamespaceOfLeases(settings, held);
  if (prefix === undefined) return [];
  const granted = grantedPaths(settings, namespace);
  const isInLeaseMount = (path: string) =>
    settings.rollouts.leaseMounts.some((mount) => mount === mountOfOwnRole(namespace, path));
  return marks
    .filter(({ path }) => isAmong(granted, prefix + path) || isInLeaseMount(prefix + path))
    .map((mark) => ({ ...mark, listPath: prefix + leaseListPath(mark.path) }));
}

/**
 * Returns the Vault namespace of the pod's leases relative to that of the controllers, or undefined if they can't reach
 * it. Each cluster of Vault lists only its own leases, so the pod must use that of the controllers.
 */
export function vaultNamespaceOfLeases(
  { vault }: GrantSettings,
  { report, ownVaultUrl }: HeldSecrets,
): string | undefined {
  if (ownVaultUrl !== undefined && ownVaultUrl !== vault.url.href) return undefined;
  return relativeVaultNamespace(vault.namespace ?? '', report?.vaultNamespace);
}

/**
 * Returns the mount of a path of the form `MOUNT/creds/NAMESPACE.APP`, and undefined for any other path. The name of a
 * Kubernetes namespace has no dot, so such a role belongs to exactly one namespace.
 */
export function mountOfOwnRole(namespace: string, path: string): string | undefined {
  const [, mount, owner] = /^(.+)\/creds\/([^./]+)(?:\.[\w@-]+)+$/.exec(path) ?? [];
  return owner === namespace ? mount : undefined;
}

function isAmong(granted: readonly string[], path: string): boolean {
  const isSafe = !UNSAFE_SEGMENT.test(path) && sanitize(path) === path;
  const covers = (one: string) =>
    one.endsWith('/*') ? path.startsWith(one.slice(0, -1)) : path === one;
  return isSafe && granted.some(covers);
}

/** Like `grantedVersions`, for the secrets in a revision's record, which a tenant can edit too. */
export function grantedInRecord(
  settings: GrantSettings,
  namespace: string,
  revision: Revision,
): GrantedVersion[] {
  const versions = revision.versions.flatMap(({ path, ...version }) => {
    const mount = revision.mounts.find((one) => path.startsWith(one));
    return mount ? { ...version, mount, name: path.slice(mount.length), isOptional: false } : [];
  });
  return compact(grantedVersions(settings, namespace, { versions, vaultNamespace: undefined }));
}

/** Returns the secrets that a namespace may follow, and its folders with `/*` at their ends. */
function grantedPaths({ namespaceRoles, rollouts }: GrantSettings, namespace: string): string[] {
  const applies = ({ namespaces }: { readonly namespaces: readonly Pattern[] }) =>
    namespaces.some(({ matches }) => matches.test(namespace));
  const configured = rollouts.paths
    .filter(applies)
    .flatMap(({ prefixes }) => prefixes.flatMap((prefix) => [prefix, `${prefix}/*`]));
  if (namespaceRoles === undefined) return configured;
  if (!applies(namespaceRoles) && !groupOf(namespaceRoles.groups, namespace)) return configured;
  const { folder, read, write } = reachOf(namespaceRoles, namespace);
  return [...configured, folder, `${folder}/*`, ...read, ...write];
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

/** What the commands assume about the cluster and the installation that the manifests are meant for. */
import { text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { inputOf } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import type { Permissions } from './permissions.ts';

/** Where the chart is installed. */
export interface Target {
  readonly namespace: string;
  /** Whether `namespace` is only the kubeconfig's or the default, because the user has specified none. */
  readonly isNamespaceAssumed?: boolean | undefined;
  readonly kubeVersion?: string | undefined;
  readonly controllerNamespace?: string | undefined;
  /** The layout of the namespaces' folders in Vault. */
  readonly folder?: string | undefined;
  /** What the pods' roles can use, if that is known. */
  readonly permissions?: Permissions | undefined;
  /** Whether `--vault` has asked for the permissions in vain. */
  readonly hidesPermissions?: boolean | undefined;
  /** The installation's `injection.env`. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

/** A chart usually writes the release's namespace into its objects, so there a matching one counts as assumed too. */
export function hasAssumedNamespace(object: ManifestObject, target: Target): boolean {
  if (!target.isNamespaceAssumed) return false;
  const own = text(object.metadata?.namespace);
  return own === undefined || (own === target.namespace && inputOf(object)?.kind === 'chart');
}

/** Begins any advice that is wrong if the namespace is. */
export function namespaceAssumption({ namespace }: Target): string {
  return `the check assumes the namespace ${sanitize(namespace)}. If Argo CD, Flux or your deployment command sets another one, specify it with -n`;
}

export const DEFAULT_LAYOUT = 'secret/apps';

/** What `./` means in a namespace, for a pod that names no role. */
export function folderIn(
  { folder = DEFAULT_LAYOUT, permissions }: Omit<Target, 'namespace'>,
  namespace: string,
): string {
  return permissions?.homeOf(namespace).folder ?? namespaceFolder(folder, namespace);
}

export const CONTROLLER_NAMESPACE = 'kubernetes-vault';

/** The admission policy skips these namespaces. */
export function isLeftAlone({
  namespace,
  controllerNamespace = CONTROLLER_NAMESPACE,
}: Target): boolean {
  return namespace === 'kube-system' || namespace === controllerNamespace;
}

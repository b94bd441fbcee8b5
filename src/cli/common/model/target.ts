/** What the commands assume about the cluster and the installation that the manifests are meant for. */

/** Where the chart is installed. */
export interface Target {
  readonly namespace: string;
  readonly kubeVersion?: string | undefined;
  readonly controllerNamespace?: string | undefined;
  /** The layout of the namespaces' folders in Vault. */
  readonly folder?: string | undefined;
  /** The installation's `injection.env`. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

export const DEFAULT_LAYOUT = 'secret/apps';

export const CONTROLLER_NAMESPACE = 'kubernetes-vault';

/** The admission policy skips these namespaces. */
export function isLeftAlone({
  namespace,
  controllerNamespace = CONTROLLER_NAMESPACE,
}: Target): boolean {
  return namespace === 'kube-system' || namespace === controllerNamespace;
}

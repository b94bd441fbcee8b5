/** Tells an installation that another tool manages, which would undo a run of Helm or be broken by it. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import { CONTROLLERS_ACCOUNT } from '../common/access/plan.ts';
import { type Installation, ignoreUnreadable } from '../common/configure/installation.ts';

export type Manager =
  /** Without a release, nothing shows an installation yet. */
  | { readonly kind: 'helm'; readonly release: string | undefined }
  | { readonly kind: 'other'; readonly name: string };

/** Each pattern matches a label, an annotation or a field manager. */
const TOOLS = {
  Flux: /^(?:helm|kustomize)(?:\.toolkit\.fluxcd\.io\/|-controller$)/,
  'Argo CD':
    /^argocd\.argoproj\.io\/(?:tracking-id|instance)$|^argocd-(?:application-)?controller$/,
  Fleet: /^objectset\.rio\.cattle\.io\/|^fleetagent$/,
  Terraform: /^terraform-provider-helm/i,
  Pulumi: /^pulumi-/,
};

export async function findManager(
  client: KubeClient,
  namespace: string,
  installation: Installation | undefined,
): Promise<Manager> {
  const object =
    installation?.settings.namespace === namespace
      ? installation.deployment
      : await ownAccount(client, namespace);
  if (object === undefined) return { kind: 'helm', release: undefined };
  const { labels = {}, annotations = {}, managedFields = [] } = object.metadata ?? {};
  const marks = [
    ...Object.keys({ ...labels, ...annotations }),
    ...managedFields.map(({ manager = '' }) => manager),
  ];
  const [tool] =
    Object.entries(TOOLS).find(([, pattern]) => marks.some((mark) => pattern.test(mark))) ?? [];
  const release = annotations['meta.helm.sh/release-name'];
  if (tool === undefined && release !== undefined) return { kind: 'helm', release };
  return { kind: 'other', name: tool ?? 'kustomize or kubectl' };
}

/** The controllers' service account shows the manager even if their Deployment has been deleted. */
async function ownAccount(client: KubeClient, namespace: string): Promise<KubeObject | undefined> {
  const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${CONTROLLERS_ACCOUNT}`;
  const account = await client
    .json<KubeObject>({ name: "get the controllers' service account", path })
    .catch(ignoreUnreadable);
  return account?.metadata?.labels?.['app'] === 'kubernetes-vault' ? account : undefined;
}

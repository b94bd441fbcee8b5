/** The message about a kubelet that is too old for variables. The init container writes it, and so does the leader. */

/** How a pod asks for variables: with the annotation, or with a reference to a virtual Secret. */
export type VariableOrigin = 'vault-env' | 'secretKeyRef';

/** An older kubelet leaves a `fileKeyRef` empty. With its alpha gate EnvFiles, 1.34 keeps the quotes around the value. */
export const FIRST_KUBELET_WITH_VARIABLES = 35;

const NEEDS = `needs kubelet 1.${FIRST_KUBELET_WITH_VARIABLES}, and this node has`;

/**
 * Says what is wrong and what to use instead, or returns undefined if the version is new enough or cannot be read.
 * @param version from a Node, such as `v1.34.3-eks-1`, or from the User-Agent of a probe, such as `kube-probe/1.34`
 */
export function oldKubeletProblem(
  version: string | undefined,
  origin: VariableOrigin,
): string | undefined {
  const minor = Number(/^(?:v|kube-probe\/)1\.(\d{1,2})\b/.exec(version ?? '')?.[1]);
  if (!(minor < FIRST_KUBELET_WITH_VARIABLES)) return undefined;
  return origin === 'vault-env'
    ? `vault-env ${NEEDS} 1.${minor}: upgrade the node, or ask for files with vault-secrets`
    : `a secretKeyRef to Vault ${NEEDS} 1.${minor}: upgrade the node, or mount the Secret as a volume`;
}

export const OLDER_CLUSTERS_GUIDE = 'docs/how-to/older-clusters.md';

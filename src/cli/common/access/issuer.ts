/** What `apply` and the Terraform file both assume about the issuer of a cluster's service account tokens. */
import type { SetupPlan } from './plan.ts';

/** In another cluster, where Vault may run, such a name means that other cluster. */
export const IN_CLUSTER = /^https:\/\/kubernetes(?:\.default(?:\.svc(?:\.[^/]*)?)?)?(?::\d+)?\/?$/;

/** All that Kubernetes signs with, so that a new key may be of another type. */
export const ALGORITHMS = ['RS256', 'ES256', 'ES384', 'ES512'];

/**
 * Whether Vault should fetch the keys from the issuer. There is no fallback to a copy: a wrong choice of discovery shows
 * at once, but a wrong choice of a copy only when the cluster rotates its keys.
 */
export function usesDiscovery({
  cluster,
  copyKeys,
}: Pick<SetupPlan, 'copyKeys'> & { readonly cluster: { readonly issuer: string } }): boolean {
  return !copyKeys && /^https?:\/\//.test(cluster.issuer) && !IN_CLUSTER.test(cluster.issuer);
}

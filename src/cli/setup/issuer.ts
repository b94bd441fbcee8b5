/** What the script and the Terraform file both assume about the issuer of a cluster's service account tokens. */

/** In another cluster, where Vault may run, such a name means that other cluster. */
export const IN_CLUSTER = /^https:\/\/kubernetes(?:\.default(?:\.svc(?:\.[^/]*)?)?)?(?::\d+)?\/?$/;

/** All that Kubernetes signs with, so that a new key may be of another type. */
export const ALGORITHMS = ['RS256', 'ES256', 'ES384', 'ES512'];

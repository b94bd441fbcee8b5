/** The figures of the rig, which the benchmark's report names too. */

export const REPLICAS = 2;
export const START_SECONDS = 20;
/** The max TTL of a database user. A rolling update must fit into its last third, on a busy machine too. */
export const LEASE_SECONDS = 360;
/** How often a KV secret is read again. It is the least that an installation allows by default. */
export const REFRESH_SECONDS = 30;
export const REQUESTS_A_SECOND = 5;
export const TIMEOUT_SECONDS = 10;

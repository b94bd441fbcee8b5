import { Counter, Gauge, Histogram, type Metric, Registry } from 'prom-client';

/**
 * All metrics. docs/reference/metrics.md lists them.
 *
 * prom-client identifies a series by the text `name:value,name:value,` with the names in alphabetical order, and escapes
 * nothing in it. Two series can therefore merge if two of their labels hold arbitrary text. A metric with such labels needs
 * others that tell its series apart, at the start and the end of that text, and without commas: `app_namespace` and `workload`.
 */
export type Metrics = Readonly<ReturnType<typeof createMetrics>>;

interface BuildInfo {
  readonly version: string;
  /** The version of Node. */
  readonly runtime: string;
}

export function createMetrics(build: BuildInfo, usage: ProcessUsage) {
  const measures: Measure[] = [];
  const groups = {
    delivery: { ...deliveryCounts(), ...waitMetrics() },
    credentials: credentialMetrics(),
    tokens: tokenMetrics(),
    secrets: secretMetrics(),
    rollouts: rolloutMetrics(),
    checks: checkMetrics(),
    memory: memoryMetrics(),
    cluster: clusterMetrics(),
    election: electionMetrics(),
  };
  const info = gauge('build_info', 'Always 1; the labels carry the versions', [
    'version',
    'node_version',
  ]);
  info.set({ version: build.version, node_version: build.runtime }, 1);
  const grouped = Object.values(groups).flatMap((group) => Object.values<Metric>(group));
  const registry = new Registry();
  for (const metric of [...grouped, info, ...processMetrics(usage)])
    registry.registerMetric(metric);
  return {
    ...groups,
    registry,
    /**
     * Calls `measure` before each scrape, to update gauges. A metric's own `collect()` doesn't fit here, because one pass over
     * the pods or workloads fills several gauges, which must agree with each other.
     */
    onScrape: (measure: Measure): void => void measures.push(measure),
    /** The response to a scrape. */
    async expose() {
      await Promise.all(measures.map(async (measure) => await measure()));
      return await registry.metrics();
    },
  };
}

/** Seconds, from 10 ms to 5 min. */
const DELIVERY_BUCKETS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300];

/** The steps of a delivery, in order. */
export type DeliveryStep = 'seen' | 'minted' | 'pushed' | 'exchanged' | 'confirmed';

/** The label `approle` is empty until Vault has minted for that role, so that pods cannot add label values. */
function deliveryCounts() {
  return {
    mints: counter('vault_secret_id_requests_total', 'Requests to Vault for a wrapped secret_id', [
      'approle',
    ]),
    mintFailures: counter(
      'vault_secret_id_requests_failures_total',
      "Failed requests for a wrapped secret_id. Excludes errors in an app's configuration, such as a mistyped AppRole",
      ['approle'],
    ),
    pushes: counter(
      'server_secret_pushes_total',
      'Wrapped secret_ids that were pushed to an init container, or expired first',
      ['approle'],
    ),
    pushFailures: counter(
      'server_secret_push_failures_total',
      "Pushes that the init container rejected or did not respond to, or that expired. Excludes errors in an app's configuration and problems with a secret",
      ['approle'],
    ),
    initFailures: counter(
      'init_container_failures_total',
      'Init containers that failed and reported a reason',
      ['reason'],
    ),
    missingContainers: counter(
      'missing_init_containers_total',
      'Pods that were found to request secrets without having the kubernetes-vault init container. Each new leader counts them again',
    ),
    replacedPods: counter(
      'missed_pods_replaced_total',
      'Pods that this controller has deleted because the admission policy had missed them',
    ),
    replacedObsoletePods: counter(
      'obsolete_pods_replaced_total',
      'Pods that this controller has deleted because their init container was failing with an image or Vault address that new pods no longer get',
    ),
    replacedExpiringPods: counter(
      'expiring_pods_replaced_total',
      'Pods that this controller has deleted because their lease or certificate was about to expire, and no rollout replaced them',
    ),
    replacedFailedPods: counter(
      'failed_pods_replaced_total',
      'Pods of StatefulSets that this controller has deleted because they had failed with a secret that was then corrected',
    ),
    interceptions: counter(
      'interceptions_total',
      'Wrapping tokens that someone else may have used',
      ['certainty'],
    ),
  };
}

/** How long deliveries take, and which pods are waiting now. */
function waitMetrics() {
  return {
    duration: histogram(
      'delivery_duration_seconds',
      'Time from the start of the init container until the controller observes that it has succeeded',
      DELIVERY_BUCKETS,
    ),
    steps: histogram(
      'delivery_step_duration_seconds',
      "Duration of each step of a delivery. seen: until the controller saw the container's start; minted: until Vault created the secret_id; pushed: until the init container was connected; exchanged: until the init container responded; confirmed: until the controller saw it finish",
      DELIVERY_BUCKETS,
      ['step'],
    ),
    waiting: gauge(
      'pods_waiting',
      'Pods whose init container waits for a credential or a secret, or keeps failing',
      ['reason'],
    ),
    oldestWait: gauge('oldest_wait_seconds', 'The longest time that a pod has been waiting', [
      'reason',
    ]),
    stuck: gauge('pods_stuck', 'Pods that the status shows as stuck, with the same reason', [
      'reason',
      'fixed_by',
      'app_namespace',
    ]),
    ineligible: gauge('pods_hindered', 'Pods that request a credential but are not eligible', [
      'reason',
    ]),
    withoutContainer: unknownGauge(
      'pods_without_init_container',
      'Pods that request secrets, but receive none because they are missing the kubernetes-vault init container',
    ),
  };
}

/** Metrics of Vault and of the controller's own credentials. */
function credentialMetrics() {
  return {
    unrestricted: unknownGauge(
      'authorization_unrestricted',
      '1 if authorization is not configured, so that any watched pod can get any AppRole, otherwise 0',
    ),
    vaultUp: unknownGauge(
      'vault_up',
      '1 if Vault responded to the last request within 3 seconds, even by rejecting it, otherwise 0',
    ),
    vaultRateLimited: unknownGauge(
      'vault_rate_limited',
      '1 if a request to Vault was rejected or delayed because of a rate limit in the last minute, otherwise 0',
    ),
    tokenRenewals: counter(
      'vault_token_renewal_requests_total',
      "Requests to renew the controller's token",
    ),
    tokenRenewalFailures: counter(
      'vault_token_renewal_request_failures_total',
      "Failed requests to renew the controller's token",
    ),
    tokenTtl: unknownGauge('vault_token_ttl_seconds', "Remaining TTL of the controller's token"),
    tokenLifetime: unknownGauge(
      'vault_token_lifetime_seconds',
      "TTL of the controller's token when it was last renewed. For vault.token, a renewal that doesn't extend it is ignored",
    ),
    certificateRenewals: counter(
      'vault_certificate_renewal_requests_total',
      'Requests to Vault for a metrics certificate',
    ),
    certificateRenewalFailures: counter(
      'vault_certificate_renewal_request_failures_total',
      'Failed requests for a metrics certificate',
    ),
    chainNotAfter: gauge(
      'certificate_not_after_timestamp_seconds',
      "When a certificate expires (Unix time). vault: Vault's own; client: the controller's, for Vault; metrics: the metrics server's. With the suffix -ca: the most urgent CA in its chain",
      ['certificate'],
    ),
    chainExpiresSoon: gauge(
      'certificate_expires_soon',
      '1 if a certificate has expired or should have been renewed by now, otherwise 0',
      ['certificate'],
    ),
    certificateNotBefore: unknownGauge(
      'metrics_certificate_not_before_timestamp_seconds',
      "When the metrics server's certificate became valid (Unix time)",
    ),
    certificateNotAfter: unknownGauge(
      'metrics_certificate_not_after_timestamp_seconds',
      "When the metrics server's certificate expires (Unix time)",
    ),
  };
}

/** Metrics of the pods' tokens. They have samples only with `tokens.keepAlive`. */
function tokenMetrics() {
  return {
    actions: counter('pod_token_actions_total', 'Pod tokens that were renewed or revoked', [
      'action',
    ]),
    atRisk: gauge('pod_tokens_at_risk', 'Pod tokens that the leader cannot keep alive or revoke', [
      'reason',
    ]),
  };
}

/** Metrics of the secrets of running pods. Only the leader has samples. */
function secretMetrics() {
  return {
    withProblems: gauge(
      'pods_with_stale_secrets',
      'Running pods with a secret that is not kept current. broken: it no longer works; at-risk: it may still work; notice: the pod works as configured',
      ['reason', 'impact'],
    ),
    appMistakes: gauge(
      'app_stale_secrets',
      "Problems with the secrets of running pods that the app's team can fix",
      ['reason', 'app_namespace'],
    ),
    // Many scrape configurations set the labels `namespace` and `release` themselves.
    missingWriters: gauge(
      'writers_missing',
      'Missing writers of real Secrets, by NAMESPACE/RELEASE, for the first 10 releases',
      ['writer_release'],
    ),
    stranded: unknownGauge(
      'pods_expiring_unreplaced',
      'Pods with rollouts whose lease or certificate is in the last sixth of its lifetime, and which the controllers cannot replace',
    ),
    notReplaced: gauge(
      'pods_not_replaced',
      'Pods with rollouts that the controllers keep although a secret is expiring, expired or revoked, with the reason. subject: the pod, budget or quota that the reason refers to. The first 50 workloads are named',
      ['app_namespace', 'workload', 'secret', 'reason', 'subject'],
    ),
    unchecked: unknownGauge(
      'pods_unchecked',
      'Running pods whose secrets the leader cannot check, usually because of a network policy or the init image of the Go program',
    ),
  };
}

/** Only the leader has samples. */
function rolloutMetrics() {
  return {
    started: counter(
      'rollouts_started_total',
      'Rollouts that this controller has started. version: a KV secret has changed; secret: a real Secret has changed; certificate or lease: it will expire',
      ['cause'],
    ),
    workloads: gauge(
      'rollout_workloads',
      'Workloads with vault-on-change: rollout. current: up to date; waiting or rolling: being updated; stuck: the rollout has stalled; outdated: no rollout can start; unfollowed: a change would not start a rollout; unchecked: a check is missing or overdue',
      ['state'],
    ),
    held: gauge(
      'rollout_held_workloads',
      'Workloads whose rollout is blocked because it would deliver a halted version, with that secret and the command to proceed anyway. The first 50 are named',
      ['app_namespace', 'workload', 'secret', 'command'],
    ),
    outages: gauge(
      'rollout_outages',
      'Workloads that a rollout has left without a ready pod, with the secret, the command to run, and what to check before a command that overwrites a secret. The first 50 are named',
      ['app_namespace', 'workload', 'secret', 'reason', 'command', 'check'],
    ),
    appMistakes: gauge(
      'app_outdated_workloads',
      "Workloads whose rollout is stuck or cannot start, for a reason that the app's team can fix",
      ['reason', 'app_namespace'],
    ),
  };
}

/** Only the leader has samples, and only for the kinds that it has to check. */
function checkMetrics() {
  return {
    oldestAge: gauge(
      'oldest_check_age_seconds',
      'The longest time for which the leader has not checked one of the secrets, leases or sidecars',
      ['kind'],
    ),
    overdue: gauge('oldest_check_overdue', '1 if the oldest check is overdue, otherwise 0', [
      'kind',
    ]),
  };
}

function memoryMetrics() {
  return {
    used: gauge(
      'memory_used_bytes',
      "The lowest memory usage in the last minute. container: anonymous memory, if the container has a limit; heap: Node's heap after a full garbage collection",
      ['kind'],
    ),
    limit: gauge('memory_limit_bytes', "The memory limit of the container, or of Node's heap", [
      'kind',
    ]),
  };
}

/** Seconds, up to the time limit of a request. */
const RENEWAL_BUCKETS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 1.25];

function electionMetrics() {
  return {
    leading: gauge(
      'election_acting',
      '1 if this controller is the leader. The sum is 0 for a moment during a takeover',
    ),
    leader: gauge('election_leader', 'Always 1. The label names the leader', ['leader']),
    leaderSince: unknownGauge(
      'election_leader_since_timestamp_seconds',
      'When this controller first saw the current leader (Unix time)',
    ),
    terms: counter(
      'election_terms_total',
      'How often this controller became the leader. free: the Lease had no holder; expired: the holder had not renewed it; probe: the holder was gone; resumed: it still held the Lease; superseded: the holder was an earlier Raft leader; unfit: the holder could not do the work',
      ['cause'],
    ),
    termEnds: counter(
      'election_terms_ended_total',
      'How often this controller stopped being the leader. lapsed: it could not renew the Lease in time; taken: another controller holds the Lease; deposed: it is no longer the Raft leader; handed-over: it shut down',
      ['end'],
    ),
    renewals: histogram(
      'election_lease_renewal_seconds',
      'Duration of the writes that renew the Lease',
      RENEWAL_BUCKETS,
    ),
  };
}

/**
 * Metrics of the API server and of the other controllers. Those of the original kubernetes-vault
 * keep their names with any kind of election. Without Raft the gossip counters stay 0, and the Raft
 * gauges have no sample.
 */
function clusterMetrics() {
  return {
    watchRestarts: counter(
      'watch_restarts_total',
      'Restarted watches of pods. timeout: normal every few minutes; error: interrupted; expired: all pods had to be listed again',
      ['cause'],
    ),
    watchBehind: unknownGauge(
      'watch_behind',
      "1 while this controller's watch of pods misses changes, or the API server doesn't list pods",
    ),
    discoveredNodes: unknownGauge(
      'kubernetes_discovered_nodes_total',
      'Controllers behind the Service, ready or not',
    ),
    raftLeaderChanges: counter(
      'raft_leader_changes_seen_total',
      'How often this controller saw a new leader, including the first',
    ),
    raftNodes: unknownGauge('raft_nodes_total', 'Controllers in the election'),
    gossipJoined: counter('gossip_nodes_joined_total', 'Nodes that joined', ['node']),
    gossipLeft: counter('gossip_nodes_left_total', 'Nodes that left', ['node']),
    gossipFailed: counter('gossip_nodes_failed_total', 'Nodes that failed', ['node']),
    gossipReaped: counter('gossip_nodes_reaped_total', 'Nodes that were reaped', ['node']),
    epoch: unknownGauge(
      'cluster_epoch',
      'Epoch of the Raft cluster. It increases when a new cluster replaces one that permanently lost its quorum',
    ),
    raftTerm: unknownGauge('raft_term', "Raft's term"),
    raftVoters: unknownGauge('raft_voters', 'Voters of the Raft cluster'),
    raftLeading: unknownGauge(
      'raft_leading',
      '1 if this controller is the Raft leader. It serves pods only if it also holds the Lease',
    ),
    dropped: counter(
      'cluster_dropped_total',
      'Dropped gossip and Raft messages. unreadable, label, stranger: the sender has no valid key; replayed: received before; late, cut: incomplete; others: unknown',
      ['protocol', 'reason'],
    ),
  };
}

/**
 * Scrapes can overlap, so a measure that takes time must set all its gauges at its end, with no `await` in between. It must
 * `reset()` or `set()` a series before it calls `inc()`, which would change a sample that another scrape has yet to format.
 */
type Measure = () => void | Promise<void>;

/** Read at each scrape. */
interface ProcessUsage {
  readonly residentBytes: () => number;
  readonly cpuSeconds: () => number;
  readonly openFiles: () => number;
  /** Seconds since the Unix epoch. */
  readonly startedAt: number;
}

/**
 * The standard process metrics that dashboards use. prom-client's default metrics have these names too, but enabling
 * them adds many others, and starts to monitor the event loop and each garbage collection.
 */
function processMetrics(usage: ProcessUsage): Metric[] {
  const sampled = (name: string, help: string, read: () => number) =>
    new Gauge({
      name,
      help,
      registers: [],
      collect() {
        this.set(read());
      },
    });
  return [
    new Counter({
      name: 'process_cpu_seconds_total',
      help: 'CPU time, in seconds',
      registers: [],
      collect() {
        this.reset();
        this.inc(usage.cpuSeconds());
      },
    }),
    sampled('process_resident_memory_bytes', 'Resident memory, in bytes', usage.residentBytes),
    sampled('process_open_fds', 'Open file descriptors', usage.openFiles),
    sampled(
      'process_start_time_seconds',
      'When the process started (Unix time)',
      () => usage.startedAt,
    ),
  ];
}

/** `registers` is empty to keep the metric out of prom-client's global registry: tests run many controllers in one process. */
function options<Label extends string>(name: string, help: string, labelNames: readonly Label[]) {
  return { name: `kubernetesvault_${name}`, help, labelNames, registers: [] };
}

function counter<Label extends string = never>(name: string, help: string, labels: Label[] = []) {
  return new Counter(options(name, help, labels));
}

function gauge<Label extends string = never>(name: string, help: string, labels: Label[] = []) {
  return new Gauge(options(name, help, labels));
}

/**
 * A gauge without a sample until it is set, because 0 would be a wrong value. To make it unknown again, call `remove()`:
 * `reset()` sets a gauge without labels to 0.
 */
function unknownGauge(name: string, help: string) {
  const metric = gauge(name, help);
  metric.remove();
  return metric;
}

function histogram<Label extends string = never>(
  name: string,
  help: string,
  buckets: number[],
  labels: Label[] = [],
) {
  return new Histogram({ ...options(name, help, labels), buckets });
}

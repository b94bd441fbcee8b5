/** For each alert, the series of a problem that makes it fire. */

/** A gauge's values during the problem and otherwise, if it has any, or a counter's increase with each scrape. */
export type Course =
  readonly [during: number | undefined, otherwise?: number] | { readonly step: number };

export interface AlertCause {
  readonly alert: string;
  /** How long the problem must last. */
  readonly minutes: number;
  /** How long the alert may outlast the problem. */
  readonly lingers: number;
  /** Without the prefix. `TEAM` stands for an app's namespace. */
  readonly series: Readonly<Record<string, Course>>;
  /** It counts past events, so it may start when they are over. */
  readonly isAboutPast?: true;
  /** Only the leader has these series. */
  readonly ofLeader?: true;
  /** The labels of the cause in the series, and those of another cause. */
  readonly causes?: readonly [string, string];
}

const TEAM = 'app_namespace="TEAM"';
const WEB = `${TEAM},workload="deployment/web"`;
const REASONS = ['reason="a"', 'reason="b"'] as const;

function ofLeader(
  alert: string,
  minutes: number,
  series: string,
  more: Partial<AlertCause> = {},
): AlertCause {
  return { alert, minutes, lingers: 3, series: { [series]: [1] }, ofLeader: true, ...more };
}

function withReason(alert: string, minutes: number, metric: string, labels = ''): AlertCause {
  return ofLeader(alert, minutes, `${metric}{${REASONS[0]},${labels}}`, { causes: REASONS });
}

function ofPast(alert: string, minutes: number, lingers: number, series: string): AlertCause {
  return { alert, minutes, lingers, series: { [series]: { step: 10 } }, isAboutPast: true };
}

function failing(alert: string, all: string, failures: string, reason: string): AlertCause {
  const series = {
    [`${all}{approle="web"}`]: { step: 3 },
    [`${failures}{approle="web"}`]: { step: 3 },
    [`pods_stuck{fixed_by="platform",reason="${reason}"}`]: [1],
  } as const;
  return { alert, minutes: 2, lingers: 10, series, ofLeader: true };
}

function immediate(alert: string, minutes: number, series: AlertCause['series']): AlertCause {
  return { alert, minutes, lingers: 0, series };
}

export const ALERT_CAUSES: readonly AlertCause[] = [
  immediate('Absent', 2, { 'build_info{}': [undefined, 1] }),
  immediate('NoLeader', 0.5, { 'election_acting{}': [0, 1] }),
  immediate('WatchBehind', 2, { 'watch_behind{}': [1, 0], 'election_acting{}': [1, 1] }),
  immediate('RaftLeaderless', 0.5, { 'raft_leading{}': [0, 1] }),
  immediate('VaultUnavailable', 1, { 'vault_up{}': [0, 1] }),
  immediate('TokenExpiring', 0, {
    'vault_token_ttl_seconds{}': [20, 90],
    'vault_token_lifetime_seconds{}': [100, 100],
  }),
  immediate('MemoryHigh', 5, {
    'memory_used_bytes{kind="heap"}': [80, 10],
    'memory_limit_bytes{kind="heap"}': [100, 100],
  }),
  immediate('CertificateExpiring', 0, {
    'metrics_certificate_not_before_timestamp_seconds{}': [-1e6, 0],
    'metrics_certificate_not_after_timestamp_seconds{}': [1e4, 1e6],
  }),
  {
    ...immediate('CertificateChainExpiring', 0, {
      'certificate_not_after_timestamp_seconds{certificate="vault"}': [1e4, 1e6],
      'certificate_expires_soon{certificate="vault"}': [1, 0],
    }),
    lingers: 10,
  },
  {
    ...immediate('WatchBroken', 5, { 'watch_restarts_total{cause="error"}': { step: 12 } }),
    lingers: 2,
  },

  ofPast('LeaderChanging', 0, 15, 'election_terms_total{cause="expired"}'),
  ofPast('ClusterStrangers', 0, 15, 'cluster_dropped_total{protocol="raft",reason="stranger"}'),
  ofPast('InterceptionSuspected', 0, 15, 'interceptions_total{certainty="suspected"}'),
  ofPast('PodsWithoutSecrets', 1, 10, 'missing_init_containers_total{}'),

  failing(
    'MintsFailing',
    'vault_secret_id_requests_total',
    'vault_secret_id_requests_failures_total',
    'role-denied',
  ),
  failing(
    'PushesFailing',
    'server_secret_pushes_total',
    'server_secret_push_failures_total',
    'vault-unreachable',
  ),

  ofLeader('PodsRefused', 1, 'pods_hindered{reason="not-authorized"}'),
  ofLeader('RateLimited', 15, 'vault_rate_limited{}'),
  ofLeader('PodsWaiting', 0, '', { series: { 'oldest_wait_seconds{reason="a"}': [61, 0] } }),
  ofLeader('ChecksOverdue', 10, '', {
    series: {
      'oldest_check_age_seconds{kind="leases"}': [600, 1],
      'oldest_check_overdue{kind="leases"}': [1, 0],
    },
  }),
  ofLeader(
    'RolloutOutage',
    2,
    `rollout_outages{${WEB},reason="wrong-value",command="vault kv rollback -version=1 a/b"}`,
    { causes: ['reason="wrong-value"', 'reason="pod-unready"'] },
  ),
  ofLeader('RolloutHeld', 5, `rollout_held_workloads{${WEB},command="kubectl rollout restart"}`),
  ofLeader(
    'SecretsExpiring',
    2,
    `pods_not_replaced{${WEB},secret="expiring",reason="last-pod",subject="web-1"}`,
    { causes: ['secret="expiring",reason="last-pod"', 'secret="expired",reason="budget"'] },
  ),
  ofLeader('WorkloadsOutdated', 15, 'rollout_workloads{state="stuck"}', {
    causes: ['state="stuck"', 'state="outdated"'],
  }),
  withReason('AppWorkloadsOutdated', 15, 'app_outdated_workloads', TEAM),
  withReason('PodsStuck', 3, 'pods_stuck', `fixed_by="app",${TEAM}`),
  withReason('AppSecretsStale', 3, 'app_stale_secrets', TEAM),
  withReason('PodTokensAtRisk', 2, 'pod_tokens_at_risk'),
  withReason('SecretsBroken', 2, 'pods_with_stale_secrets', 'impact="broken"'),
  withReason('SecretsAtRisk', 5, 'pods_with_stale_secrets', 'impact="at-risk"'),
];

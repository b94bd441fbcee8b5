import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listedMetrics } from '../../../tools/docs/metrics.ts';
import {
  alertExpressions,
  dashboard,
  dashboardExpressions,
  type Expression,
} from '../../support/telemetry/monitoring-files.ts';

const metrics = listedMetrics();

/** Those of the Go program of the same name: dashboards and alerts rely on them. */
const ORIGINAL: readonly string[] = [
  'kubernetes_discovered_nodes_total gauge',
  'vault_secret_id_requests_total counter approle',
  'vault_secret_id_requests_failures_total counter approle',
  'vault_token_renewal_requests_total counter',
  'vault_token_renewal_request_failures_total counter',
  'vault_certificate_renewal_requests_total counter',
  'vault_certificate_renewal_request_failures_total counter',
  'raft_leader_changes_seen_total counter',
  'raft_nodes_total gauge',
  'gossip_nodes_joined_total counter node',
  'gossip_nodes_left_total counter node',
  'gossip_nodes_failed_total counter node',
  'gossip_nodes_reaped_total counter node',
  'server_secret_pushes_total counter approle',
  'server_secret_push_failures_total counter approle',
];

test('the original’s metrics exist, with their names, types and labels', () => {
  const all = metrics.map(({ name, type, labels }) => [name, type, ...labels].join(' '));
  const missing = ORIGINAL.filter((one) => !all.includes(`kubernetesvault_${one}`));
  assert.deepEqual(missing, []);
});

test('every name belongs to one metric, and follows Prometheus’ rules', () => {
  const names = metrics.map(({ name }) => name);
  assert.deepEqual([...new Set(names)], names);
  for (const name of names) assert.match(name, /^(kubernetesvault|process)_[a-z_]+$/);
});

const METRIC_NAME = /\b(?:kubernetesvault|process)_\w+/g;
const SELECTOR = /\b((?:kubernetesvault|process)_\w+)\{([^}]*)\}/g;
const GROUPING = /\b(?:by|on) \(([^)]*)\)/g;
/** Prometheus adds these itself. */
const SCRAPED_LABELS = ['job', 'instance', 'namespace', 'pod', 'cluster'];

function seriesOf({ name, type }: (typeof metrics)[number]): string[] {
  return type === 'histogram' ? ['_bucket', '_sum', '_count'].map((end) => name + end) : [name];
}

for (const [what, expressions] of [
  ['alert', alertExpressions()],
  ['panel', dashboardExpressions()],
] as const) {
  test(`every ${what} uses existing metrics and labels`, () => {
    assert.ok(expressions.length > 5);
    for (const expression of expressions) assert.deepEqual(unknownIn(expression), []);
  });
}

function unknownIn({ name, expr }: Expression): string[] {
  const known = new Set(metrics.flatMap(seriesOf));
  const used = expr.match(METRIC_NAME) ?? [];
  const unknown = used.filter((one) => !known.has(one));
  const labels = new Set([...SCRAPED_LABELS, 'le', ...metrics.flatMap((one) => one.labels)]);
  const named = [
    ...[...expr.matchAll(SELECTOR)].flatMap(
      ([, , inside = '']) => inside.match(/\w+(?=[=!])/g) ?? [],
    ),
    ...[...expr.matchAll(GROUPING)].flatMap(([, inside = '']) => inside.split(/, ?/)),
  ];
  const foreign = named.filter((label) => !labels.has(label));
  return [...unknown, ...foreign, ...(used.length === 0 ? [`no metric in ${expr}`] : [])].map(
    (wrong) => `${name}: ${wrong}`,
  );
}

test('the panels have unique ids, and do not overlap', () => {
  const { panels } = dashboard();
  const ids = panels.map(({ id }) => id);
  assert.deepEqual([...new Set(ids)], ids);
  const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
    Array.from({ length: w * h }, (_, n) => `${x + (n % w)},${y + Math.floor(n / w)}`),
  );
  assert.equal(new Set(cells).size, cells.length);
  assert.ok(panels.every(({ gridPos: { x, w } }) => x + w <= 24));
});

test('every aggregation in an alert keeps the clusters apart', () => {
  // This one looks for the same target with and without the label.
  const relabeled = 'unless max(count by (instance, pod)';
  for (const { name, expr } of alertExpressions())
    assert.doesNotMatch(
      expr.replace(relabeled, ''),
      /\b(sum|max|min|avg|count|group)\b(?! by \(cluster\b)/,
      name,
    );
});

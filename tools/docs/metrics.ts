// Writes the table of docs/guide/metrics.md, and the PrometheusRule of deploy/monitoring:
// `tools/node tools/docs/metrics.ts`.
import { readFileSync, writeFileSync } from 'node:fs';
import { withMetricsTable } from './metrics-table.ts';

const page = new URL('../../docs/guide/metrics.md', import.meta.url);
writeFileSync(page, withMetricsTable(readFileSync(page, 'utf8')));

// kustomize cannot put a file of rules into an object, and Prometheus cannot read the object.
const rule = new URL('../../deploy/monitoring/prometheus-rule.yaml', import.meta.url);
const alerts = readFileSync(new URL('alerts.yaml', rule), 'utf8');
const [head] = readFileSync(rule, 'utf8').split('spec:\n');
const groups = alerts.slice(alerts.indexOf('groups:')).replace(/^(?=.)/gm, '  ');
writeFileSync(rule, `${head}spec:\n${groups}`);

import type { Metric } from '../../src/shared/telemetry/metrics/metric-kit.ts';
import { createMetrics } from '../../src/shared/telemetry/metrics/metrics.ts';
import { replacePart } from './replace-part.ts';

const USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };

/** Every metric that the controller has. */
export function listedMetrics(): readonly Metric[] {
  return createMetrics({ version: '', runtime: '' }, USAGE).all;
}

/** The page with its table from the current code. */
export function withMetricsTable(page: string): string {
  const rows = listedMetrics().map(({ name, type, labels, help }) => {
    const kind = labels.length === 0 ? type : `${type} (${labels.join(', ')})`;
    return `| \`${name}\` | ${kind} | ${help.replaceAll('|', '\\|')} |`;
  });
  const table = ['| Name | Type (labels) | Meaning |', '|---|---|---|', ...rows];
  return replacePart(page, 'metrics', `${table.join('\n')}\n`);
}

import { createMetrics } from '../../src/telemetry/metrics/metrics.ts';
import { replacePart } from './replace-part.ts';

const USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };

interface MetricDescription {
  readonly name: string;
  readonly type: string;
  readonly labels: readonly string[];
  readonly help: string;
}

/** Every metric that the controller has. */
export function listedMetrics(): MetricDescription[] {
  const { registry } = createMetrics({ version: '', runtime: '' }, USAGE);
  return registry.getMetricsAsArray().map((metric) => {
    // The library's type leaves the names of the labels out.
    const { name, type, help, labelNames } = { labelNames: [], ...metric };
    return { name, type: String(type), labels: labelNames, help };
  });
}

/** The page with its table from the current code. */
export function withMetricsTable(page: string): string {
  const rows = listedMetrics().map(({ name, type, labels, help }) => {
    const kind = labels.length === 0 ? type : `${type} (${labels.join(', ')})`;
    return `| \`${name}\` | ${kind} | ${help.replaceAll('|', '\\|')} |`;
  });
  const table = ['| name | type (labels) | meaning |', '|---|---|---|', ...rows];
  return replacePart(page, 'metrics', `${table.join('\n')}\n`);
}

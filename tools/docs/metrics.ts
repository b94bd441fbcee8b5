import * as z from 'zod';
import { createMetrics } from '../../src/shared/telemetry/metrics/metrics.ts';
import { replacePart } from './replace-part.ts';

const USAGE = { residentBytes: () => 0, cpuSeconds: () => 0, openFiles: () => 0, startedAt: 0 };

/** A metric keeps the options that it was created with. prom-client's types omit `labelNames`, and declare `type` as a number. */
const METRIC = z
  .object({
    name: z.string(),
    help: z.string(),
    type: z.enum(['counter', 'gauge', 'histogram']),
    labelNames: z.array(z.string()),
  })
  .transform(({ labelNames, ...metric }) => ({ ...metric, labels: labelNames }));

/** Every metric that the controller has. */
export function listedMetrics(): readonly z.output<typeof METRIC>[] {
  const { registry } = createMetrics({ version: '', runtime: '' }, USAGE);
  return registry.getMetricsAsArray().map((metric) => METRIC.parse(metric));
}

/** The page with its table from the current code. The page itself names the standard metrics of a process. */
export function withMetricsTable(page: string): string {
  const own = listedMetrics().filter(({ name }) => !name.startsWith('process_'));
  const rows = own.map(({ name, type, labels, help }) => {
    const kind = labels.length === 0 ? type : `${type} (${labels.join(', ')})`;
    return `| \`${name}\`<br>${kind} | ${help.replaceAll('|', '\\|')} |`;
  });
  const table = ['| Name, type (labels) | Meaning |', '|---|---|', ...rows];
  return replacePart(page, 'metrics', `${table.join('\n')}\n`);
}

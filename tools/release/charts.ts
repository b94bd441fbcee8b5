import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';

/** The charts that are published, by their folder in deploy/helm. */
export const CHARTS = ['kubernetes-vault', 'vault-secrets'] as const;

/**
 * Copies a chart's folder, and notes the images' registry in the copy's Chart.yaml. As the default of `global.imageRegistry`,
 * it would also be put before an `image.repository` that names a mirror.
 */
export function copyChart(chart: string, copy: string, registry: string): void {
  cpSync(chart, copy, { recursive: true, dereference: true });
  if (registry)
    appendFileSync(join(copy, 'Chart.yaml'), `annotations: { imageRegistry: '${registry}' }\n`);
}

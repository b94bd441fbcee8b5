import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The charts that are published, by their folder in deploy/helm. */
export const CHARTS = ['kubernetes-vault', 'vault-secrets'] as const;

const NO_REGISTRY = /^ {2}imageRegistry: ''$/m;

/**
 * Copies a chart's folder, and makes `registry` the copy's default for `global.imageRegistry`. Only that line changes,
 * because users read the comments around it with `helm show values`.
 */
export function copyChart(chart: string, copy: string, registry: string): void {
  cpSync(chart, copy, { recursive: true, dereference: true });
  const file = join(copy, 'values.yaml');
  const values = readFileSync(file, 'utf8');
  writeFileSync(file, values.replace(NO_REGISTRY, `  imageRegistry: '${registry}'`));
}

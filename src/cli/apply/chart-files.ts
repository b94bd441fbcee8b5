/** The chart that the CLI carries, so that the two can't differ in version. Only `apply` loads this file. */
import { globSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** tools/build.ts defines it in the bundle. */
declare const CHART_FILES: string | undefined;

/** The texts of the chart's files, by their paths in the chart. */
export function chartFiles(): Record<string, string> {
  if (typeof CHART_FILES === 'string') return JSON.parse(CHART_FILES);
  const folder = join(import.meta.dirname, '../../../deploy/helm/kubernetes-vault');
  const paths = globSync(['**/*', '.helmignore'], { cwd: folder, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .toSorted();
  return Object.fromEntries(
    paths.map((path) => [relative(folder, path), readFileSync(path, 'utf8')]),
  );
}

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { KubeObject } from '../chart/rendered-chart.ts';

/**
 * Reads the variables that a container takes from files (`fileKeyRef`), as a kubelet does when it starts the container.
 * @param folderOf returns the folder that holds a volume of the pod
 */
export function variablesFromFiles(
  { env = [] }: KubeObject,
  folderOf: (volume: string) => string,
): Record<string, string> {
  const entries = env.flatMap(({ name, valueFrom }: KubeObject) => {
    if (valueFrom?.fileKeyRef === undefined) return [];
    const { volumeName, path, key } = valueFrom.fileKeyRef;
    const file = join(folderOf(volumeName), path);
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
    const lines = [...text.matchAll(/^([^=\n]+)='([^']*)'$/gm)];
    return lines.filter((line) => line[1] === key).map((line) => [name, line[2]]);
  });
  return Object.fromEntries(entries);
}

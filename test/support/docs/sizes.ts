import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Size {
  readonly pods: number;
  readonly limitMib: number;
}

/** The controllers' sizes in docs/reference/sizing.md, from the smallest. */
export function publishedSizes(): Size[] {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/sizing.md'), 'utf8');
  const row = (name: string, unit: string) => {
    const line = page.split('\n').find((one) => one.startsWith(`| ${name} |`));
    assert.ok(line, `sizing.md has no row ${name}`);
    return line
      .split('|')
      .slice(3, -1)
      .map((cell) => Number(cell.replace(unit, '').replace(',', '')));
  };
  const limits = row('`resources.limits.memory`', 'Mi');
  return row('Value', 'pods').map((pods, at) => ({ pods, limitMib: Number(limits[at]) }));
}

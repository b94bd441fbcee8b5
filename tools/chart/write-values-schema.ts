import { execFileSync } from 'node:child_process';
import { valuesSchema } from './values-schema.ts';

/** The text of the chart's values.schema.json, formatted as `make check` wants it. */
export function writeValuesSchema(valuesYaml: string): string {
  return execFileSync('node_modules/.bin/biome', ['format', '--stdin-file-path=schema.json'], {
    cwd: new URL('../../', import.meta.url),
    input: JSON.stringify(valuesSchema(valuesYaml), null, 2),
    encoding: 'utf8',
  });
}

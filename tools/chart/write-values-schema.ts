import { execFileSync } from 'node:child_process';
import { IMAGE_PATH } from '../../src/cli/common/access/options/names.ts';
import { fields } from '../../src/shared/base/json.ts';
import type { JsonSchema } from './config-schema.ts';
import { OWN_WRITERS_ENTRIES } from './entry-schema.ts';
import { orNull, orPlaceholder } from './value-rules.ts';
import { emptyValues, valuesSchema } from './values-schema.ts';

/** The text of the chart's values.schema.json. */
export function writeValuesSchema(valuesYaml: string): string {
  return formatted(valuesSchema(valuesYaml));
}

export function writeEmptyValues(valuesYaml: string): string {
  return formatted(emptyValues(valuesYaml));
}

/**
 * Updates the schema of the chart vault-secrets. A value that the main chart has too gets the same rule, and the rules of
 * the others are edited in the file itself.
 */
export function withSharedRules(writerSchema: string, mainValuesYaml: string): string {
  const schema = JSON.parse(writerSchema);
  const shared: JsonSchema = {
    ...fields(valuesSchema(mainValuesYaml)['properties']),
    secrets: orNull(OWN_WRITERS_ENTRIES),
    // The main chart has the image's name in parts.
    image: orPlaceholder(
      orNull({
        type: 'string',
        pattern: `^$|^${IMAGE_PATH}(:[A-Za-z0-9_.-]+)?(@sha256:[0-9a-f]{64})?$`,
      }),
    ),
    // In the main chart it holds protections, which null must not remove.
    podSecurityContext: orNull({ type: 'object' }),
  };
  for (const name of Object.keys(schema.properties).filter((one) => one in shared)) {
    const text = JSON.stringify(shared[name], (key, value) =>
      key === 'description' ? undefined : value,
    );
    schema.properties[name] = JSON.parse(text);
  }
  return formatted(schema);
}

/** As `make check` wants it. */
function formatted(schema: JsonSchema): string {
  return execFileSync('node_modules/.bin/biome', ['format', '--stdin-file-path=schema.json'], {
    cwd: new URL('../../', import.meta.url),
    input: JSON.stringify(schema, null, 2),
    encoding: 'utf8',
  });
}

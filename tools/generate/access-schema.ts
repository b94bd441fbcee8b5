import { ACCESS_FILE } from '../../src/cli/setup/options/access-file.ts';
import type { ConfigPath } from '../../src/shared/config/problem.ts';
import type { JsonSchema } from '../chart/config-schema.ts';

export const ACCESS_SCHEMA_FILE = 'docs/access.schema.json';

/** `setup` reads every value as text, but an editor sees numbers and booleans. */
const BY_TITLE: Readonly<Record<string, JsonSchema>> = {
  boolean: { type: 'boolean' },
  version: { type: 'integer', enum: [1, 2] },
  URL: { pattern: '^https?://' },
};

/** The JSON schema with which editors complete and check the file of `setup -f`. */
export function accessSchema(): string {
  const head = { $schema: 'http://json-schema.org/draft-07/schema#', title: 'access.yaml' };
  return `${JSON.stringify({ ...head, ...schemaOf([]) }, null, 2)}\n`;
}

function schemaOf(path: ConfigPath): JsonSchema {
  const schema = ACCESS_FILE.schemaAt(path);
  if (schema === undefined) throw new Error(`there is no key ${path.join('.')}`);
  const {
    title = '',
    description,
    type,
    pattern,
    required,
    minItems,
    additionalProperties,
  } = schema;
  const keys = ACCESS_FILE.keysAt(path).map((key) => [key, schemaOf([...path, key])]);
  return {
    description,
    type,
    pattern,
    enum: schema.enum,
    required,
    properties: schema.properties && Object.fromEntries(keys),
    additionalProperties: additionalProperties && schemaOf([...path, '*']),
    minItems: minItems || undefined,
    items: schema.items && schemaOf([...path, 0]),
    ...BY_TITLE[title],
  };
}

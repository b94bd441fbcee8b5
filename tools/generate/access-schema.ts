import { parse } from 'yaml';
import { ACCESS_FILE } from '../../src/cli/common/access/options/access-file.ts';
import { ALL_OPTIONS } from '../../src/cli/common/access/options/options.ts';
import { type ConfigPath, keyPath } from '../../src/shared/config/problem.ts';
import type { FileFormat } from '../../src/shared/config/schema/file-format.ts';
import type { JsonSchema } from '../chart/config-schema.ts';
import { descriptionOf } from '../docs/setup-options.ts';

export const ACCESS_SCHEMA_FILE = 'docs/access.schema.json';

/** The JSON schema with which editors complete and check the file of `setup -f`. */
export function accessSchema(format: FileFormat = ACCESS_FILE): string {
  const head = { $schema: 'http://json-schema.org/draft-07/schema#', title: 'access.yaml' };
  return `${JSON.stringify({ ...head, ...schemaOf(format, []) }, null, 2)}\n`;
}

function schemaOf(format: FileFormat, path: ConfigPath): JsonSchema {
  const schema = format.schemaAt(path);
  if (schema === undefined) throw new Error(`there is no key ${keyPath(path)}`);
  const { type, pattern, required, minItems, additionalProperties } = schema;
  const option = ALL_OPTIONS.find(({ name }) => name === keyPath(path));
  const below = (step: string | number) => schemaOf(format, [...path, step]);
  const keys = format.keysAt(path).map((key) => [key, below(key)]);
  return {
    description: option ? descriptionOf(option) : schema.description,
    type: type === 'string' ? scalarType(format, path) : type,
    pattern,
    enum: schema.enum,
    required,
    properties: schema.properties && Object.fromEntries(keys),
    additionalProperties: additionalProperties && below('*'),
    minItems: minItems || undefined,
    items: schema.items && below(0),
  };
}

/**
 * `setup` reads every value as text, but an editor sees numbers and booleans. So the type is that of the key's example, as
 * YAML reads it and as `setup` does. A duration such as `90s` is text to one and a number to the other, and may be either.
 */
function scalarType(format: FileFormat, path: ConfigPath): string | string[] {
  const example = format.schemaAt(path)?.['example'];
  if (typeof example !== 'string') throw new Error(`the key ${keyPath(path)} needs an example`);
  const values = [parse(example), ...readBySetup(format, path, example)];
  const types = [...new Set(values.map(jsonType))];
  return types.length > 1 ? types : jsonType(values[0]);
}

/** Only a key of the top level can be read by itself. */
function readBySetup(format: FileFormat, [name = '', ...deeper]: ConfigPath, example: string) {
  if (deeper.length > 0) return [];
  const { data } = format.schema.safeParse({ [name]: parse(example, { schema: 'failsafe' }) });
  if (!data) throw new Error(`setup refuses the example of its key ${name}: ${example}`);
  return Object.values(data);
}

function jsonType(value: unknown): string {
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number';
  return typeof value === 'boolean' ? 'boolean' : 'string';
}

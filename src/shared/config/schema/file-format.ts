import * as z from 'zod/mini';
import type { ConfigPath } from '../problem.ts';

type JsonSchema = z.core.JSONSchema.JSONSchema;

/** A kind of YAML file: its schema, and the documentation of its keys. */
export interface FileFormat<T = unknown> {
  readonly schema: z.ZodMiniType<T>;
  /** Whether the key limits access. An empty value there is a mistake, and never counts as a missing key. */
  readonly isLimit: (path: ConfigPath) => boolean;
  /** The JSON Schema at `path`, with its documentation. Undefined for unknown keys. */
  readonly schemaAt: (path: ConfigPath) => JsonSchema | undefined;
  /** The keys of the section at `path`. */
  readonly keysAt: (path: ConfigPath) => string[];
  /** The paths of all keys, in the order of the reference. 0 stands for any item of a list. */
  readonly knownKeys: (path?: ConfigPath) => ConfigPath[];
}

export function fileFormat<T>(
  schema: z.ZodMiniType<T>,
  isLimit: FileFormat['isLimit'],
): FileFormat<T> {
  // The JSON Schema is made on first use, because a valid file does not need it.
  let whole: JsonSchema | undefined;

  function schemaAt(path: ConfigPath): JsonSchema | undefined {
    whole ??= z.toJSONSchema(schema, { io: 'input' });
    const step = path.at(-1);
    if (step === undefined) return whole;
    const outer = schemaAt(path.slice(0, -1));
    const inner =
      typeof step === 'number'
        ? outer?.items
        : (outer?.properties?.[step] ?? outer?.additionalProperties);
    return typeof inner === 'object' && !Array.isArray(inner) ? inner : undefined;
  }

  function keysAt(path: ConfigPath): string[] {
    return Object.keys(schemaAt(path)?.properties ?? {});
  }

  function knownKeys(path: ConfigPath = []): ConfigPath[] {
    const below = (at: ConfigPath) => keysAt(at).flatMap((key) => knownKeys([...at, key]));
    return keysAt(path).length > 0 ? below(path) : [path, ...below([...path, 0])];
  }

  return { schema, isLimit, schemaAt, keysAt, knownKeys };
}

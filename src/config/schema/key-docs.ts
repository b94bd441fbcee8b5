import * as z from 'zod/mini';
import { keyPath, type Path } from '../problem.ts';
import { SCHEMA } from './configuration.ts';

type JsonSchema = z.core.JSONSchema.JSONSchema;

/** Made on first use: a valid configuration does not need it. */
let whole: JsonSchema | undefined;

/** The JSON Schema at `path`, with its documentation. Undefined for unknown keys. */
export function schemaAt(path: Path): JsonSchema | undefined {
  whole ??= z.toJSONSchema(SCHEMA, { io: 'input' });
  const step = path.at(-1);
  if (step === undefined) return whole;
  const outer = schemaAt(path.slice(0, -1));
  const inner = typeof step === 'number' ? outer?.items : outer?.properties?.[step];
  return typeof inner === 'object' && !Array.isArray(inner) ? inner : undefined;
}

/** The keys of the section at `path`. */
export function keysAt(path: Path): string[] {
  return Object.keys(schemaAt(path)?.properties ?? {});
}

export interface KeyDoc {
  /** Such as `text`, `port` or `list of globs`. */
  readonly type: string;
  readonly meaning: string;
  readonly example: string;
  /** Undefined for required keys. */
  readonly default: string | undefined;
}

export function docAt(path: Path): KeyDoc {
  const schema = schemaAt(path) ?? {};
  const isRequired = schemaAt(path.slice(0, -1))?.required?.includes(String(path.at(-1)));
  const otherwise = [schema['otherwise'], schema.default].find((one) => typeof one === 'string');
  return {
    type: schema.title ?? '',
    meaning: schema.description ?? '',
    example: String(schema['example']),
    default: isRequired ? undefined : (otherwise ?? 'none'),
  };
}

/** A key of the reference. In `path`, 0 stands for any item of a list. */
export interface DocumentedKey {
  readonly path: Path;
  readonly doc: KeyDoc;
}

/** All keys, in the order of the reference. */
export function documentedKeys(path: Path = []): DocumentedKey[] {
  const below = (at: Path) => keysAt(at).flatMap((key) => documentedKeys([...at, key]));
  if (keysAt(path).length > 0) return below(path);
  return [{ path, doc: docAt(path) }, ...below([...path, 0])];
}

/** The sections with a key or a section of this name. Prefers the top level, and sections inside `path`. */
export function sectionsWithKey(name: string, path: Path): string[] {
  const places = documentedKeys()
    .map((key) => key.path.slice(0, key.path.indexOf(name) + 1))
    .filter((place) => place.length > 0)
    .map((place) => keyPath(place.slice(0, -1)).replace('[0]', ''));
  const sections = [...new Set(places)];
  const near = sections.filter((section) => section === '' || section.startsWith(keyPath(path)));
  return near.length > 0 ? near : sections;
}

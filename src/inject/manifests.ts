import { type Document, parseAllDocuments, stringify, type Tags } from 'yaml';
import { messageOf } from '../base/errors.ts';
import { elements, type Fields, fields } from '../base/json.ts';

/** A mistake in what `inject` was given. The message says what to do. */
export class InputError extends Error {
  override readonly name = 'InputError';
}

/** One document of a YAML or JSON file. */
export interface Manifest {
  /** The object, or the items of a List. They can be changed in place. */
  readonly objects: readonly Fields[];
  /** The document as it was written, with its comments, unless an object has changed. */
  print(): string;
}

/**
 * Reads YAML 1.1 as kubectl does: 0400 is octal and `yes` is true, but dates and times stay text.
 * @throws InputError
 */
export function parseManifests(source: string, file: string): Manifest[] {
  const customTags = (tags: Tags): Tags =>
    tags.filter((tag) => typeof tag === 'string' || !/time/i.test(`${tag.tag} ${tag.format}`));
  const documents = parseAllDocuments(source, { version: '1.1', customTags, uniqueKeys: false });
  return documents.map((document, at) => {
    const root = objectOf(document, file);
    const parsed = JSON.stringify(root);
    const written = source.slice(at === 0 ? 0 : document.range[0], documents[at + 1]?.range[0]);
    return {
      objects: String(root['kind']).endsWith('List') ? elements(root['items']).map(fields) : [root],
      print: () =>
        JSON.stringify(root) === parsed
          ? `${document.directives.docStart ? '' : '---\n'}${written.replace(/\n?$/, '\n')}`
          : `---\n${stringify(root, { version: '1.1', compat: 'core', lineWidth: 0 })}`,
    };
  });
}

function objectOf(document: Document, file: string): Fields {
  const [error] = document.errors;
  // The parser's own message quotes the text, which may be that of a Secret.
  if (error !== undefined) {
    throw new InputError(`${file} is not valid YAML on line ${error.linePos?.[0].line}`);
  }
  try {
    // By way of JSON, so that containers which share an anchor get copies of their own.
    return fields(JSON.parse(JSON.stringify(document.toJS({ maxAliasCount: 10_000 }))));
  } catch (cause) {
    throw new InputError(`${file} has an alias that cannot be resolved: ${messageOf(cause)}`);
  }
}

/**
 * Applies the steps of the policy's patch: each value is added at its JSON pointer, and null removes a field.
 * @param prefix the path from `object` to its pod
 */
export function applyPatch(
  object: Fields,
  prefix: readonly string[],
  patch: readonly Fields[],
): void {
  const asJson = (_: string, value: unknown) => (typeof value === 'bigint' ? Number(value) : value);
  for (const [pointer, added] of patch.flatMap((step) => Object.entries(step))) {
    const value: unknown = JSON.parse(JSON.stringify(added, asJson));
    const path = [...prefix, ...pointer.split('/').slice(1)];
    const key = path.pop()?.replaceAll('~1', '/') ?? '';
    const parent = path.reduce<object>((outer, step) => Reflect.get(outer, step), object);
    if (Array.isArray(parent)) parent.splice(key === '-' ? parent.length : Number(key), 0, value);
    else if (value === null) Reflect.deleteProperty(parent, key);
    else Reflect.set(parent, key, value);
  }
}

import { isDeepStrictEqual } from 'node:util';
import { type Fields, fields, fieldsIn, text } from '../base/json.ts';
import { editDocument } from './yaml/edit.ts';
import { parseDocuments, Values } from './yaml/kubectl-values.ts';
import { jsonAsYaml } from './yaml/write.ts';

/** A YAML or JSON file. */
export interface Manifest {
  /** Its objects, with the items of Lists in the place of those. What is inside them can be changed. */
  readonly objects: readonly Fields[];
  /** The file as it was written, except for what has changed. It begins with `---`, so that files can be joined. */
  print(): string;
}

/**
 * Reads a file as kubectl does.
 * @throws InputError
 */
export function parseManifest(written: string, file: string): Manifest {
  const lineEnd = written.includes('\r\n') && !/(?<!\r)\n/.test(written) ? '\r\n' : '\n';
  const source = asYaml(written.replace(/\r\n?/g, '\n').replace(/(?<=[^\n])$/, '\n'));
  const documents = parseDocuments(source).map((document) => {
    const read = () => new Values(document, file).of(document.contents);
    return { document, read, root: read() };
  });
  return {
    objects: documents.flatMap(({ root }) => objectsIn(fields(root))),
    print() {
      let printed = /^(---\s|%|$)/.test(source) ? '' : '---\n';
      let copied = 0;
      for (const { document, read, root } of documents) {
        if (isDeepStrictEqual(root, read())) continue;
        printed += source.slice(copied, document.range[0]) + editDocument(source, document, root);
        copied = document.range[2];
      }
      return (printed + source.slice(copied)).replaceAll('\n', lineEnd);
    },
  };
}

/** A file of JSON can have one object after the other, as `jq` prints them. Each becomes a document. */
function asYaml(source: string): string {
  if (!/^\s*\{/.test(source)) return source;
  const objects: string[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of source.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}]/g)) {
    if (token === '{') depth += 1;
    if (token !== '}' || --depth > 0) continue;
    objects.push(source.slice(start, index + 1).trim());
    start = index + 1;
  }
  const isJson = objects.every((json) => Object.keys(fieldsIn(json)).length > 0);
  if (!isJson || source.slice(start).trim() !== '') return source;
  return objects.map((json) => `---\n${jsonAsYaml(json)}\n`).join('');
}

/** kubectl takes everything with `items` for a list. The items of a PodList and the like need not name their kind. */
function objectsIn(object: Fields): Fields[] {
  const { items, apiVersion } = object;
  if (!Array.isArray(items)) return [object];
  const kind = text(object['kind'])?.replace(/List$/, '');
  return items
    .map(fields)
    .flatMap((item) => objectsIn('kind' in item ? item : { apiVersion, kind, ...item }));
}

import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap } from 'yaml';
import { fields, fieldsIn, text } from '../../../shared/base/json.ts';
import { InputError } from './input-error.ts';
import { type RenderedInput, recordOrigin } from './origins.ts';
import type { ManifestObject } from './shapes.ts';
import { sizeProblem } from './size-limit.ts';
import { editDocument } from './yaml/edit.ts';
import { aliasLimit, DocumentValues, parseDocuments } from './yaml/kubectl-values.ts';
import {
  type LineTree,
  lineFinder,
  linesOnDemand,
  lineTreeOf,
  type Step,
  startOf,
} from './yaml/lines.ts';
import { jsonAsYaml } from './yaml/write.ts';

/** A YAML or JSON file. */
export interface Manifest {
  /** The file's objects, with each List replaced by its items. Callers change their nested fields in place. */
  readonly objects: readonly ManifestObject[];
  /** The value of each document, whatever its type. A path for `originOf` begins with the document's index. */
  readonly documents: readonly unknown[];
  /**
   * Returns the file's original text with the changes applied. It begins with `---`, so that files can be concatenated.
   * @throws InputError
   */
  print(): string;
}

/**
 * Reads a file as kubectl does, and records each object's origin.
 * @param input the kustomization or chart whose output this is
 * @throws InputError
 */
export function parseManifest(content: string, file: string, input?: RenderedInput): Manifest {
  const problem = sizeProblem(Buffer.byteLength(content));
  if (problem !== undefined) throw new InputError(`cannot read ${file}: ${problem}`);
  // The text is edited with LF line endings. CRLF is restored on output if every line of the file had it.
  const lineEnd = content.includes('\r\n') && !/(?<!\r)\n/.test(content) ? '\r\n' : '\n';
  // Files that were joined keep their byte-order marks, each at the start of a line.
  const written = content
    .replace(/\r\n?/g, '\n')
    .replace(/^\uFEFF/gm, '')
    .replace(/(?<=[^\n])$/, '\n');
  const json = jsonObjectsIn(written);
  const source = json?.map(({ yaml }) => `---\n${yaml}\n`).join('') ?? written;
  const limitOfFile = aliasLimit();
  const parsed = parseDocuments(source);
  const documents = parsed.map((document) => {
    const readValue = (limit = aliasLimit()) =>
      new DocumentValues(document, file, limit).toJson(document.contents);
    return { document, readValue, root: readValue(limitOfFile) };
  });
  const found = documents.flatMap(({ root }, index) => flattenLists(fields(root), [index]));
  const jsonLines = json?.map(({ offset }) => offset).map(lineFinder(written));
  const origin = input ? { input } : { file, lines: linesOf(parsed, source, jsonLines) };
  for (const { object, steps } of found) recordOrigin(object, { ...origin, steps });
  const roots = documents.map(({ root }) => root);
  recordOrigin(roots, origin);
  return {
    objects: found.map(({ object }) => object),
    documents: roots,
    print() {
      let printed = /^(---\s|%|$)/.test(source) ? '' : '---\n';
      let copiedUpTo = 0;
      for (const { document, readValue, root } of documents) {
        const before = readValue();
        if (isDeepStrictEqual(root, before)) continue;
        // The edited text is parsed again, beside the original. Only a List can be large enough for that to matter.
        const tooLarge = sizeProblem(document.range[2] - document.range[0], 2);
        if (tooLarge !== undefined)
          throw new InputError(`cannot edit a document in ${file}: ${tooLarge}`);
        printed +=
          source.slice(copiedUpTo, document.range[0]) +
          editDocument(source, document, before, root);
        copiedUpTo = document.range[2];
      }
      return (printed + source.slice(copiedUpTo)).replaceAll('\n', lineEnd);
    },
  };
}

/** @param jsonLines the line of each object in a JSON file, whose lines are not those of `source` */
function linesOf(
  documents: readonly Document.Parsed[],
  source: string,
  jsonLines: readonly number[] | undefined,
): LineTree {
  const lineAt = lineFinder(source);
  // In YAML 1.1, a directive also applies to the later documents, so those can't be parsed alone.
  const hasDirectives = /^%TAG/m.test(source);
  const trees = documents.map((document, index) => {
    const line = jsonLines?.[index] ?? lineAt(startOf(document.contents));
    if (hasDirectives || !isMap(document.contents)) return lineTreeOf(document, lineAt, line);
    return linesOnDemand(source.slice(documents[index - 1]?.range[2], document.range[2]), line);
  });
  return { line: 1, children: new Map(trees.entries()) };
}

/**
 * A JSON file can hold several objects in a row, as `jq` prints them. This turns each into a YAML document. For any
 * other text, it returns undefined.
 */
function jsonObjectsIn(source: string): { yaml: string; offset: number }[] | undefined {
  if (!/^\s*\{/.test(source)) return undefined;
  const objects: { json: string; offset: number }[] = [];
  let depth = 0;
  let start = 0;
  // Strings are matched as whole tokens, so that braces inside them are not counted. An unclosed string is a token
  // too, or each escaped quote in it would begin another search.
  for (const { 0: token, index } of source.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"?|[{}]/g)) {
    if (token === '{') depth += 1;
    if (token !== '}' || --depth > 0) continue;
    const json = source.slice(start, index + 1).trim();
    objects.push({ json, offset: index + 1 - json.length });
    start = index + 1;
  }
  const isJson = objects.every(({ json }) => Object.keys(fieldsIn(json)).length > 0);
  if (!isJson || source.slice(start).trim() !== '') return undefined;
  return objects.map(({ json, offset }) => ({ yaml: jsonAsYaml(json), offset }));
}

/**
 * kubectl treats any object with `items` as a list. The items of a typed list, such as a PodList, may omit their kind.
 */
function flattenLists(
  object: ManifestObject,
  steps: readonly Step[],
): { object: ManifestObject; steps: readonly Step[] }[] {
  const { items, apiVersion } = object;
  if (!Array.isArray(items)) return [{ object, steps }];
  const kind = text(object.kind)?.replace(/List$/, '');
  return items
    .map(fields)
    .flatMap((item, index) =>
      flattenLists('kind' in item ? item : { apiVersion, kind, ...item }, [
        ...steps,
        'items',
        index,
      ]),
    );
}

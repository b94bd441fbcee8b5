import { isDeepStrictEqual } from 'node:util';
import { fields, fieldsIn, text } from '../../../shared/base/json.ts';
import { InputError } from './input-error.ts';
import { type RenderedInput, recordOrigin } from './origins.ts';
import type { ManifestObject } from './shapes.ts';
import { sizeProblem } from './size-limit.ts';
import { editDocument } from './yaml/edit.ts';
import { aliasLimit, DocumentValues, parseDocuments } from './yaml/kubectl-values.ts';
import { type LineTree, lineFinder, lineTreeOf, type Step } from './yaml/lines.ts';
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
  const source =
    jsonObjectsIn(written)
      ?.map(({ yaml }) => `---\n${yaml}\n`)
      .join('') ?? written;
  const limitOfFile = aliasLimit();
  const documents = parseDocuments(source).map((document) => {
    const readValue = (limit = aliasLimit()) =>
      new DocumentValues(document, file, limit).toJson(document.contents);
    return { document, readValue, root: readValue(limitOfFile) };
  });
  const found = documents.flatMap(({ root }, index) => flattenLists(fields(root), [index]));
  const lines = linesOnDemand(written, file);
  for (const { object, steps } of found)
    recordOrigin(object, input ? { input } : { file, lines, steps });
  const roots = documents.map(({ root }) => root);
  recordOrigin(roots, input ? { input } : { file, lines });
  return {
    objects: found.map(({ object }) => object),
    documents: roots,
    print() {
      let printed = /^(---\s|%|$)/.test(source) ? '' : '---\n';
      let copiedUpTo = 0;
      for (const { document, readValue, root } of documents) {
        if (isDeepStrictEqual(root, readValue())) continue;
        // The edited text is parsed again, beside the original. Only a List can be large enough for that to matter.
        const tooLarge = sizeProblem(document.range[2] - document.range[0], 2);
        if (tooLarge !== undefined)
          throw new InputError(`cannot edit a document in ${file}: ${tooLarge}`);
        printed +=
          source.slice(copiedUpTo, document.range[0]) + editDocument(source, document, root);
        copiedUpTo = document.range[2];
      }
      return (printed + source.slice(copiedUpTo)).replaceAll('\n', lineEnd);
    },
  };
}

/** Parses the file again when a line is needed, because the syntax trees of a whole repository would fill the memory. */
function linesOnDemand(source: string, file: string): () => LineTree {
  let tree: LineTree | undefined;
  return () => {
    if (tree) return tree;
    const lineInFile = lineFinder(source);
    const parts = jsonObjectsIn(source) ?? [{ yaml: source, offset: 0 }];
    const documents = parts.flatMap(({ yaml, offset }) => {
      const [linesBefore, lineInPart] = [lineInFile(offset) - 1, lineFinder(yaml)];
      return parseDocuments(yaml).map((document) =>
        lineTreeOf(
          document,
          new DocumentValues(document, file),
          (at) => linesBefore + lineInPart(at),
        ),
      );
    });
    tree = { line: 1, children: new Map(documents.entries()) };
    return tree;
  };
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

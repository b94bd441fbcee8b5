import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap } from 'yaml';
import { fields, fieldsIn, text } from '../../../shared/base/json.ts';
import { ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import { InputError } from './input-error.ts';
import { type RenderedInput, recordOrigin } from './origins.ts';
import type { ManifestObject } from './shapes.ts';
import { sizeProblem } from './size-limit.ts';
import { editDocument } from './yaml/edit.ts';
import { aliasLimit, DocumentValues, eachDocument } from './yaml/kubectl-values.ts';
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
  /** As in `Source`. */
  readonly isLossless: boolean;
}

export interface EditableManifest extends Manifest {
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
  return read(content, file, input).manifest;
}

/**
 * Like `parseManifest`, but it keeps the syntax trees, which take most of the memory.
 * @throws InputError
 */
export function parseForEditing(content: string, file: string): EditableManifest {
  const trees: Document.Parsed[] = [];
  const { manifest, source } = read(content, file, undefined, trees);
  // The text is edited with LF line endings. CRLF is restored on output if every line of the file had it.
  const hasCrlf = content.includes('\r\n') && !/(?<!\r)\n/.test(content);
  const print = () => {
    let printed = /^(---\s|%|$)/.test(source) ? '' : '---\n';
    let copiedUpTo = 0;
    for (const [index, document] of trees.entries()) {
      const root = manifest.documents[index];
      const before = new DocumentValues(document, file).toJson(document.contents);
      if (isDeepStrictEqual(root, before)) continue;
      // The edited text is parsed again, beside the original. Only a List can be large enough for that to matter.
      const tooLarge = sizeProblem(document.range[2] - document.range[0], 2);
      if (tooLarge !== undefined)
        throw new InputError(`cannot edit a document in ${file}: ${tooLarge}`);
      printed +=
        source.slice(copiedUpTo, document.range[0]) + editDocument(source, document, before, root);
      copiedUpTo = document.range[2];
    }
    printed += source.slice(copiedUpTo);
    return hasCrlf ? printed.replaceAll('\n', '\r\n') : printed;
  };
  return { ...manifest, print };
}

/** @param trees collects the syntax trees, whose offsets are in the returned `source` */
function read(
  content: string,
  file: string,
  input: RenderedInput | undefined,
  trees?: Document.Parsed[],
): { manifest: Manifest; source: string } {
  const problem = sizeProblem(Buffer.byteLength(content));
  if (problem !== undefined) throw new InputError(`cannot read ${file}: ${problem}`);
  // Files that were joined keep their byte-order marks, each at the start of a line.
  const lines = content.replace(/\r\n?/g, '\n').replace(/^\uFEFF/gm, '');
  const written = lines === '' || lines.endsWith('\n') ? lines : `${lines}\n`;
  const json = jsonObjectsIn(written);
  const source = json?.map(({ yaml }) => `---\n${yaml}\n`).join('') ?? written;
  const jsonLines = json?.map(({ offset }) => offset).map(lineFinder(written));
  const linesOf = input ? undefined : lineTreeFinder(source);
  const limit = aliasLimit();
  const roots: unknown[] = [];
  const children = new Map<Step, LineTree>();
  let isLossless = true;
  let end = 0;
  for (const document of eachDocument(source)) {
    const values = new DocumentValues(document, file, limit);
    const index = roots.push(values.toJson(document.contents)) - 1;
    const part = source.slice(end, document.range[2]);
    end = document.range[2];
    if (values.hasRepeatedKeys || mayCutAnnotation(part)) isLossless = false;
    if (linesOf) children.set(index, linesOf(document, part, jsonLines?.[index]));
    trees?.push(document);
  }
  const found = roots.flatMap((root, index) => flattenLists(fields(root), [index]));
  const origin = input ? { input } : { file, lines: { line: 1, children } };
  for (const { object, steps } of found) recordOrigin(object, { ...origin, steps });
  recordOrigin(roots, origin);
  const objects = found.map(({ object }) => object);
  return { manifest: { objects, documents: roots, isLossless }, source };
}

/** Whether a document has both one of our annotations and a comment after some value. */
function mayCutAnnotation(document: string): boolean {
  return document.includes(ANNOTATION_PREFIX) && /\S[ \t]+#/.test(document);
}

/**
 * The function takes a document of `source` and its text. For an object in a JSON file, whose lines are not those of
 * `source`, it also takes the line.
 */
function lineTreeFinder(source: string) {
  const lineAt = lineFinder(source);
  // In YAML 1.1, a directive also applies to the later documents, so those can't be parsed alone.
  const hasDirectives = /^%TAG/m.test(source);
  return (document: Document.Parsed, part: string, line = lineAt(startOf(document.contents))) =>
    hasDirectives || !isMap(document.contents)
      ? lineTreeOf(document, lineAt, line)
      : linesOnDemand(part, line);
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

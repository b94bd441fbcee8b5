/** Reads a policy's source in deploy/policies, with its pieces. The README there explains the notation. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ANNOTATION_LISTS } from './annotation-lists.ts';

export const SOURCES = 'deploy/policies';
const ROOT = join(import.meta.dirname, '..', '..');
const INCLUDE = /^ *# include (\S+)( whole)?(?: as (\w+))?( for oldObject)?$/;

export interface Line {
  readonly text: string;
  /** Where it was written, as `deploy/policies/FILE:LINE`. */
  readonly place: string;
  /** It comes from a piece that was included with `whole`. */
  readonly isKept?: boolean;
}

/** Returns the text of a file below deploy/policies, or undefined if there is none. */
export type ReadSource = (file: string) => string | undefined;

export const readSource: ReadSource = (file) => {
  const path = join(ROOT, SOURCES, file);
  return existsSync(path) ? readFileSync(path, 'utf8') : undefined;
};

/**
 * The lines of a source, with each `# include FILE` replaced by that file, and each `${NAME}` by that list.
 * @throws Error if there is no such file or list
 */
export function sourceLines(file: string, read: ReadSource, includedAt = SOURCES): Line[] {
  const source = read(file);
  if (source === undefined) throw new Error(`${includedAt}: there is no file ${file}`);
  const texts = source.trimEnd().split('\n');
  return texts.flatMap((text, index) => {
    const place = `${SOURCES}/${file}:${index + 1}`;
    const indentation = /^ */.exec(text)?.[0] ?? '';
    const [, piece, whole, prefix, old] = INCLUDE.exec(text) ?? [];
    if (piece === undefined) return withLists({ text, place }, indentation);
    const included = sourceLines(piece, read, place);
    return (old ? forOldObject(included) : prefixed(included, prefix ?? '')).map((line) => ({
      ...line,
      text: line.text && indentation + line.text,
      ...(whole && { isKept: true }),
    }));
  });
}

function withLists({ text, place }: Line, indentation: string): Line[] {
  const filled = text.replace(/\$\{(\w+)\}/g, (_, name: string) => {
    const list = ANNOTATION_LISTS[name];
    if (list !== undefined) return list.replaceAll('\n', `\n${indentation}`);
    throw new Error(`${place}: tools/policies/annotation-lists.ts has no list ${name}`);
  });
  return filled.split('\n').map((part) => ({ text: part, place }));
}

/** Renames the variables that a piece defines, so that one policy can hold two pieces that define the same names. */
function prefixed(piece: readonly Line[], prefix: string): Line[] {
  const defined = new Set(piece.flatMap(({ text }) => text.match(/(?<=^- name: )\w+/) ?? []));
  const rename = (name: string) => (defined.has(name) ? prefix + name : name);
  return piece.map((line) => ({
    ...line,
    text: line.text.replace(/(?<=^- name: |\bvariables\.)\w+/g, rename),
  }));
}

/**
 * Copies the variables that depend on `object`, so that they read `oldObject`. CEL has no functions to do that with.
 * The other variables stay shared, because the chart and the overlays replace the settings by their names.
 */
function forOldObject(piece: readonly Line[]): Line[] {
  const variables: Line[][] = [];
  for (const line of piece) {
    if (line.text.startsWith('- name: ')) variables.push([line]);
    else if (line.text.startsWith(' ')) variables.at(-1)?.push(line);
  }
  const dependent = new Set(['dyn(object)']);
  const copies = variables.filter((lines) => {
    const code = lines.map(({ text }) => text).join('\n');
    if (!code.match(/dyn\(object\)|(?<=\bvariables\.)\w+/g)?.some((name) => dependent.has(name)))
      return false;
    dependent.add(/\w+$/m.exec(code)?.[0] ?? '');
    return true;
  });
  return prefixed(copies.flat(), 'old_').map((line) => ({
    ...line,
    text: line.text.replaceAll('dyn(object)', 'dyn(oldObject)'),
  }));
}

/** Reads a policy's source in deploy/policies, with its pieces. The README there explains the notation. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ANNOTATION_LISTS } from './annotation-lists.ts';

export const SOURCES = 'deploy/policies';
const ROOT = join(import.meta.dirname, '..', '..');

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
    const [, piece, whole, prefix] = /^ *# include (\S+)( whole)?(?: as (\w+))?$/.exec(text) ?? [];
    if (piece === undefined) return withLists({ text, place }, indentation);
    return prefixed(sourceLines(piece, read, place), prefix ?? '').map((line) => ({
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

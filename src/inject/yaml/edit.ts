/** Changes a YAML document where its values have changed. All other text stays: quotes, comments and layout. */
import { isDeepStrictEqual } from 'node:util';
import {
  CST,
  type Document,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  visit,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { elements, type Fields, fields } from '../../base/json.ts';
import { isMerge, parseDocuments, Values } from './kubectl-values.ts';
import { blockField, blockItem, blockText, flowText, hasEntries } from './write.ts';

/** The text of the document, from `range[0]` to `range[2]` in `source`, changed so that its value is `wanted`. */
export function editDocument(source: string, document: Document.Parsed, wanted: unknown): string {
  const { contents: root, range } = document;
  const values = new Values(document, 'the input');
  const edited = new Editor(source, values).edit(root, values.of(root), wanted);
  const text = edited && splice(source, range[0], range[2], edited);
  // An edit can change its neighbor, as when a blank line comes to follow a text with `|+`.
  if (text !== undefined && hasValue(text, wanted)) return text;
  return `${document.directives.docStart ? '---\n' : ''}${blockText(wanted, '')}\n`;
}

function hasValue(text: string, wanted: unknown): boolean {
  const [document] = parseDocuments(text);
  if (document === undefined || document.errors.length > 0) return false;
  return isDeepStrictEqual(new Values(document, 'the output').of(document.contents), wanted);
}

/** The text that takes the place of a part of the source. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

function splice(source: string, start: number, end: number, edit: Edit): string {
  return source.slice(start, edit.start) + edit.text + source.slice(edit.end, end);
}

/** A field of a mapping or an item of a sequence, as it should be. */
interface Entry {
  /** Undefined in a sequence. */
  readonly key?: string;
  /** Its index among those that are written, or -1 if it is new. */
  readonly at: number;
  readonly before: unknown;
  readonly wanted: unknown;
}

type Collection = YAMLMap | YAMLSeq;

class Editor {
  readonly #source: string;
  readonly #values: Values;
  /** Nodes whose text has changed or is gone. An alias of one must be written out. Anchors come before their aliases. */
  readonly #changed = new Set<unknown>();

  constructor(source: string, values: Values) {
    this.#source = source;
    this.#values = values;
  }

  /** Undefined if the node has to be written again. */
  edit(node: unknown, before: unknown, wanted: unknown): Edit | undefined {
    if (isDeepStrictEqual(before, wanted) && !this.#hasStaleAlias(node)) {
      const [start = 0] = isNode(node) ? (node.range ?? []) : [];
      return isNode(node) ? { start, end: start, text: '' } : undefined;
    }
    this.#changed.add(node);
    if (!isCollection(node) || !node.srcToken || node.items.length === 0) return undefined;
    if (!hasEntries(wanted) || isSeq(node) !== Array.isArray(wanted)) return undefined;
    const entries = isMap(node)
      ? this.#fieldsOf(node, fields(before), fields(wanted))
      : itemsOf(elements(before), elements(wanted));
    return entries && this.#join(node, entries);
  }

  /** New fields come last. Undefined if a field has no single place in the text. */
  #fieldsOf(node: YAMLMap, before: Fields, wanted: Fields): Entry[] | undefined {
    const written = node.items.map((pair) => this.#values.keyOf(pair));
    const isUnclear = (pair: Pair) => isMerge(pair) || !isScalar(pair.key);
    if (node.items.some(isUnclear) || new Set(written).size < written.length) return undefined;
    return [...new Set([...written, ...Object.keys(wanted)])]
      .filter((key) => Object.hasOwn(wanted, key))
      .map((key) => ({ key, at: written.indexOf(key), before: before[key], wanted: wanted[key] }));
  }

  /** Each entry that stays keeps the text before it, with its comments. */
  #join(node: Collection, entries: readonly Entry[]): Edit {
    const source = this.#source;
    const spans = node.items.map((_, at) => this.#spanOf(node, at));
    const [start, end] = [spans[0]?.start ?? 0, spans.at(-1)?.end ?? 0];
    const lead = source.slice(source.lastIndexOf('\n', start - 1) + 1, start);
    const indent = ' '.repeat(lead.length);
    const flowGap = lead.trim() === '' ? `,\n${lead}` : ', ';
    const usualGap = node.flow ? flowGap : `\n${indent}`;
    const kept = new Set(entries.map(({ at }) => at));
    for (const item of node.items.filter((_, at) => !kept.has(at))) this.#discard(item);
    const texts = entries.map((entry, position) => {
      const [previous, span] = [spans[entry.at - 1], spans[entry.at]];
      const gap = previous && span ? source.slice(previous.end, span.start) : usualGap;
      const item = node.items[entry.at];
      const edit = span && this.edit(isPair(item) ? item.value : item, entry.before, entry.wanted);
      if (edit === undefined) this.#discard(item);
      const text = edit ? splice(source, span.start, span.end, edit) : newText(node, entry, indent);
      return (position > 0 ? gap : gap.replace(/^[\s,]*/, '')) + text;
    });
    return { start, end, text: texts.join('') };
  }

  /** From an entry's dash, anchor or key to its last character, or in a block to the end of that line. */
  #spanOf(node: Collection, at: number): { start: number; end: number } {
    const item = node.items[at];
    const tokens = (CST.isCollection(node.srcToken) && node.srcToken.items[at]?.start) || [];
    const mark = tokens.find(({ type }) => !/^(space|newline|comment|comma)$/.test(type));
    const start = mark?.offset ?? rangeOf(isPair(item) ? item.key : item)[0];
    const end = endOf(item);
    return { start, end: node.flow ? end : this.#source.indexOf('\n', end - 1) };
  }

  #discard(item: unknown): void {
    for (const node of isPair(item) ? [item.key, item.value] : [item]) {
      if (isNode(node)) visit(node, { Node: (_, inner) => void this.#changed.add(inner) });
    }
  }

  #hasStaleAlias(node: unknown): boolean {
    let isStale = false;
    visit(node as Node | null, {
      Alias: (_, alias) => {
        isStale ||= this.#changed.has(this.#values.targetOf(alias));
      },
    });
    return isStale;
  }
}

/** Finds the items that were there before: by their place, or if some have come or gone, by their names. */
function itemsOf(before: readonly unknown[], wanted: readonly unknown[]): Entry[] {
  const identity = (item: unknown) => fields(item)['name'] ?? item;
  let next = 0;
  return wanted.map((item, position) => {
    const isSame = (old: unknown, at: number) =>
      at >= next && isDeepStrictEqual(identity(old), identity(item));
    const at = before.length === wanted.length ? position : before.findIndex(isSame);
    next = Math.max(next, at + 1);
    return { at, before: before[at], wanted: item };
  });
}

function newText({ flow }: Collection, { key, wanted }: Entry, indent: string): string {
  if (flow) return (key === undefined ? '' : `${flowText(key)}: `) + flowText(wanted);
  return key === undefined ? blockItem(wanted, indent) : blockField(key, wanted, indent);
}

/** The range of a block includes the comments after it, so this is the end of its last value. */
function endOf(item: unknown): number {
  if (isPair(item)) return endOf(item.value ?? item.key);
  const last = isCollection(item) && !(item.flow && item.srcToken) && item.items.at(-1);
  return last ? endOf(last) : rangeOf(item)[1];
}

function rangeOf(node: unknown): readonly [number, number, number] {
  return (isNode(node) && node.range) || [0, 0, 0];
}

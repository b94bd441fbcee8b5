/**
 * Edits a YAML document only where its values have changed. All other text is kept, including quotes, comments and
 * layout.
 */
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
import { elements, type Fields, fields } from '../../../../shared/base/json.ts';
import { DocumentValues, isMerge, parseDocuments } from './kubectl-values.ts';
import { blockField, blockItem, blockText, flowText, hasEntries } from './write.ts';

/**
 * Returns the document's text (`range[0]` to `range[2]` of `source`), edited so that its value is `wanted`.
 * @param before the document's value
 */
export function editDocument(
  source: string,
  document: Document.Parsed,
  before: unknown,
  wanted: unknown,
): string {
  const { contents: root, range } = document;
  const values = new DocumentValues(document, 'the input');
  const textWith = (written: Written) => {
    const edited = new Editor(source, values, written).edit(root, before, wanted);
    return edited && splice(source, range[0], range[2], edited);
  };
  const newValues = new Set<unknown>();
  const text = textWith((value) => {
    newValues.add(value);
    return value;
  });
  // An edit can change a neighboring value, for example if a blank line ends up after a `|+` block scalar. So the
  // result is checked, and if it is wrong, the whole document is written from scratch. The new values are most of the
  // text, but only their ends touch the user's text, so the check parses the same edit with shortened values.
  const shortened = textWith(endsOf);
  if (text && shortened && hasValue(shortened, withEndsOf(newValues, wanted))) return text;
  return `${document.directives.docStart ? '---\n' : ''}${blockText(wanted, '')}\n`;
}

/** Keeps only the entries on the way to the first and the last scalar, so that the text begins and ends with the same lines. */
function endsOf(value: unknown, keepsFirst = true, keepsLast = true): unknown {
  if (!hasEntries(value)) return value;
  const entries = Object.entries(value);
  const kept = entries.flatMap(([key, inner], index) => {
    const [isFirst, isLast] = [
      keepsFirst && index === 0,
      keepsLast && index === entries.length - 1,
    ];
    return isFirst || isLast ? [[key, endsOf(inner, isFirst, isLast)] as const] : [];
  });
  return Array.isArray(value) ? kept.map(([, item]) => item) : Object.fromEntries(kept);
}

/** Shortens the `parts` of the value. */
function withEndsOf(parts: ReadonlySet<unknown>, value: unknown): unknown {
  if (!hasEntries(value) || parts.has(value)) return endsOf(value);
  if (Array.isArray(value)) return value.map((item) => withEndsOf(parts, item));
  const entries = Object.entries(value).map(([key, field]) => [key, withEndsOf(parts, field)]);
  return Object.fromEntries(entries);
}

function hasValue(text: string, wanted: unknown): boolean {
  const [document] = parseDocuments(text);
  if (document === undefined || document.errors.length > 0) return false;
  return isDeepStrictEqual(
    new DocumentValues(document, 'the output').toJson(document.contents),
    wanted,
  );
}

/** Replaces the source from `start` to `end` with `text`. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

function splice(source: string, start: number, end: number, edit: Edit): string {
  return source.slice(start, edit.start) + edit.text + source.slice(edit.end, end);
}

/** A field of a mapping or an item of a sequence, with its old and its wanted value. */
interface Entry {
  /** The items of a sequence have no key. */
  readonly key?: string;
  /** The entry's index in the source, or -1 if the entry is new. */
  readonly index: number;
  readonly before: unknown;
  readonly wanted: unknown;
}

type Collection = YAMLMap | YAMLSeq;

/** Returns what to write for a value that gets a new text. */
type Written = (value: unknown) => unknown;

class Editor {
  readonly #source: string;
  readonly #values: DocumentValues;
  readonly #written: Written;
  /**
   * The nodes that were changed or removed. An alias of such a node must be replaced with its value. Anchors come
   * before their aliases, so one pass is enough.
   */
  readonly #changed = new Set<unknown>();

  constructor(source: string, values: DocumentValues, written: Written) {
    this.#source = source;
    this.#values = values;
    this.#written = written;
  }

  /** Returns undefined if the node cannot be edited in place, and has to be written from scratch. */
  edit(node: unknown, before: unknown, wanted: unknown): Edit | undefined {
    if (isDeepStrictEqual(before, wanted) && !this.#hasStaleAlias(node)) {
      const [start] = rangeOf(node);
      return isNode(node) ? { start, end: start, text: '' } : undefined;
    }
    this.#changed.add(node);
    if (!isCollection(node) || !node.srcToken || node.items.length === 0) return undefined;
    if (!hasEntries(wanted) || isSeq(node) !== Array.isArray(wanted)) return undefined;
    const entries = isMap(node)
      ? this.#matchFields(node, fields(before), fields(wanted))
      : matchItems(elements(before), elements(wanted));
    return entries && this.#joinEntries(node, entries);
  }

  /**
   * Lists the wanted fields, with the new ones last. Returns undefined if a field has no single place in the source, as
   * with merge keys or duplicate keys.
   */
  #matchFields(node: YAMLMap, before: Fields, wanted: Fields): Entry[] | undefined {
    const sourceKeys = node.items.map((pair) => this.#values.keyOf(pair));
    const isAmbiguous = (pair: Pair) => isMerge(pair) || !isScalar(pair.key);
    const indexByKey = new Map(sourceKeys.map((key, index) => [key, index]));
    if (node.items.some(isAmbiguous) || indexByKey.size < sourceKeys.length) return undefined;
    return [...new Set([...sourceKeys, ...Object.keys(wanted)])]
      .filter((key) => Object.hasOwn(wanted, key))
      .map((key) => ({
        key,
        index: indexByKey.get(key) ?? -1,
        before: before[key],
        wanted: wanted[key],
      }));
  }

  /** Builds the collection's new text. Each entry that stays keeps the text before it, including its comments. */
  #joinEntries(node: Collection, entries: readonly Entry[]): Edit {
    const source = this.#source;
    const spans = node.items.map((_, index) => this.#spanOf(node, index));
    const [start, end] = [spans[0]?.start ?? 0, spans.at(-1)?.end ?? 0];
    const linePrefix = source.slice(source.lastIndexOf('\n', start - 1) + 1, start);
    const indent = ' '.repeat(linePrefix.length);
    const flowGap = linePrefix.trim() === '' ? `,\n${linePrefix}` : ', ';
    const defaultGap = node.flow ? flowGap : `\n${indent}`;
    const kept = new Set(entries.map(({ index }) => index));
    for (const item of node.items.filter((_, index) => !kept.has(index))) this.#markChanged(item);
    const texts = entries.map((entry, position) => {
      const [previous, span] = [spans[entry.index - 1], spans[entry.index]];
      const gap = previous && span ? source.slice(previous.end, span.start) : defaultGap;
      const item = node.items[entry.index];
      const edit = span && this.edit(isPair(item) ? item.value : item, entry.before, entry.wanted);
      if (edit === undefined) this.#markChanged(item);
      const text = edit
        ? splice(source, span.start, span.end, edit)
        : newText(node, entry.key, this.#written(entry.wanted), indent);
      return (position > 0 ? gap : gap.replace(/^[\s,]*/, '')) + text;
    });
    return { start, end, text: texts.join('') };
  }

  /**
   * Returns the range from an entry's dash, anchor or key to its last character. In block style, it extends to the end
   * of that line.
   */
  #spanOf(node: Collection, index: number): { start: number; end: number } {
    const item = node.items[index];
    const tokens = (CST.isCollection(node.srcToken) && node.srcToken.items[index]?.start) || [];
    const firstToken = tokens.find(({ type }) => !/^(space|newline|comment|comma)$/.test(type));
    const start = firstToken?.offset ?? rangeOf(isPair(item) ? item.key : item)[0];
    const end = endOf(item);
    return { start, end: node.flow ? end : this.#source.indexOf('\n', end - 1) };
  }

  #markChanged(item: unknown): void {
    for (const node of isPair(item) ? [item.key, item.value] : [item]) {
      if (isNode(node)) visit(node, { Node: (_, inner) => void this.#changed.add(inner) });
    }
  }

  /** Whether the node contains an alias whose anchored node was changed or removed. */
  #hasStaleAlias(node: unknown): boolean {
    if (!this.#values.hasAliases) return false;
    let isStale = false;
    visit(node as Node | null, {
      Alias: (_, alias) => {
        isStale ||= this.#changed.has(this.#values.targetOf(alias));
      },
    });
    return isStale;
  }
}

/**
 * Matches the wanted items of a sequence with the old ones: by position if the length is the same, and otherwise by
 * name.
 */
function matchItems(before: readonly unknown[], wanted: readonly unknown[]): Entry[] {
  const identity = (item: unknown) => JSON.stringify(fields(item)['name'] ?? item);
  // The first index comes last, so that the indices that have been passed are easy to remove.
  const indices = Map.groupBy([...before.keys()].reverse(), (index) => identity(before[index]));
  let searchFrom = 0;
  const find = (item: unknown) => {
    const candidates = indices.get(identity(item)) ?? [];
    while ((candidates.at(-1) ?? searchFrom) < searchFrom) candidates.pop();
    return candidates.at(-1) ?? -1;
  };
  return wanted.map((item, position) => {
    const index = before.length === wanted.length ? position : find(item);
    searchFrom = Math.max(searchFrom, index + 1);
    return { index, before: before[index], wanted: item };
  });
}

function newText(
  { flow }: Collection,
  key: string | undefined,
  wanted: unknown,
  indent: string,
): string {
  if (flow) return (key === undefined ? '' : `${flowText(key)}: `) + flowText(wanted);
  return key === undefined ? blockItem(wanted, indent) : blockField(key, wanted, indent);
}

/** Returns the end of the item's last value. The parser's own range of a block would include the comments after it. */
function endOf(item: unknown): number {
  if (isPair(item)) return endOf(item.value ?? item.key);
  const last = isCollection(item) && !(item.flow && item.srcToken) && item.items.at(-1);
  return last ? endOf(last) : rangeOf(item)[1];
}

function rangeOf(node: unknown): readonly [number, number, number] {
  return (isNode(node) && node.range) || [0, 0, 0];
}

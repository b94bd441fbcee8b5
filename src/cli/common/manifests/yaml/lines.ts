/** Finds the line of each field in a document. The result is much smaller than the syntax tree, so it can be kept. */
import { type Document, isAlias, isMap, isNode, isScalar, isSeq } from 'yaml';
import { type DocumentValues, isMerge } from './kubectl-values.ts';

/** A key of a mapping, or an index of a list. */
export type Step = string | number;

export interface LineTree {
  /** For a field, the line of its key. */
  readonly line: number;
  /** Where the text of a `|` block begins. In other styles, the lines of a value are not those of the file. */
  readonly blockLine?: number;
  readonly children?: ReadonlyMap<Step, LineTree>;
}

export type LineAt = (offset: number) => number;

export function lineFinder(source: string): LineAt {
  const breaks = Array.from(source.matchAll(/\r\n?|\n/g), ({ index }) => index);
  return (offset) => {
    let [low, high] = [0, breaks.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((breaks[middle] ?? offset) < offset) low = middle + 1;
      else high = middle;
    }
    return low + 1;
  };
}

export function startOf(node: unknown): number {
  return (isNode(node) ? node.range?.[0] : undefined) ?? 0;
}

/** Resolves aliases, merge keys and duplicate keys as `DocumentValues` does. */
export function lineTreeOf(
  document: Document.Parsed,
  values: DocumentValues,
  lineAt: LineAt,
): LineTree {
  const aliased = new Map<unknown, LineTree>();
  const resolved = (node: unknown) => (isAlias(node) ? values.targetOf(node) : node);
  const mergedFields = (node: unknown) => {
    const target = resolved(node);
    const mappings = isSeq(target) ? target.items.toReversed() : [node];
    return mappings.flatMap((one) => [...(treeOf(one).children ?? [])]);
  };
  const treeOf = (node: unknown): LineTree => {
    if (isAlias(node)) {
      const target = resolved(node);
      const tree = aliased.get(target) ?? treeOf(target);
      aliased.set(target, tree);
      return tree;
    }
    const line = lineAt(startOf(node));
    if (isSeq(node)) return { line, children: new Map(node.items.map(treeOf).entries()) };
    if (isScalar(node) && node.type === 'BLOCK_LITERAL') return { line, blockLine: line + 1 };
    if (!isMap(node)) return { line };
    const fields = node.items.flatMap((pair): [Step, LineTree][] =>
      isMerge(pair)
        ? mergedFields(pair.value)
        : [[values.keyOf(pair), { ...treeOf(pair.value), line: lineAt(startOf(pair.key)) }]],
    );
    return { line, children: new Map(fields) };
  };
  return treeOf(document.contents);
}

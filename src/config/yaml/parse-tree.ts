import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  type YAMLError,
  type YAMLMap,
  type Scalar as YamlScalar,
} from 'yaml';
import { cleanText } from '../../base/user-text.ts';
import { keyPath, type Path, type Position, type Problem } from '../problem.ts';
import { syntaxProblem } from './syntax-problem.ts';
import type { Entry, Mapping, Scalar, Tree } from './tree.ts';

/**
 * Far more than any configuration needs. Nested aliases can turn a short text into millions of
 * values.
 */
const MOST_VALUES = 10_000;
/** Far deeper than any configuration. */
const DEEPEST = 32;

/** The context of the traversal. */
interface Walk {
  readonly document: Document;
  readonly positionAt: (offset: number) => Position;
  readonly report: (at: Position, path: Path, wrong: string, write: string) => void;
  /** The parents of the current node. An alias to one of them would never end. */
  readonly around: Set<Node>;
  values: number;
}

/**
 * Parses YAML 1.2 (core schema, one document, merge keys). Returns no tree after a syntax error.
 * After duplicate keys or invalid aliases it returns one, so that the other checks can run.
 */
export function parseTree(written: string): {
  tree: Tree | undefined;
  problems: readonly Problem[];
} {
  // No-break spaces come from web pages and word processors, code fences from Markdown.
  const text = written.replaceAll('\u00a0', ' ').replace(/^```.*$/gm, '');
  const lines = new LineCounter();
  const document = parseDocument(text, {
    lineCounter: lines,
    prettyErrors: false,
    uniqueKeys: false,
    stringKeys: true,
    schema: 'core',
    resolveKnownTags: false,
  });
  const positionAt = (offset: number): Position => {
    const { line, col } = lines.linePos(Math.min(offset, text.length));
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const error = firstError([...document.errors, ...document.warnings], text);
  if (error !== undefined) {
    const at = positionAt(error.pos[0]);
    const line = text.split('\n')[at.line - 1] ?? '';
    return { tree: undefined, problems: [syntaxProblem(error, at, line)] };
  }
  const problems: Problem[] = [];
  const report: Walk['report'] = (at, path, wrong, write) =>
    problems.push({ at, key: keyPath(path), wrong, write });
  const walk = { document, positionAt, report, around: new Set<Node>(), values: 0 };
  const tree = toTree(walk, document.contents, [], positionAt(0));
  return { tree, problems };
}

/**
 * The first error in the file: it causes most others. In JSON, errors about the braces around it come before it,
 * and say less.
 */
function firstError(errors: readonly YAMLError[], text: string): YAMLError | undefined {
  const inOrder = errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
  const isExact = ({ code }: YAMLError) => code === 'UNEXPECTED_TOKEN' || code === 'MISSING_CHAR';
  return (text.trimStart().startsWith('{') ? inOrder.find(isExact) : undefined) ?? inOrder[0];
}

/** @param outerAt the position to report for an empty value */
function toTree(walk: Walk, node: Node | null, path: Path, outerAt: Position): Tree {
  const [start, end] = node?.range ?? [0, 0];
  const at = start === end ? outerAt : walk.positionAt(start);
  if (node === null || !isRoomLeft(walk, path, at)) return nothing(at);
  if (isAlias(node)) return follow(walk, node, path, at);
  if (isScalar(node)) return toScalar(node, at);
  walk.around.add(node);
  const tree = isMap(node)
    ? toMapping(walk, node as YAMLMap<YamlScalar, Node | null>, path, at)
    : toList(walk, node, path, at);
  walk.around.delete(node);
  return tree;
}

/** Counts the values, and reports it once if there are too many. */
function isRoomLeft(walk: Walk, path: Path, at: Position): boolean {
  walk.values += 1;
  if (walk.values === MOST_VALUES + 1) {
    const wrong = `the configuration has more than ${MOST_VALUES} values from here on`;
    walk.report(at, path, wrong, 'use fewer aliases');
  }
  if (path.length === DEEPEST) {
    const wrong = `is nested ${DEEPEST} levels deep`;
    walk.report(at, path, wrong, 'no setting needs more than 4 levels');
  }
  return walk.values <= MOST_VALUES && path.length < DEEPEST;
}

function follow(walk: Walk, alias: Alias, path: Path, at: Position): Tree {
  const target = alias.resolve(walk.document);
  if (target !== undefined && !walk.around.has(target)) return toTree(walk, target, path, at);
  const wrong =
    target === undefined
      ? 'a value that starts with `*` is an alias, but no matching anchor (`&name`) precedes it'
      : 'is an alias of something that contains it';
  const write = 'put the value in quotes if it is text';
  walk.report(at, path, wrong, write);
  return nothing(at);
}

function toList(walk: Walk, node: Node, path: Path, at: Position): Tree {
  const nodes = isSeq<Node | null>(node) ? node.items : [];
  const items = nodes.map((item, index) => {
    const itemAt = item?.range ? walk.positionAt(item.range[0]) : at;
    return toTree(walk, item, [...path, index], itemAt);
  });
  return { kind: 'list', at, items };
}

function toMapping(
  walk: Walk,
  node: YAMLMap<YamlScalar, Node | null>,
  path: Path,
  at: Position,
): Mapping {
  const entries = new Map<string, Entry>();
  const merged: Mapping[] = [];
  for (const { key, value } of node.items) {
    const keyAt = key.range ? walk.positionAt(key.range[0]) : at;
    const name = cleanText(String(key.value));
    const merges = name === '<<' && key.type === 'PLAIN';
    const tree = toTree(walk, value, merges ? path : [...path, name], keyAt);
    const first = entries.get(name);
    if (merges) {
      const sources = tree.kind === 'list' ? tree.items : [tree];
      const mappings = sources.filter((source) => source.kind === 'mapping');
      merged.push(...mappings);
      if (mappings.length < sources.length) walk.report(keyAt, [...path, name], ...NO_MAPPING);
    } else if (first === undefined) entries.set(name, { keyAt, value: tree });
    else {
      const wrong = `is set a second time (first on line ${first.keyAt.line})`;
      walk.report(keyAt, [...path, name], wrong, 'keep one of the two');
    }
  }
  return { kind: 'mapping', at, entries: withMerged(entries, merged) };
}

const NO_MAPPING = [
  'merges something that is not a mapping',
  'name an anchor of a mapping, such as `<<: *defaults`',
] as const;

/** The mapping's own keys take precedence over merged ones, and earlier merges over later ones. */
function withMerged(own: Mapping['entries'], merged: readonly Mapping[]): Mapping['entries'] {
  const inOrder = [own, ...merged.map(({ entries }) => entries)];
  return new Map(inOrder.toReversed().flatMap((entries) => [...entries]));
}

function toScalar(node: YamlScalar, at: Position): Scalar {
  return { kind: 'scalar', at, text: node.value === null ? '' : (node.source ?? '') };
}

function nothing(at: Position): Scalar {
  return { kind: 'scalar', at, text: '' };
}

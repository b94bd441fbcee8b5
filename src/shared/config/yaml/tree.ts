import * as yaml from 'yaml';
import { ExpansionLimit } from '../../base/expansion-limit.ts';
import { cleanText } from '../../base/user-text.ts';
import {
  type ConfigPath,
  type ConfigProblem,
  type FlawInText,
  keyPath,
  type Position,
} from '../problem.ts';
import { strayCharacter } from './stray-characters.ts';

/** The parsed YAML with positions. Aliases and merges are resolved. */
export type YamlTree = (Collection | Scalar) & {
  readonly at: Position;
  /** Only the values of a mapping have a key. */
  readonly keyAt?: Position;
};

interface Collection {
  readonly kind: 'mapping' | 'list';
  /** By key or by index. */
  readonly children: ReadonlyMap<string | number, YamlTree>;
}

interface Scalar {
  readonly kind: 'scalar';
  /** As written, without quotes: to YAML, a token `007` is a number. Empty for null. */
  readonly text: string;
  /** The original text, if an environment variable has changed it. */
  readonly expandedFrom?: string;
}

export function valueAt(tree: YamlTree, path: ConfigPath): YamlTree | undefined {
  return path.reduce<YamlTree | undefined>(child, tree);
}

function child(tree: YamlTree | undefined, step: string | number): YamlTree | undefined {
  return tree?.kind === 'scalar' ? undefined : tree?.children.get(step);
}

export function scalarAt(tree: YamlTree, path: ConfigPath): Scalar | undefined {
  const value = valueAt(tree, path);
  return value?.kind === 'scalar' ? value : undefined;
}

/** Whether the value is null, an empty string or an empty list. */
export function isEmpty(tree: YamlTree): boolean {
  if (tree.kind === 'scalar') return tree.text === '';
  return tree.kind === 'list' && tree.children.size === 0;
}

/** Whether a key such as `vault.tls.caCert` has a value that is not empty. */
export function isSet(tree: YamlTree, key: string): boolean {
  const value = valueAt(tree, key.split('.'));
  return value !== undefined && !isEmpty(value);
}

/** The position to report for `path`: its value, or the deepest key of the path that exists. */
export function positionOf(tree: YamlTree, path: ConfigPath): Position {
  return valueAt(tree, path)?.at ?? positionOfKey(tree, path);
}

export function positionOfKey(tree: YamlTree, path: ConfigPath): Position {
  const value = valueAt(tree, path);
  return value === undefined ? positionOfKey(tree, path.slice(0, -1)) : (value.keyAt ?? value.at);
}

/**
 * Enough for all grants that `setup` accepts. Nested aliases can turn a short text into millions of
 * values.
 */
const MAX_VALUES = 50_000;
/** A ConfigMap holds no more. Rules of this size are parsed within a controller's default memory limit. */
const MAX_BYTES = 2 ** 20;
/** Far deeper than any configuration. */
const MAX_DEPTH = 32;

/** The context of the traversal. */
interface Walk {
  readonly targets: ReadonlyMap<yaml.Alias, yaml.Node | undefined>;
  readonly positionAt: (offset: number) => Position;
  readonly report: (at: Position, path: ConfigPath, message: string, remedy: string) => void;
  /** The parents of the current node. An alias to one of them would never end. */
  readonly around: Set<yaml.Node>;
  values: number;
  /** Counts the text of all keys and values. Only aliases can exceed it. */
  readonly textLimit: ExpansionLimit;
}

/**
 * Parses YAML 1.2 (core schema, one document, merge keys), and adds its mistakes to `problems`.
 * Returns no tree after a syntax error or beyond a limit. After duplicate keys or invalid aliases
 * it returns one, so that the other checks can run.
 */
export function parseTree(text: string, problems: ConfigProblem[]): YamlTree | undefined {
  const bytes = Buffer.byteLength(text);
  if (bytes > MAX_BYTES) {
    const message = `the file has ${bytes} bytes, and the limit is ${MAX_BYTES} (1 MiB)`;
    const remedy = 'write fewer entries or comments';
    problems.push({ at: { line: 1, column: 1 }, key: '', message, remedy });
    return undefined;
  }
  const lines = new yaml.LineCounter();
  const document = yaml.parseDocument(text, {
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
  const error = strayCharacter(document, text) ?? syntaxError(document, text);
  if (error !== undefined) {
    const { offset, ...flaw } = error;
    problems.push({ at: positionAt(offset), key: '', ...flaw });
    return undefined;
  }
  const report: Walk['report'] = (at, path, message, remedy) =>
    problems.push({ at, key: keyPath(path), message, remedy });
  const walk: Walk = {
    targets: aliasTargets(document),
    positionAt,
    report,
    around: new Set(),
    values: 0,
    textLimit: new ExpansionLimit(),
  };
  const tree = toTree(walk, document.contents, [], positionAt(0));
  // The values beyond the limit were not read, and other checks would report each of them as missing.
  return isBeyondLimits(walk) ? undefined : tree;
}

function isBeyondLimits({ values, textLimit }: Walk): boolean {
  return values > MAX_VALUES || textLimit.isExceeded;
}

/**
 * The first error in the file, which causes most others. It is described by its code, because the library's message can
 * quote the file, which may contain the token.
 */
function syntaxError({ errors, warnings }: yaml.Document, text: string): FlawInText | undefined {
  const [error] = [...errors, ...warnings].sort((a, b) => a.pos[0] - b.pos[0]);
  if (error === undefined) return undefined;
  const fence = text.search(/^```/m);
  if (fence >= 0)
    return { offset: fence, message: 'this line is a code fence of Markdown', remedy: 'remove it' };
  const tab = tabNear(error.pos[0], text);
  const code = tab === undefined ? error.code : 'TAB_AS_INDENT';
  return {
    offset: tab ?? error.pos[0],
    message: `not YAML: ${code.toLowerCase().replaceAll('_', ' ')}`,
    remedy: 'check the indentation, colons, quotes and brackets here and on the line before',
  };
}

/** For a tab among spaces, the library reports another error, on that line or the one before. JSON may have tabs. */
function tabNear(offset: number, text: string): number | undefined {
  if (text.trimStart().startsWith('{')) return undefined;
  const lineStart = text.slice(0, offset).lastIndexOf('\n') + 1;
  const upToTab = /^(?:.*\n)?? *\t/.exec(text.slice(lineStart))?.[0];
  return upToTab === undefined ? undefined : lineStart + upToTab.length - 1;
}

/** The library would search the whole document for each alias. */
function aliasTargets(document: yaml.Document): Walk['targets'] {
  const anchors = new Map<string, yaml.Node>();
  const targets = new Map<yaml.Alias, yaml.Node | undefined>();
  yaml.visit(document, {
    Value: (_, node) => void (node.anchor && anchors.set(node.anchor, node)),
    Alias: (_, alias) => void targets.set(alias, anchors.get(alias.source)),
  });
  return targets;
}

/** @param outerAt the position to report for an empty value */
function toTree(walk: Walk, node: yaml.Node | null, path: ConfigPath, outerAt: Position): YamlTree {
  const [start, end] = node?.range ?? [0, 0];
  const at = start === end ? outerAt : walk.positionAt(start);
  if (node === null) return scalar(at, '');
  countValue(walk, path, at);
  if (isBeyondLimits(walk) || path.length >= MAX_DEPTH) return scalar(at, '');
  if (yaml.isAlias(node)) return follow(walk, node, path, at);
  if (yaml.isScalar(node)) {
    const text = node.value === null ? '' : (node.source ?? '');
    countText(walk, text, path, at);
    // YAML leaves a no-break space at the ends of a value without quotes.
    return scalar(at, node.type === 'PLAIN' ? text.trim() : text);
  }
  walk.around.add(node);
  const tree = yaml.isMap(node)
    ? toMapping(walk, node as YamlMapping, path, at)
    : toList(walk, node, path, at);
  walk.around.delete(node);
  return tree;
}

function scalar(at: Position, text: string): YamlTree {
  return { kind: 'scalar', at, text };
}

/** Reports the first value that is one too many, and each that is nested too deep. */
function countValue(walk: Walk, path: ConfigPath, at: Position): void {
  walk.values += 1;
  if (walk.values === MAX_VALUES + 1) {
    const message = `the configuration has more than ${MAX_VALUES} values from here on`;
    walk.report(at, path, message, 'write fewer entries, or use fewer aliases');
  }
  if (path.length === MAX_DEPTH) {
    const message = `is nested ${MAX_DEPTH} levels deep`;
    walk.report(at, path, message, 'no setting needs more than 4 levels');
  }
}

/** Reports the first text that exceeds the limit. */
function countText(
  { textLimit, report }: Walk,
  text: string,
  path: ConfigPath,
  at: Position,
): void {
  if (textLimit.isExceeded || textLimit.allows(text.length)) return;
  report(
    at,
    path,
    `aliases expand the configuration to more than ${textLimit.text} from here on`,
    'use fewer aliases',
  );
}

function follow(walk: Walk, alias: yaml.Alias, path: ConfigPath, at: Position): YamlTree {
  const target = walk.targets.get(alias);
  if (target !== undefined && !walk.around.has(target)) return toTree(walk, target, path, at);
  const message =
    target === undefined
      ? 'a value that starts with `*` is an alias, but no matching anchor (`&name`) precedes it'
      : 'is an alias of something that contains it';
  walk.report(at, path, message, 'put the value in quotes if it is text');
  return scalar(at, '');
}

function toList(walk: Walk, node: yaml.Node, path: ConfigPath, at: Position): YamlTree {
  const nodes = yaml.isSeq<yaml.Node | null>(node) ? node.items : [];
  const items = nodes.map((item, index) => {
    const itemAt = item?.range ? walk.positionAt(item.range[0]) : at;
    return toTree(walk, item, [...path, index], itemAt);
  });
  return { kind: 'list', at, children: new Map(items.entries()) };
}

type YamlMapping = yaml.YAMLMap<yaml.Scalar, yaml.Node | null>;

function toMapping(walk: Walk, node: YamlMapping, path: ConfigPath, at: Position): YamlTree {
  const own = new Map<string, YamlTree & { keyAt: Position }>();
  const merged: Collection['children'][] = [];
  for (const { key, value } of node.items) {
    const keyAt = key.range ? walk.positionAt(key.range[0]) : at;
    countText(walk, String(key.value), path, keyAt);
    const name = cleanText(String(key.value));
    const merges = name === '<<' && key.type === 'PLAIN';
    const tree = toTree(walk, value, merges ? path : [...path, name], keyAt);
    const first = own.get(name);
    if (merges) {
      const sources = tree.kind === 'list' ? [...tree.children.values()] : [tree];
      const mappings = sources.flatMap((one) => (one.kind === 'mapping' ? [one.children] : []));
      merged.push(...mappings);
      if (mappings.length < sources.length) walk.report(keyAt, [...path, name], ...NO_MAPPING);
    } else if (first === undefined) own.set(name, { ...tree, keyAt });
    else {
      const message = `is set a second time (first on line ${first.keyAt.line})`;
      walk.report(keyAt, [...path, name], message, 'keep one of the two');
    }
  }
  // The mapping's own keys take precedence over merged ones, and earlier merges over later ones.
  const entries = [...merged.toReversed(), own].flatMap((children) => [...children]);
  return { kind: 'mapping', at, children: new Map(entries) };
}

const NO_MAPPING = [
  'merges something that is not a mapping',
  'name an anchor of a mapping, such as `<<: *defaults`',
] as const;

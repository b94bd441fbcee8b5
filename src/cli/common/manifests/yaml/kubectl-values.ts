/**
 * Interprets YAML as kubectl does (sigs.k8s.io/yaml), which follows neither version of the standard. `0400` is octal
 * and `yes` is true, as in YAML 1.1, but `.`, `E3`, dates and times are strings.
 */

import {
  type Alias,
  Composer,
  CST,
  type Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  type Pair,
  Parser,
  type Scalar,
  type YAMLError,
} from 'yaml';
import { ExpansionLimit } from '../../../../shared/base/expansion-limit.ts';
import { InputError, StrictYamlError } from '../input-error.ts';

/**
 * Parses only the structure, and leaves every scalar as a string. `DocumentValues` then gives the scalars their types.
 */
export function parseDocuments(source: string): Document.Parsed[] {
  return [...eachDocument(source)];
}

/** Like `parseDocuments`, but only the current document's syntax tree has to be in memory. */
export function* eachDocument(source: string): Generator<Document.Parsed> {
  const options = { schema: 'failsafe', uniqueKeys: false, keepSourceTokens: true } as const;
  const composer = new Composer({ ...options, merge: false, resolveKnownTags: false });
  const lineCounter = new LineCounter();
  for (const document of composer.compose(new Parser(lineCounter.addNewLine).parse(source))) {
    // Only the first error is reported.
    if (document.errors[0]) locate(document.errors[0], source, lineCounter);
    yield document;
  }
}

/** Adds the position, and quotes the line. An error at the start of a line may be caused by the line before. */
function locate(error: YAMLError, source: string, lines: LineCounter): void {
  const position = lines.linePos(Math.max(0, error.pos[0]));
  const startOf = (line: number) => lines.lineStarts[Math.max(0, line - 1)];
  const isAtStart = /^ *$/.test(source.slice(startOf(position.line), error.pos[0]));
  error.linePos = [position];
  error.message += `\n${source.slice(startOf(position.line - Number(isAtStart)), startOf(position.line + 1))}`;
}

/** The limit on what the aliases of one file expand to. */
export function aliasLimit(): ExpansionLimit {
  return new ExpansionLimit(64);
}

/** What a value counts for that limit, beside its text. */
const BYTES_PER_VALUE = 32;

/** Converts the nodes of one document to JSON values. */
export class DocumentValues {
  readonly #targets = new Map<Alias, Node>();
  readonly #file: string;
  readonly #limit: ExpansionLimit;
  #hasRepeatedKeys = false;

  /**
   * @param limit the documents of a file share it
   * @throws InputError
   */
  constructor(document: Document.Parsed, file: string, limit = aliasLimit()) {
    const [error] = document.errors;
    if (error !== undefined) {
      const isStrict = STRICT_RULES.some(([cause]) => cause.test(error.message));
      const { line, remedy } = describeError(error);
      const message = `${file} is not valid YAML on line ${line}${remedy}`;
      throw isStrict ? new StrictYamlError(message, { line }) : new InputError(message, { line });
    }
    this.#file = file;
    this.#limit = limit;
    this.#survey(document.contents, new Map(), []);
  }

  /** Finds the aliases' targets, and repeated keys. The library's `visit` copies the path for each node. */
  #survey(node: unknown, anchors: Map<string, Node>, parents: Node[]): void {
    if (isAlias(node)) {
      const target = anchors.get(node.source);
      const problem = `${this.#file} has the alias *${node.source}`;
      if (target === undefined) throw new InputError(`${problem}, but no anchor before it`);
      if (parents.includes(target))
        throw new InputError(`${problem} inside the value that it refers to`);
      this.#targets.set(node, target);
    } else if (isPair(node)) {
      this.#survey(node.key, anchors, parents);
      this.#survey(node.value, anchors, parents);
    } else if (isNode(node)) {
      if (node.anchor) anchors.set(node.anchor, node);
      if (!isCollection(node)) return;
      if (isMap(node) && node.items.length > 1)
        this.#hasRepeatedKeys ||= new Set(node.items.map(writtenKeyOf)).size < node.items.length;
      parents.push(node);
      for (const item of node.items) this.#survey(item, anchors, parents);
      parents.pop();
    }
  }

  get hasAliases(): boolean {
    return this.#targets.size > 0;
  }

  get hasRepeatedKeys(): boolean {
    return this.#hasRepeatedKeys;
  }

  targetOf(alias: Alias): Node | undefined {
    return this.#targets.get(alias);
  }

  /**
   * Returns the node's JSON value. Each alias gets its own copy, so that changing one place does not change the others.
   * @throws InputError
   */
  toJson(node: unknown, isAliased = false): unknown {
    if (isAliased)
      this.#countAliased(BYTES_PER_VALUE + (isScalar(node) ? (node.source?.length ?? 0) : 0));
    if (isAlias(node)) return this.toJson(this.targetOf(node), true);
    if (isSeq(node)) return node.items.map((item) => this.toJson(item, isAliased));
    if (isMap(node)) {
      const entries: [string, unknown][] = [];
      for (const pair of node.items) this.#addEntries(entries, pair, isAliased);
      return Object.fromEntries(entries);
    }
    const value = isScalar(node) ? scalarValue(node) : null;
    if (typeof value !== 'bigint') return value;
    return Number.isSafeInteger(Number(value)) ? Number(value) : JSON.rawJSON(String(value));
  }

  /** JSON keys are always strings, so the key `on` becomes "true", and `0x10` becomes "16". */
  keyOf({ key }: Pair): string {
    const node = isAlias(key) ? this.targetOf(key) : key;
    // `{{ a }}` in another tool's template has such a key. As JSON, it would double its backslashes with each brace.
    if (isCollection(node)) return node.srcToken ? CST.stringify(node.srcToken) : '';
    const value = isScalar(node) ? scalarValue(node) : node;
    return typeof value === 'number' ? floatAsKey(value) : String(value);
  }

  /**
   * Unlike in the standard, the merge key `<<` overrides the keys before it. If it lists several mappings, the first
   * one wins.
   */
  #addEntries(entries: [string, unknown][], pair: Pair, isAliased: boolean): void {
    const value = this.toJson(pair.value, isAliased);
    if (!isMerge(pair)) {
      const key = this.keyOf(pair);
      if (isAliased || isAlias(pair.key)) this.#countAliased(key.length);
      entries.push([key, value]);
      return;
    }
    const merged = [value ?? []]
      .flat()
      .toReversed()
      .flatMap((one) => Object.entries(one ?? {}));
    // A mapping that merges a mapping that merges another copies the fields each time.
    if (isAliased) this.#countAliased(merged.length * BYTES_PER_VALUE);
    for (const entry of merged) entries.push(entry);
  }

  #countAliased(bytes: number): void {
    if (this.#limit.allows(bytes)) return;
    throw new InputError(
      `${this.#file} has too many aliases: they expand to more than ${this.#limit.text}. Use fewer aliases, or split the file`,
    );
  }
}

type Remedies = readonly (readonly [RegExp, string])[];

/** kubectl tolerates these errors of the parser, so the user would not know what to change. */
const STRICT_RULES: Remedies = [
  [/^Missing closing .quote/, ': close the quote, and indent its further lines more than its key'],
  [/^Flow .* sufficiently indented/, ': close the bracket, and indent its lines more than its key'],
  [/^Comments must be separated/, ': put a space before the #'],
];
const REMEDIES: Remedies = [
  [/^Maximum call stack/, ': it is nested too deeply'],
  // The parser's message quotes the line.
  [/^```/m, ': remove the Markdown fence around it'],
  [/[:-]\u00a0|^ *\u00a0/m, ': replace its non-breaking spaces with ordinary ones'],
  [/^Tabs are not allowed/, ': indent with spaces, not tabs'],
  ...STRICT_RULES,
];

/** Describes the error without the parser's own message, because that quotes the source, which may be a Secret. */
function describeError({ code, linePos, message }: YAMLError): { line: number; remedy: string } {
  const { line = 1, col } = linePos?.[0] ?? {};
  // A quote that is never closed is noticed only after the end of the last line.
  const isPastEnd = code === 'MISSING_CHAR' && col === 1;
  const remedy = REMEDIES.find(([cause]) => cause.test(message))?.[1] ?? '';
  return { line: isPastEnd ? line - 1 : line, remedy };
}

/** The key's text. It is empty for an alias or a collection. */
export function writtenKeyOf({ key }: Pair): string {
  return isScalar(key) ? String(key.value) : '';
}

export function isMerge({ key }: Pair): boolean {
  if (!isScalar(key) || key.source !== '<<') return false;
  return key.tag === undefined ? key.type === 'PLAIN' : key.tag === 'tag:yaml.org,2002:merge';
}

type ScalarValue = string | number | bigint | boolean | null;

function scalarValue({ source = '', tag, type }: Scalar): ScalarValue {
  if (tag === undefined) return type === 'PLAIN' ? plainValue(source) : source;
  if (tag === 'tag:yaml.org,2002:binary') return Buffer.from(source, 'base64').toString();
  return /^tag:yaml\.org,2002:(bool|int|float|null)$/.test(tag) ? plainValue(source) : source;
}

const spelled = (value: ScalarValue, words: string) =>
  words.split('|').map((word) => [word, value] as const);
const WORDS: ReadonlyMap<string, ScalarValue> = new Map([
  ...spelled(null, '|~|null|Null|NULL'),
  ...spelled(true, 'y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON'),
  ...spelled(false, 'n|N|no|No|NO|false|False|FALSE|off|Off|OFF'),
]);

/** Returns the value of an unquoted scalar. */
export function plainValue(text: string): ScalarValue {
  const word = WORDS.get(text);
  if (word !== undefined) return word;
  // In a number that begins with a point, an underscore is allowed only between two digits.
  if (!/^[-+\d]|^\.\d+(_\d+)*([eE][-+]?\d+(_\d+)*)?$/.test(text)) return text;
  const digits = text.replaceAll('_', '');
  return parseInteger(digits) ?? parseFloatingPoint(digits) ?? text;
}

/** Parses an integer in Go's syntax. Returns undefined if the text is not one, or does not fit into 64 bits. */
function parseInteger(text: string): bigint | undefined {
  // kubectl reads `0b-1` as `-0b1`, and a leading zero as the octal prefix `0o`.
  const normalized = text
    .replace(/^0b(?<sign>[-+])/, '$<sign>0b')
    .replace(/^(?<sign>[-+]?)0(?=\d)/, '$<sign>0o');
  const [, sign, digits] = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|\d+)$/i.exec(normalized) ?? [];
  if (digits === undefined) return undefined;
  const value = sign === '-' ? -BigInt(digits) : BigInt(digits);
  const fitted = sign === '' ? BigInt.asUintN(64, value) : BigInt.asIntN(64, value);
  return fitted === value ? value : undefined;
}

function parseFloatingPoint(text: string): number | undefined {
  const isNumber = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(text);
  return isNumber && Number.isFinite(Number(text)) ? Number(text) : undefined;
}

/**
 * Formats a float as kubectl does in a key: with the fewest digits that identify it as a float32, and Go's exponent
 * format.
 */
function floatAsKey(value: number): string {
  const single = Math.fround(value);
  if (!Number.isFinite(single)) return single < 0 ? '-.inf' : '.inf';
  const forms = Array.from({ length: 9 }, (_, digits) => single.toExponential(digits));
  const shortest = forms.find((form) => Math.fround(Number(form)) === single) ?? '';
  const isPlain = /e(\+[0-5]|-[1-4])$/.test(shortest);
  return isPlain ? String(Number(shortest)) : shortest.replace(/(?<=e[-+])\d$/, '0$&');
}

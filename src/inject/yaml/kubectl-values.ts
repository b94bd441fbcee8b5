/**
 * What YAML means to kubectl (sigs.k8s.io/yaml), which follows neither version of the standard: `0400` is octal and
 * `yes` is true, as in YAML 1.1, but `.`, `E3`, dates and times are text.
 */
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  parseAllDocuments,
  type Scalar,
  visit,
  type YAMLError,
} from 'yaml';
import { InputError } from '../input-error.ts';

/** The library only finds the structure. It leaves every scalar as text. */
export function parseDocuments(source: string): Document.Parsed[] {
  const options = { schema: 'failsafe', uniqueKeys: false, keepSourceTokens: true } as const;
  return parseAllDocuments(source, { ...options, merge: false, resolveKnownTags: false });
}

/** Aliases that refer to aliases can multiply a few lines into billions of values. */
const MOST_VALUES_BY_ALIAS = 1_000_000;

/** The values of one document. */
export class Values {
  readonly #targets = new Map<Alias, Node>();
  readonly #file: string;
  #left: number;

  /** @throws InputError */
  constructor(document: Document.Parsed, file: string) {
    const [error] = document.errors;
    if (error !== undefined) throw new InputError(`${file} is not valid YAML ${explain(error)}`);
    this.#file = file;
    this.#left = MOST_VALUES_BY_ALIAS;
    const anchors = new Map<string, Node>();
    visit(document, {
      Value: (_, node) => void (node.anchor && anchors.set(node.anchor, node)),
      Alias: (_, alias, parents) => {
        const target = anchors.get(alias.source);
        if (target === undefined || parents.includes(target)) {
          throw new InputError(`${file} has the alias *${alias.source}, but no anchor before it`);
        }
        this.#targets.set(alias, target);
      },
    });
  }

  targetOf(alias: Alias): Node | undefined {
    return this.#targets.get(alias);
  }

  /**
   * The node as JSON. Each alias gives a copy of its own, so that a change stays in one place.
   * @throws InputError
   */
  of(node: unknown, isCopy = false): unknown {
    if (isCopy && this.#left-- < 0) throw new InputError(`${this.#file} has too many aliases`);
    if (isAlias(node)) return this.of(this.targetOf(node), true);
    if (isSeq(node)) return node.items.map((item) => this.of(item, isCopy));
    if (isMap(node))
      return Object.fromEntries(node.items.flatMap((one) => this.#pairs(one, isCopy)));
    const value = isScalar(node) ? scalarValue(node) : null;
    if (typeof value !== 'bigint') return value;
    return Number.isSafeInteger(Number(value)) ? Number(value) : JSON.rawJSON(String(value));
  }

  /** JSON has only text as keys, so `on` becomes "true", and `0x10` becomes "16". */
  keyOf({ key }: Pair): string {
    const node = isAlias(key) ? this.targetOf(key) : key;
    const value = isScalar(node) ? scalarValue(node) : node;
    return typeof value === 'number' ? fractionAsKey(value) : String(value);
  }

  /** Against the standard, `<<` replaces the keys before it. Within its list, the first mapping wins. */
  #pairs(pair: Pair, isCopy: boolean): [string, unknown][] {
    const value = this.of(pair.value, isCopy);
    if (!isMerge(pair)) return [[this.keyOf(pair), value]];
    return [value ?? []].flat().toReversed().flatMap(Object.entries);
  }
}

/** kubectl lets the last three pass, so their remedy is not obvious. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/^Tabs are not allowed/, ': indent with spaces, not tabs'],
  [/^Missing closing .quote/, ': close the quote, and indent its further lines more than its key'],
  [/^Flow .* sufficiently indented/, ': close the bracket, and indent its lines more than its key'],
  [/^Comments must be separated/, ': put a space before the #'],
];

/** The parser's own message quotes the text, which may be that of a Secret. */
function explain({ code, linePos, message }: YAMLError): string {
  const { line = 1, col } = linePos?.[0] ?? {};
  // A quote that is never closed is noticed only after the end of the last line.
  const isPastEnd = code === 'MISSING_CHAR' && col === 1;
  const remedy = REMEDIES.find(([cause]) => cause.test(message))?.[1] ?? '';
  return `on line ${isPastEnd ? line - 1 : line}${remedy}`;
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

/** What a text without quotes stands for. */
export function plainValue(text: string): ScalarValue {
  if (/^(|~|null|Null|NULL)$/.test(text)) return null;
  if (/^(y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/.test(text)) return true;
  if (/^(n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/.test(text)) return false;
  // After a leading point, an underscore has to stand between two digits.
  if (!/^[-+\d]|^\.\d+(_\d+)*([eE][-+]?\d+(_\d+)*)?$/.test(text)) return text;
  const digits = text.replaceAll('_', '');
  return integerOf(digits) ?? fractionOf(digits) ?? text;
}

/** As Go writes integers, within 64 bits. */
function integerOf(text: string): bigint | undefined {
  const usual = text.replace(/^0b([-+])/, '$10b').replace(/^([-+]?)0(?=\d)/, '$10o');
  const [, sign, digits] = /^([-+]?)(0x[\da-f]+|0o[0-7]+|0b[01]+|\d+)$/i.exec(usual) ?? [];
  if (digits === undefined) return undefined;
  const value = sign === '-' ? -BigInt(digits) : BigInt(digits);
  const fitted = sign === '' ? BigInt.asUintN(64, value) : BigInt.asIntN(64, value);
  return fitted === value ? value : undefined;
}

function fractionOf(text: string): number | undefined {
  const isNumber = /^[-+]?(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(text);
  return isNumber && Number.isFinite(Number(text)) ? Number(text) : undefined;
}

/** The fewest digits that identify the number in 32 bits, with Go's form of the exponent. */
function fractionAsKey(value: number): string {
  const single = Math.fround(value);
  if (!Number.isFinite(single)) return single < 0 ? '-.inf' : '.inf';
  const forms = Array.from({ length: 9 }, (_, digits) => single.toExponential(digits));
  const shortest = forms.find((form) => Math.fround(Number(form)) === single) ?? '';
  const isPlain = /e(\+[0-5]|-[1-4])$/.test(shortest);
  return isPlain ? String(Number(shortest)) : shortest.replace(/(?<=e[-+])\d$/, '0$&');
}

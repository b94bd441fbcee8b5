/**
 * The functions that a template can call. As in Go, they work on bytes: each character of a string here is one byte of
 * UTF-8 or binary data.
 */

import { hash } from 'node:crypto';
import { ExactNumber, parseExactly } from './exact-number.ts';
import { print, printAll, printf, println, quote, toGoJson, toJson, toYaml } from './format.ts';
import {
  exactly,
  in64Bits,
  integerOf,
  isEqual,
  isLess,
  isNumeric,
  nonNegativeIntegerOf,
  OPERATIONS,
  type Operation,
} from './numbers.ts';
import { includes, splitAt } from './search.ts';
import {
  charactersOf,
  decodeJson,
  decodeText,
  fromJson,
  isList,
  isMap,
  isTruthy,
  kindOf,
  Missing,
  requireLength,
  requireText,
  sortedMap,
  TemplateProblem,
  textOf,
  textOrDigitsOf,
  toByteString,
  trim,
  type Value,
} from './values.ts';

type TemplateFunction = (...values: Value[]) => Value;

/** The characters for which Go's `unicode.IsSpace` is true. */
const WHITESPACE = toByteString(
  ' \t\n\v\f\r\x85\xa0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u2028\u2029\u202f\u205f\u3000',
);
const MAX_LOOP_LENGTH = 10_000;
/** `prefixKeys` multiplies its arguments, so its result is limited before it is made. */
const MAX_PREFIXES_MIB = 8;

/** These functions are implemented elsewhere, because they evaluate their arguments lazily or read external data. */
export const SPECIAL_FUNCTIONS: readonly string[] =
  'and or secret pkiCert env mustEnv envOrDefault'.split(' ');

const IMPLEMENTATIONS: Readonly<Record<string, TemplateFunction>> = {
  not: fixedArity((value) => !isTruthy(value)),
  eq: (first = null, ...others) => others.some((other) => isEqual(first, other)),
  ne: fixedArity((a, b) => !isEqual(a, b)),
  lt: fixedArity(isLess),
  le: fixedArity((a, b) => !isLess(b, a)),
  gt: fixedArity((a, b) => isLess(b, a)),
  ge: fixedArity((a, b) => !isLess(a, b)),
  len: fixedArity((value) => BigInt(isMap(value) ? value.size : itemsOf(value).length)),
  index: (value = null, ...keys) => keys.reduce(itemOf, value),
  slice,
  loop,
  sprig_default: fixedArity((other, value) => (isTruthy(value) ? value : other)),
  sprig_quote: fixedArity((value) => (value === null ? '' : quote(print(value)))),
  in: fixedArity(isIn),
  contains: fixedArity((part, collection) => isIn(collection, part)),
  print: (...values) => printAll(values),
  println: (...values) => println(values),
  printf,
  urlquery: (...values) => escapeUrl(printAll(values)),
  html: stringFunction((text) => text.replace(/["'&<>]/g, (found) => `&${HTML_ENTITIES[found]};`)),
  toJSON: fixedArity((value) => toGoJson(value)),
  toJSONPretty: fixedArity((value) => toGoJson(value, '\n')),
  toUnescapedJSON: fixedArity((value) => toJson(value)),
  toUnescapedJSONPretty: fixedArity((value) => toJson(value, '\n')),
  toYAML: fixedArity((value) => toYaml(value)),
  sha256Hex: stringFunction((text) => hash('sha256', Buffer.from(text, 'latin1'))),
  parseJSON: stringFunction((text) =>
    parseJson(text, parseExactly, (digits) => new ExactNumber(digits)),
  ),
  parseBool: stringFunction(parseBool),
  parseInt: stringFunction((text) => integerOf(text || 0n)),
  base64Encode: stringFunction((text) => Buffer.from(text, 'latin1').toString('base64')),
  base64Decode: stringFunction(decodeBase64),
  toUpper: stringFunction((text) => mapCharacters(text, (character) => character.toUpperCase())),
  toLower: stringFunction((text) => mapCharacters(text, (character) => character.toLowerCase())),
  trimSpace: stringFunction((text) => trim(WHITESPACE, text)),
  trim: stringFunction((cutset, text) => trim(cutset, text)),
  trimPrefix: stringFunction((start, text) =>
    text.slice(text.startsWith(start) ? start.length : 0),
  ),
  trimSuffix: stringFunction((end, text) =>
    text.endsWith(end) ? text.slice(0, text.length - end.length) : text,
  ),
  replaceAll: stringFunction(replaceAll),
  split: stringFunction((separator, text) => split(separator, trim(WHITESPACE, text))),
  join: fixedArity((separator, list) => join(stringsOf(list), stringOf(separator))),
  indent: fixedArity((spaces, text) => indent(nonNegativeIntegerOf(spaces), stringOf(text))),
  ...arithmetic(exactly),
};

const parseJSONRounded = stringFunction((text) => parseJson(text, JSON.parse, Number));

/** Vault Agent lacks these. `convert` needs them for the operators' templates, where all but the last three are Sprig's. */
export const OWN_FUNCTIONS: Readonly<Record<string, TemplateFunction>> = {
  list: (...items) => items,
  dict(...items) {
    if (items.length % 2 !== 0) throw new TemplateProblem('takes pairs of a name and a value');
    const names = items.filter((_, index) => index % 2 === 0);
    return sortedMap(names.map((name, index) => [stringOf(name), items[2 * index + 1] ?? null]));
  },
  get: fixedArity((map, name) => {
    if (map === null || map instanceof Missing) return '';
    return mapOf(map).has(stringOf(name)) ? itemOf(map, name) : '';
  }),
  squote: fixedArity((value) => (value === null ? '' : `'${print(value)}'`)),
  nindent: fixedArity((spaces, text) =>
    join(['', ...stringOf(text).split('\n')], `\n${' '.repeat(nonNegativeIntegerOf(spaces))}`),
  ),
  splitList: stringFunction((separator, text) =>
    separator === '' ? charactersOf(text) : splitAt(text, separator),
  ),
  first: fixedArity((list) => {
    if (isList(list)) return list[0] ?? null;
    throw new TemplateProblem(`takes a list, not ${kindOf(list)}`);
  }),
  textFields(...maps) {
    const merged = new Map(maps.values().flatMap(mapOf));
    return sortedMap(Array.from(merged, ([name, value]) => [name, asText(value)]));
  },
  prefixKeys: fixedArity((prefix, map) => {
    if ((textOf(prefix)?.length ?? 0) * mapOf(map).size > MAX_PREFIXES_MIB * 2 ** 20)
      throw new TemplateProblem(`adds at most ${MAX_PREFIXES_MIB} MiB to the keys`);
    return sortedMap([...mapOf(map)].map(([name, value]) => [stringOf(prefix) + name, value]));
  }),
  parseJSONRounded,
};

/** The subset of the functions of Go's text/template and of consul-template that secret files need, and our own. */
export const functions: ReadonlyMap<string, TemplateFunction> = new Map(
  Object.entries({ ...IMPLEMENTATIONS, ...OWN_FUNCTIONS }),
);

/** The functions for a template that was written for another tool, whose numbers are Go's float64 and int64. */
export const roundingFunctions: typeof functions = new Map([
  ...functions,
  ...Object.entries({ parseJSON: parseJSONRounded, ...arithmetic(in64Bits) }),
]);

function mapOf(value: Value): ReadonlyMap<string, Value> {
  if (isMap(value)) return value;
  throw new TemplateProblem(`takes a map, not ${kindOf(value)}`);
}

/** A field's value as a Secret holds it. */
function asText(value: Value): string {
  return value === null ? '' : (textOf(value) ?? toGoJson(value));
}

/** Wraps a function so that it rejects calls with the wrong number of arguments. */
function fixedArity(call: TemplateFunction, count = call.length): TemplateFunction {
  return (...values) => {
    if (values.length === count) return call(...values);
    throw new TemplateProblem(
      `takes ${count} ${count === 1 ? 'value' : 'values'}, not ${values.length}`,
    );
  };
}

function stringFunction(call: (...texts: string[]) => Value): TemplateFunction {
  return fixedArity((...values) => call(...values.map(stringOf)), call.length);
}

/** As in consul-template, the operands are reversed: `5 | subtract 2` is 3. */
function arithmetic(
  limited: (operation: Operation) => Operation,
): Record<string, TemplateFunction> {
  const entries = Object.entries(OPERATIONS).map(([name, operation]) => {
    const compute = limited(operation);
    return [name, fixedArity((second, first) => compute(integerOf(first), integerOf(second)))];
  });
  return Object.fromEntries(entries);
}

function stringOf(value: Value): string {
  const text = textOrDigitsOf(value);
  if (text !== undefined) return text;
  throw new TemplateProblem(`takes a string, not ${kindOf(value)}`);
}

function stringsOf(value: Value): string[] {
  if (isList(value)) return value.map(stringOf);
  throw new TemplateProblem(`takes a list of strings, not ${kindOf(value)}`);
}

function itemsOf(value: Value): readonly Value[] | string {
  return isList(value) ? value : stringOf(value);
}

function isIn(collection: Value, part: Value): boolean {
  if (!isList(collection)) return includes(stringOf(collection), stringOf(part));
  if (!isNumeric(part)) return collection.includes(part);
  // As in Vault Agent, 1 doesn't match 1.0. A number from `parseJSON` is of neither type, so it matches both.
  return collection.some((item) => {
    const isParsed = item instanceof ExactNumber || part instanceof ExactNumber;
    return isParsed ? isNumeric(item) && isEqual(item, part) : item === part;
  });
}

function itemOf(collection: Value, key: Value): Value {
  if (isMap(collection)) {
    const name = stringOf(key);
    const field = collection.get(name);
    // The error does not name the key, because the key may come from a secret.
    return field === undefined
      ? new Missing(() => 'there is no field of this name', { map: collection, name })
      : field;
  }
  if (collection instanceof Missing)
    throw new TemplateProblem('was given a key that does not exist');
  const items = itemsOf(collection);
  const position = nonNegativeIntegerOf(key);
  const item = items[position];
  if (item === undefined)
    throw new TemplateProblem(`has only ${items.length} items to choose from`);
  return typeof items === 'string' ? BigInt(items.charCodeAt(position)) : item;
}

function slice(collection: Value = null, ...bounds: Value[]): Value {
  const items = itemsOf(collection);
  const [from = 0, to = items.length] = bounds.map(nonNegativeIntegerOf);
  if (from <= to && to <= items.length) return items.slice(from, to);
  throw new TemplateProblem('takes a start and an end within the value');
}

/** Implements `loop END` and `loop START END`. The list starts at 0 by default, and excludes END. */
export function loop(...bounds: Value[]): Value[] {
  const [to = 0n, from = 0n] = bounds.map(integerOf).reverse();
  if (to - from > MAX_LOOP_LENGTH)
    throw new TemplateProblem(`counts at most ${MAX_LOOP_LENGTH} numbers`);
  return Array.from({ length: Number(to - from) }, (_, index) => from + BigInt(index));
}

const HTML_ENTITIES: Record<string, string> = {
  '"': '#34',
  "'": '#39',
  '&': 'amp',
  '<': 'lt',
  '>': 'gt',
};

function escapeUrl(text: string): string {
  return text.replace(/[^\w.~-]/g, (byte) => {
    const code = byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0');
    return byte === ' ' ? '+' : `%${code}`;
  });
}

function parseJson(
  bytes: string,
  parse: (json: string) => unknown,
  numberOf: (digits: string) => Value,
): Value {
  try {
    return fromJson(parse(decodeJson(bytes) || '{}'), numberOf, bytes);
  } catch (error) {
    requireText(bytes);
    // JSON.parse quotes the input in its errors, and the input may be a secret.
    throw error instanceof TemplateProblem ? error : new TemplateProblem('was given invalid JSON');
  }
}

function parseBool(text: string): boolean {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  if (/^(|0|f|F|false|FALSE|False)$/.test(text)) return false;
  throw new TemplateProblem('takes "true" or "false"');
}

function decodeBase64(text: string): string {
  const digits = text.replace(/[\r\n]/g, '');
  if (digits.length % 4 === 0 && /^[a-zA-Z0-9+/]*={0,2}$/.test(digits)) {
    return Buffer.from(digits, 'base64').toString('latin1');
  }
  throw new TemplateProblem('was given invalid base64');
}

/** Changes case one character at a time, as Go does. `ß` therefore has no uppercase form, and `İ` becomes `i`. */
function mapCharacters(text: string, change: (character: string) => string): string {
  const changed = Array.from(decodeText(text), (character) => {
    const converted = change(character).replace('i\u0307', 'i');
    return Array.from(converted).length === 1 ? converted : character;
  });
  return toByteString(changed.join(''));
}

function replaceAll(from: string, to: string, text: string): string {
  if (from !== '') return join(splitAt(text, from), to);
  throw new TemplateProblem('cannot replace an empty string');
}

function split(separator: string, text: string): string[] {
  return text === '' ? [] : splitAt(text, separator);
}

function indent(spaces: number, text: string): string {
  const indentation = ' '.repeat(spaces);
  const lines = text.split('\n').map((line) => (line === '' ? '' : indentation + line));
  return join(lines, '\n');
}

/** Joins strings, but checks the length first so that an oversized result is never allocated. */
function join(texts: readonly string[], separator: string): string {
  checkLength(texts, separator.length);
  return texts.join(separator);
}

/** Throws if the strings among `values` would exceed MAX_STRING_LENGTH when joined with a separator. */
export function checkLength(values: readonly Value[], separatorLength = 0): void {
  const length = values.reduce<number>(
    (sum, value) => sum + separatorLength + (typeof value === 'string' ? value.length : 0),
    -separatorLength,
  );
  requireLength(length);
}

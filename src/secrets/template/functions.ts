import { hash } from 'node:crypto';
import { print, printAll, printf, quote, toJson, toYaml, unicodeEscape } from './format.ts';
import {
  fromJson,
  isList,
  isMap,
  isTrue,
  kindOf,
  Missing,
  TemplateProblem,
  textOf,
  toBytes,
  toText,
  trim,
  type Value,
} from './values.ts';

type Call = (...values: Value[]) => Value;

/** The longest string that a template makes. Secrets in Vault are not larger. */
export const MAX_STRING_LENGTH = 1024 * 1024;

/** Go's unicode.IsSpace. */
const SPACE = toBytes(
  ' \t\n\v\f\r\x85\xa0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u2028\u2029\u202f\u205f\u3000',
);
const LONGEST_LOOP = 10_000;

/** Functions that need more than the values of their arguments. */
export const SPECIAL_FUNCTIONS: readonly string[] =
  'and or secret pkiCert env mustEnv envOrDefault'.split(' ');

const CALLS: Readonly<Record<string, Call>> = {
  not: ofValues((value) => !isTrue(value)),
  eq: (first = null, ...others) => others.some((other) => isEqual(first, other)),
  ne: ofValues((a, b) => !isEqual(a, b)),
  lt: ofValues(isLess),
  le: ofValues((a, b) => !isLess(b, a)),
  gt: ofValues((a, b) => isLess(b, a)),
  ge: ofValues((a, b) => !isLess(a, b)),
  len: ofValues((value) => BigInt(isMap(value) ? value.size : itemsOf(value).length)),
  index: (value = null, ...keys) => keys.reduce(itemOf, value),
  slice,
  loop,
  sprig_default: ofValues((other, value) => (isTrue(value) ? value : other)),
  sprig_quote: ofValues((value) => (value === null ? '' : quote(print(value)))),
  in: ofValues(isIn),
  contains: ofValues((part, whole) => isIn(whole, part)),
  print: (...values) => printAll(values),
  println: (...values) => `${values.map(print).join(' ')}\n`,
  printf,
  urlquery: (...values) => escapeUrl(printAll(values)),
  html: ofStrings((text) => text.replace(/["'&<>]/g, (found) => `&${HTML[found]};`)),
  toJSON: ofValues((value) => escapeHtmlInJson(toJson(value))),
  toJSONPretty: ofValues((value) => escapeHtmlInJson(toJson(value, '\n'))),
  toUnescapedJSON: ofValues((value) => toJson(value)),
  toUnescapedJSONPretty: ofValues((value) => toJson(value, '\n')),
  toYAML: ofValues((value) => toYaml(value)),
  sha256Hex: ofStrings((text) => hash('sha256', Buffer.from(text, 'latin1'))),
  parseJSON: ofStrings(parseJson),
  parseBool: ofStrings(parseBool),
  parseInt: ofStrings((text) => integerOf(text || 0n)),
  base64Encode: ofStrings((text) => Buffer.from(text, 'latin1').toString('base64')),
  base64Decode: ofStrings(decodeBase64),
  toUpper: ofStrings((text) => eachCharacter(text, (character) => character.toUpperCase())),
  toLower: ofStrings((text) => eachCharacter(text, (character) => character.toLowerCase())),
  trimSpace: ofStrings((text) => trim(SPACE, text)),
  trim: ofStrings((cut, text) => trim(cut, text)),
  trimPrefix: ofStrings((start, text) => text.slice(text.startsWith(start) ? start.length : 0)),
  trimSuffix: ofStrings((end, text) =>
    text.endsWith(end) ? text.slice(0, text.length - end.length) : text,
  ),
  replaceAll: ofStrings(replaceAll),
  split: ofStrings((separator, text) => split(separator, trim(SPACE, text))),
  join: ofValues((separator, list) => join(stringsOf(list), stringOf(separator))),
  indent: ofValues((spaces, text) => indent(positionOf(spaces), stringOf(text))),
  add: ofIntegers((a, b) => a + b),
  subtract: ofIntegers((a, b) => a - b),
  multiply: ofIntegers((a, b) => a * b),
  divide: ofIntegers((a, b) => a / b),
  modulo: ofIntegers((a, b) => a % b),
};

/** The functions of text/template and of consul-template that files of secrets need. */
export const functions: ReadonlyMap<string, Call> = new Map(Object.entries(CALLS));

/** A function that takes exactly as many values as it has parameters. */
function ofValues(call: Call, count = call.length): Call {
  return (...values) => {
    if (values.length === count) return call(...values);
    throw new TemplateProblem(
      `takes ${count} ${count === 1 ? 'value' : 'values'}, not ${values.length}`,
    );
  };
}

function ofStrings(call: (...texts: string[]) => Value): Call {
  return ofValues((...values) => call(...values.map(stringOf)), call.length);
}

/** Go's template functions take the second operand first: `5 | subtract 2` is 3. */
function ofIntegers(compute: (a: bigint, b: bigint) => bigint): Call {
  return ofValues((second, first) => {
    try {
      return BigInt.asIntN(64, compute(integerOf(first), integerOf(second)));
    } catch (error) {
      throw error instanceof RangeError ? new TemplateProblem('cannot divide by 0') : error;
    }
  });
}

function stringOf(value: Value): string {
  const text = textOf(value);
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

function integerOf(value: Value): bigint {
  if (typeof value === 'bigint') return value;
  const text = typeof value === 'number' ? '' : stringOf(value);
  if (/^[+-]?\d{1,18}$/.test(text)) return BigInt(text.replace('+', ''));
  throw new TemplateProblem('takes whole numbers');
}

function positionOf(value: Value): number {
  const position = Number(integerOf(value));
  if (position >= 0 && position <= MAX_STRING_LENGTH) return position;
  throw new TemplateProblem('takes a non-negative number');
}

function isEqual(one: Value, other: Value): boolean {
  const [a, b] = [comparable(one), comparable(other)];
  if (a !== null && b !== null) requireSameKind(a, b);
  return a === b;
}

function isLess(one: Value, other: Value): boolean {
  const [a, b] = [comparable(one), comparable(other)];
  if (a === null || b === null) throw new TemplateProblem('cannot order null');
  requireSameKind(a, b);
  return a < b;
}

/** A missing field is compared as null. */
function comparable(value: Value): string | boolean | bigint | number | null {
  if (isList(value) || isMap(value)) throw new TemplateProblem(`cannot compare ${kindOf(value)}`);
  return typeof value === 'object' ? (textOf(value) ?? null) : value;
}

function requireSameKind(a: Value, b: Value): void {
  if (typeof a === typeof b) return;
  const advice = 'write "5432", not 5432, because numbers in a secret are strings here';
  throw new TemplateProblem(`cannot compare ${kindOf(a)} with ${kindOf(b)}: ${advice}`);
}

function isIn(whole: Value, part: Value): boolean {
  if (!isList(whole)) return stringOf(whole).includes(stringOf(part));
  return whole.includes(part);
}

function itemOf(whole: Value, key: Value): Value {
  if (isMap(whole)) {
    const field = whole.get(stringOf(key));
    // The key may come from a secret, so no error names it.
    return field === undefined ? new Missing('there is no field of this name') : field;
  }
  if (whole instanceof Missing) throw new TemplateProblem('was given a key that does not exist');
  const items = itemsOf(whole);
  const position = positionOf(key);
  const item = items[position];
  if (item === undefined)
    throw new TemplateProblem(`has only ${items.length} items to choose from`);
  return typeof items === 'string' ? BigInt(items.charCodeAt(position)) : item;
}

function slice(whole: Value = null, ...bounds: Value[]): Value {
  const items = itemsOf(whole);
  const [from = 0, to = items.length] = bounds.map(positionOf);
  if (from <= to && to <= items.length) return items.slice(from, to);
  throw new TemplateProblem('takes a start and an end within the value');
}

/** The numbers from the first, or from 0, up to the last, which is left out. */
export function loop(...bounds: Value[]): Value[] {
  const [to = 0n, from = 0n] = bounds.map(integerOf).reverse();
  if (to - from > LONGEST_LOOP) throw new TemplateProblem(`counts at most ${LONGEST_LOOP} numbers`);
  return Array.from({ length: Number(to - from) }, (_, index) => from + BigInt(index));
}

const HTML: Record<string, string> = { '"': '#34', "'": '#39', '&': 'amp', '<': 'lt', '>': 'gt' };

/** Go does this unless it is told not to. */
function escapeHtmlInJson(json: string): string {
  return json.replace(/[<>&]/g, unicodeEscape);
}

function escapeUrl(text: string): string {
  return text.replace(/[^\w.~-]/g, (byte) => {
    const code = byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0');
    return byte === ' ' ? '+' : `%${code}`;
  });
}

function parseJson(text: string): Value {
  try {
    return fromJson(JSON.parse(toText(text) || '{}'), Number);
  } catch (error) {
    // The parser's own words quote the text.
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

/** Go changes each character by itself: `ß` has no capital, and the small `İ` is `i`. */
function eachCharacter(text: string, change: (character: string) => string): string {
  const changed = Array.from(toText(text), (character) => {
    const other = change(character).replace('i\u0307', 'i');
    return Array.from(other).length === 1 ? other : character;
  });
  return toBytes(changed.join(''));
}

function replaceAll(from: string, to: string, text: string): string {
  if (from !== '') return join(text.split(from), to);
  throw new TemplateProblem('cannot replace an empty string');
}

function split(separator: string, text: string): string[] {
  return text === '' ? [] : text.split(separator);
}

function indent(spaces: number, text: string): string {
  const margin = ' '.repeat(spaces);
  const lines = text.split('\n').map((line) => (line === '' ? '' : margin + line));
  return join(lines, '\n');
}

/** Checks the length before it makes the string. */
function join(texts: readonly string[], separator: string): string {
  checkLength(texts, separator.length);
  return texts.join(separator);
}

export function checkLength(values: readonly Value[], between = 0): void {
  const length = values.reduce<number>(
    (sum, value) => sum + between + (typeof value === 'string' ? value.length : 0),
    -between,
  );
  if (length > MAX_STRING_LENGTH) throw new TemplateProblem('handles at most 1 MiB');
}

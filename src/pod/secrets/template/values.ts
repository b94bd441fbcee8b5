/** The values that templates work with. They behave like the Go values in a Vault Agent template. */
import { isUtf8 } from 'node:buffer';
import { ExactNumber } from './exact-number.ts';

/**
 * A value in a template. `bigint` represents Go's int and `number` its float64. A `string` is a byte string (see
 * `toByteString`).
 */
export type Value =
  | string
  | boolean
  | bigint
  | number
  | null
  | DataNumber
  | ExactNumber
  | BrokenString
  | Missing
  | readonly Value[]
  | ReadonlyMap<string, Value>;

/** A number in a secret. Vault Agent keeps such numbers as text, so `1.50` stays `1.50`, and 0 counts as true. */
class DataNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/**
 * A JSON string with bytes that aren't UTF-8, or with half of a surrogate pair, such as `"\ud83d"`. Only its use is an
 * error, so a template can still read the other members of that JSON.
 */
export class BrokenString {
  /** The JSON that has the string. */
  readonly source: string;

  constructor(source: string) {
    this.source = source;
  }
}

/** A field that does not exist. A template may test it, but any other use fails with `reason` as the message. */
export class Missing {
  /** It is a function because it may search the whole map, which a mere test must not do. */
  readonly reason: () => string;
  readonly field: FieldOfMap | undefined;

  constructor(reason: () => string, field?: FieldOfMap) {
    this.reason = reason;
    this.field = field;
  }
}

interface FieldOfMap {
  readonly map: ReadonlyMap<string, Value>;
  readonly name: string;
}

/** A map that is a Go struct in Vault Agent. Accessing an unknown field is an error, even inside `if`. */
export class StrictMap extends Map<string, Value> {}

/** An error found while parsing or evaluating a template. `offset` is its position in the template's source. */
export class TemplateProblem extends Error {
  readonly offset: number | undefined;
  readonly missingField: FieldOfMap | undefined;

  constructor(message: string, offset?: number, missingField?: FieldOfMap) {
    super(message);
    this.missingField = missingField;
    this.offset = offset;
  }
}

export class OverLimit extends TemplateProblem {}

/** A function that requires text was given something else. */
export class NotText extends TemplateProblem {
  readonly #bytes: string;
  readonly remedy: string;

  constructor(bytes: string, message: string, remedy: string) {
    super(message);
    this.#bytes = bytes;
    this.remedy = remedy;
  }

  /** The bytes are a secret, so they are in no property that a logger could print. */
  revealBytes(): string {
    return this.#bytes;
  }
}

function refuseStringIn(json: string): never {
  requireText(json);
  const remedy = 'correct the escape between \\ud800 and \\udfff in that JSON';
  throw new NotText(json, 'cannot use half of a surrogate pair', remedy);
}

/** The longest string that a template may produce. It matches the size limit for a secret. */
export const MAX_STRING_LENGTH = 1024 * 1024;

/** For a function to call before it makes a string of this length. */
export function requireLength(length: number): void {
  if (length > MAX_STRING_LENGTH) throw new OverLimit('handles at most 1 MiB');
}

/** Runs a template function, and adds the function's name and position to any TemplateProblem that it throws. */
export function inCall<T>(name: string, offset: number, call: () => T): T {
  try {
    return call();
  } catch (error) {
    if (!(error instanceof TemplateProblem) || error.offset !== undefined) throw error;
    throw Object.assign(error, { message: `${name} ${error.message}`, offset });
  }
}

/**
 * Converts text into a byte string, which has one character for each UTF-8 byte. Templates work on bytes, as Go does:
 * lengths, ordering and escapes apply to bytes, and a value such as a decoded keystore is not valid UTF-8.
 */
export function toByteString(text: string): string {
  return isAscii(text) ? text : Buffer.from(text).toString('latin1');
}

function isAscii(text: string): boolean {
  return !/[\x80-\uffff]/.test(text);
}

/** Decodes a name or a template's own text. Invalid bytes become U+FFFD, so a value requires `decodeText`. */
export function fromByteString(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

/**
 * Decodes a byte string as UTF-8. This is the inverse of `toByteString`.
 * @throws NotText
 */
export function decodeText(bytes: string): string {
  if (isAscii(bytes)) return bytes;
  const text = fromByteString(bytes);
  if (text.includes('\ufffd')) requireText(bytes);
  return text;
}

/** Decodes JSON. Invalid bytes become lone surrogates, so `fromJson` makes a BrokenString of a string that has one. */
export function decodeJson(bytes: string): string {
  const text = fromByteString(bytes);
  return text.includes('\ufffd') && !isText(bytes)
    ? text.replaceAll('\ufffd', '\udc00\udc00')
    : text;
}

function isText(bytes: string): boolean {
  return isAscii(bytes) || isUtf8(Buffer.from(bytes, 'latin1'));
}

/** @throws NotText */
export function requireText(bytes: string): void {
  if (isText(bytes)) return;
  const remedy = 'keep them in base64, or write them unchanged to a file of their own';
  throw new NotText(bytes, "cannot use bytes that aren't UTF-8 text", remedy);
}

/** Splits a byte string into its characters. As in Go, a byte that belongs to no character counts as one. */
export function charactersOf(bytes: string): string[] {
  const character =
    /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|./gs;
  return bytes.match(character) ?? [];
}

/**
 * Trims the characters in `cutset` from the ends of a byte string. It avoids a regular expression, which could take
 * quadratic time.
 */
export function trim(cutset: string, text: string, atStart = true, atEnd = true): string {
  const characters = new Set(Array.from(new Set(decodeText(cutset)), toByteString));
  const lengths = [...new Set(characters.values().map(({ length }) => length))];
  let [from, to] = [0, text.length];
  const isAt = (start: number, length: number) =>
    start >= 0 &&
    start + length <= text.length &&
    characters.has(text.slice(start, start + length));
  const begins = (length: number) => isAt(from, length);
  const ends = (length: number) => from < to && isAt(to - length, length);
  for (let length = atStart && lengths.find(begins); length; length = lengths.find(begins))
    from += length;
  for (let length = atEnd && lengths.find(ends); length; length = lengths.find(ends)) to -= length;
  return text.slice(from, to);
}

/** Limits the recursion in `fromJson`. Real answers from Vault are only a few levels deep. */
const MAX_JSON_DEPTH = 100;

/**
 * Converts parsed JSON into a template value.
 * @param numberOf converts the text of a number into a value
 * @param source the text that was parsed, by which an error finds its field
 */
export function fromJson(
  parsed: unknown,
  numberOf: (text: string) => Value = (text) => new DataNumber(text),
  source = '',
): Value {
  const convert = (json: unknown, depth: number): Value => {
    if (depth > MAX_JSON_DEPTH)
      throw new TemplateProblem(`JSON is nested more than ${MAX_JSON_DEPTH} levels deep`);
    if (json === null || typeof json === 'boolean' || json instanceof ExactNumber) return json;
    if (typeof json === 'string')
      return json.isWellFormed() ? toByteString(json) : new BrokenString(source);
    if (typeof json === 'number') return numberOf(String(json));
    if (Array.isArray(json)) return json.map((item) => convert(item, depth + 1));
    if (typeof json !== 'object') return null;
    // This is a `JSON.rawJSON` value, which holds a number with all its digits.
    if ('rawJSON' in json && Object.isFrozen(json)) return numberOf(String(json.rawJSON));
    return sortedMap(
      Object.entries(json).map(([key, value]) => {
        if (!key.isWellFormed()) refuseStringIn(source);
        return [toByteString(key), convert(value, depth + 1)];
      }),
    );
  };
  return convert(parsed, 0);
}

/** Go iterates over a map in the order of its keys. Of two entries with one key, the later one wins. */
export function sortedMap(entries: readonly (readonly [string, Value])[]): Value {
  return new Map(entries.toSorted(([a], [b]) => (a < b ? -1 : Number(a > b))));
}

export function isMap(value: Value): value is ReadonlyMap<string, Value> {
  return value instanceof Map;
}

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

/**
 * Returns the text of a string or of a number in a secret, and undefined for any other value.
 * @throws NotText
 */
export function textOf(value: Value | undefined): string | undefined {
  if (typeof value === 'string') return value;
  if (value instanceof BrokenString) refuseStringIn(value.source);
  return value instanceof DataNumber ? value.text : undefined;
}

/** Like `textOf`, and also returns the digits of a number from `parseJSON`. */
export function textOrDigitsOf(value: Value): string | undefined {
  return value instanceof ExactNumber ? value.text : textOf(value);
}

/** Whether `if` treats the value as true. Empty, zero and missing values are false. */
export function isTruthy(value: Value): boolean {
  if (isList(value)) return value.length > 0;
  if (isMap(value)) return value.size > 0;
  if (value instanceof ExactNumber) return !value.isZero;
  return !(value instanceof Missing) && Boolean(value);
}

/** Describes a value's type for error messages, which must never show the value itself. */
export function kindOf(value: Value): string {
  if (value === null) return 'null';
  if (typeof value === 'string' || value instanceof BrokenString) return 'a string';
  if (typeof value === 'boolean') return 'true or false';
  if (isList(value)) return 'a list';
  return isMap(value) ? 'a map' : 'a number';
}

/** What a template computes with, as Go knows it: `bigint` is its int, `number` its float64. */
export type Value =
  | string
  | boolean
  | bigint
  | number
  | null
  | DataNumber
  | Missing
  | readonly Value[]
  | ReadonlyMap<string, Value>;

/** A number of a secret. Vault Agent keeps it as text: `1.50` stays `1.50`, and 0 is not empty. */
class DataNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A field that does not exist. It may be tested; anything else fails for `reason`. */
export class Missing {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

/** Fields that Vault Agent knows by name: asking for another is an error even in `if`. */
export class StrictMap extends Map<string, Value> {}

/** A mistake in a template, or what it does with a secret. `at` is the place in its source. */
export class TemplateProblem extends Error {
  readonly at: number | undefined;

  constructor(message: string, at?: number) {
    super(message);
    this.at = at;
  }
}

/** Lets a function say only what is wrong: this adds its name and place. */
export function inCall<T>(name: string, at: number, call: () => T): T {
  try {
    return call();
  } catch (error) {
    if (!(error instanceof TemplateProblem) || error.at !== undefined) throw error;
    throw new TemplateProblem(`${name} ${error.message}`, at);
  }
}

/**
 * Texts have one character for each byte, as Go's strings do: a decoded keystore is not UTF-8, and
 * lengths, order and escapes are those of bytes.
 */
export function toBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export function toText(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}

/** Removes these characters, given as bytes, from the ends. A regular expression would take quadratic time. */
export function trim(cut: string, text: string, atStart = true, atEnd = true): string {
  const characters = Array.from(new Set(toText(cut)), toBytes);
  let [from, to] = [0, text.length];
  const first = () => characters.find((one) => text.startsWith(one, from))?.length ?? 0;
  const last = () => characters.find((one) => text.endsWith(one, to))?.length ?? 0;
  while (atStart && first() > 0) from += first();
  while (atEnd && from < to && last() > 0) to -= last();
  return text.slice(from, to);
}

/** JSON from Vault nests a few levels; this keeps the stack small. */
const DEEPEST = 100;

/** @param numberOf makes a value of a number's text */
export function fromJson(
  json: unknown,
  numberOf: (text: string) => Value = (text) => new DataNumber(text),
  depth = 0,
): Value {
  if (depth > DEEPEST) throw new TemplateProblem(`JSON is nested more than ${DEEPEST} levels deep`);
  if (json === null || typeof json === 'boolean') return json;
  if (typeof json === 'string') return toBytes(json);
  if (typeof json === 'number') return numberOf(String(json));
  if (Array.isArray(json)) return json.map((item) => fromJson(item, numberOf, depth + 1));
  if (typeof json !== 'object') return null;
  // What JSON.rawJSON makes: a number with all its digits.
  if ('rawJSON' in json && Object.isFrozen(json)) return numberOf(String(json.rawJSON));
  const entries = Object.entries(json).map(
    ([key, value]) => [toBytes(key), fromJson(value, numberOf, depth + 1)] as const,
  );
  return new Map(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function isMap(value: Value): value is ReadonlyMap<string, Value> {
  return value instanceof Map;
}

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}

/** A number of a secret counts as a string. Undefined for other values. */
export function textOf(value: Value | undefined): string | undefined {
  if (value instanceof DataNumber) return value.text;
  return typeof value === 'string' ? value : undefined;
}

/** Whether `if` takes it for true: what is not empty, 0 or absent. */
export function isTrue(value: Value): boolean {
  if (isList(value)) return value.length > 0;
  if (isMap(value)) return value.size > 0;
  return !(value instanceof Missing) && Boolean(value);
}

/** For errors, which never show a value. */
export function kindOf(value: Value): string {
  if (value === null) return 'null';
  if (typeof value === 'string') return 'a string';
  if (typeof value === 'boolean') return 'true or false';
  if (isList(value)) return 'a list';
  return isMap(value) ? 'a map' : 'a number';
}

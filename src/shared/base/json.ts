/** A JSON object whose fields may be of any type, or missing. */
export type Fields = Readonly<Record<string, unknown>>;

declare global {
  interface JSON {
    /** A number that keeps all its digits in `JSON.stringify`. */
    rawJSON(text: string): unknown;
    isRawJSON(value: unknown): boolean;
  }
}

const NONE: Fields = Object.freeze({});

/** The fields of a JSON object; no fields for any other value. */
export function fields(value: unknown): Fields {
  return isObject(value) ? value : NONE;
}

/** Undefined if the text is not JSON. */
export function valueIn(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

/** The fields of the JSON object in a text; no fields for any other text. */
export function fieldsIn(json: string): Fields {
  return fields(valueIn(json));
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The elements of an array; no elements for any other value. */
export function elements(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Non-empty strings only: Kubernetes may leave empty ones out or write them. */
export function text(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Whole numbers from 0 only. */
export function count(value: unknown): number | undefined {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : undefined;
}

/** Parses a Kubernetes time (RFC 3339) to milliseconds since the Unix epoch. */
export function time(value: unknown): number | undefined {
  const ms = Date.parse(text(value) ?? '');
  return Number.isNaN(ms) ? undefined : ms;
}

/** Go writes nil as null or leaves the field out, so both count as missing. */
export function isPresent(value: unknown): boolean {
  return value !== undefined && value !== null;
}

/** The objects in the list at `key`, such as a container's `env`. Empty if there is no such list. */
export function listOf(owner: Fields, key: string): Fields[] {
  return elements(owner[key]).map(fields);
}

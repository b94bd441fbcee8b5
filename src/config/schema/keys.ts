import * as z from 'zod/mini';

/** The documentation of a key, for the reference, the chart's schema and error messages. */
interface About {
  /** Such as `list of globs`. By default, the title of the value's schema. */
  readonly title?: string;
  readonly description: string;
  /** A value in YAML syntax. */
  readonly example: string;
  /** Describes a default that cannot be written as a value. */
  readonly otherwise?: string;
}

export function key<S extends z.ZodMiniType>(schema: S, about: About): S {
  return schema.check(z.meta({ ...about }));
}

/** Keys that belong together. Any other key among them is an error. */
export function group<S extends z.core.$ZodShape>(description: string, keys: S) {
  return z.strictObject(keys).check(z.describe(description));
}

/** A group that may be left out. Each of its keys then counts as missing. */
export function section<S extends z.core.$ZodShape>(description: string, keys: S) {
  const orNoKeys = z.transform((written) => written ?? {});
  return z.pipe(orNoKeys, group(description, keys));
}

/** Values, of which `example` is one. */
export function list<S extends z.ZodMiniType>(item: S, example: string, { atLeast = 0 } = {}) {
  const items = z.array(item.check(z.meta({ example }))).check(z.minLength(atLeast));
  return z.pipe(z.transform(itemsOf), items).check(z.meta({ type: ['string', 'array'] }));
}

/** Instead of a list, people also write one value, or several with commas. */
function itemsOf(written: unknown): unknown {
  return typeof written === 'string' ? splitList(written) : written;
}

/** A regular expression may contain commas. */
export function splitList(text: string): string[] {
  return text.startsWith('~') ? [text] : text.split(',').map((item) => item.trim());
}

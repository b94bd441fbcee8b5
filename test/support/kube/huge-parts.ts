/** Makes one part of a JSON value huge at a time: a text, a list, or an object, which gets more keys. */
import { fields, isObject } from '../../../src/shared/base/json.ts';

export interface HugePart {
  /** Such as `.metadata.ownerReferences.0.kind`. */
  readonly path: string;
  /** The whole value as JSON, once for each way in which that part can have about so many characters. */
  readonly variants: (size: number) => string[];
}

export function hugePartsOf(whole: unknown): HugePart[] {
  return partsOf(whole, '', (same) => same);
}

function partsOf(part: unknown, path: string, wholeWith: (other: unknown) => unknown): HugePart[] {
  if (typeof part !== 'string' && (typeof part !== 'object' || part === null)) return [];
  const variants = (size: number) => grown(part, size).map((one) => JSON.stringify(wholeWith(one)));
  const inner = Object.entries(typeof part === 'string' ? {} : part).flatMap(([key, value]) =>
    partsOf(value, `${path}.${key}`, (other) =>
      wholeWith(
        Array.isArray(part) ? part.with(Number(key), other) : { ...fields(part), [key]: other },
      ),
    ),
  );
  return [{ path, variants }, ...inner];
}

function grown(part: string | object, size: number): unknown[] {
  // A valid beginning gets past a parser, which may keep a slice. Spaces are what `cleanText` looks for.
  if (typeof part === 'string')
    return ['x', ' ', '\n'].map((fill) => `${part}${fill.repeat(size)}ж`);
  if (Array.isArray(part)) return [longList(part, size)];
  const keys = Array.from({ length: size / 20 }, (_, index) => [`example.com/${index}`, 'x']);
  return [{ ...part, ...Object.fromEntries(keys) }];
}

/** The list, and then copies of its last element that all differ, so that a Set does not merge them. */
export function longList(list: readonly unknown[], size: number): unknown[] {
  const last = list.at(-1);
  const length = size / JSON.stringify(last ?? null).length;
  return [...list, ...Array.from({ length }, (_, index) => numbered(last, index))];
}

function numbered(value: unknown, index: number): unknown {
  if (typeof value === 'number') return 1 + ((value + index) % 65_535);
  if (typeof value === 'string') return `${value}${index}`;
  if (!isObject(value)) return value;
  // The first field tells the elements of a list apart, such as a name or a port.
  const [[key, first] = ['name', '']] = Object.entries(value);
  return { ...value, [key]: numbered(first, index) };
}

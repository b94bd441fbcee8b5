/** Varies samples at each of their positions, as a user's own file differs from the manual's. */
import type { Random } from '../../../src/shared/base/clock.ts';
import { isObject } from '../../../src/shared/base/json.ts';
import { pick } from '../seeded-random.ts';

/** A text that a tool such as envsubst replaces after ours has run. */
// biome-ignore lint/suspicious/noTemplateCurlyInString: this is the syntax of those tools.
export const PLACEHOLDER = '${X}';

export type Path = readonly (string | number)[];

export interface Variation {
  readonly kind: 'placeholder' | 'null' | 'neighbour' | 'further item';
  readonly path: Path;
  readonly value: unknown;
  /** What the sample has there. */
  readonly original: unknown;
}

/**
 * At each position, puts a placeholder, null, and one value of a neighbouring type. Each list also gets a placeholder
 * as a further item.
 */
export function variationsOf(sample: unknown, random: Random, above: Path = []): Variation[] {
  if (typeof sample !== 'object' || sample === null) return [];
  const entries = Array.isArray(sample) ? [...sample.entries()] : Object.entries(sample);
  return entries.flatMap(([key, original]): Variation[] => {
    const path = [...above, key];
    const further = Array.isArray(original) ? [[...original, PLACEHOLDER]] : [];
    return [
      { kind: 'placeholder', path, original, value: PLACEHOLDER },
      { kind: 'null', path, original, value: null },
      { kind: 'neighbour', path, original, value: pick(neighboursOf(original), random()) },
      ...further.map((value): Variation => ({ kind: 'further item', path, original, value })),
      ...variationsOf(original, random, path),
    ];
  });
}

/** What people write by mistake, or because another chart or tool takes it. */
function neighboursOf(value: unknown): unknown[] {
  if (Array.isArray(value)) return [value[0] ?? 'a', {}];
  if (isObject(value)) return [[value], []];
  return typeof value === 'string' ? [1, true, [value], { a: value }] : [String(value), [value]];
}

/** A copy of the sample with these variations, of which none may be inside another. */
export function varied<T extends object>(sample: T, variations: readonly Variation[]): T {
  // Unlike structuredClone, this separates two places that share an object.
  const copy: T = JSON.parse(JSON.stringify(sample));
  for (const { path, value } of variations) {
    const parent = path.slice(0, -1).reduce<object>((outer, key) => Reflect.get(outer, key), copy);
    Reflect.set(parent, path.at(-1) ?? '', value);
  }
  return copy;
}

/** Such as `spec.containers[].env`. */
export function positionOf({ path }: Variation): string {
  const steps = path.map((key) => (typeof key === 'number' ? '[]' : `.${key}`));
  return steps.join('').replace(/^\./, '');
}

/** Such as `spec.containers[].env = null`. */
export function describe(variation: Variation): string {
  if (variation.kind === 'further item') return `${positionOf(variation)} += "${PLACEHOLDER}"`;
  return `${positionOf(variation)} = ${JSON.stringify(variation.value).slice(0, 40)}`;
}

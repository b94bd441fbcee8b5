/** CEL's values are strings, booleans, null, bigints for integers, numbers for doubles, arrays and plain objects. */
import { Optional } from '@marcbachmann/cel-js';
import type { Fields } from '../../../shared/base/json.ts';

export function isMap(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === PROTOTYPE;
}

const PROTOTYPE: unknown = Object.prototype;

/** CEL's name for the value's type. */
export function typeOf(value: unknown): string {
  if (typeof value === 'string') return 'string';
  if (typeof value === 'bigint') return 'int';
  if (typeof value === 'number') return 'double';
  if (typeof value === 'boolean') return 'bool';
  if (Array.isArray(value)) return 'list';
  if (value instanceof Optional) return 'optional';
  return value === null || value === undefined ? 'null' : 'map';
}

/** A field of a map or an item of a list, either of which may be in an optional. It is undefined if there is none. */
export function fieldOf(outer: unknown, key: unknown): unknown {
  if (typeof outer !== 'object' || outer === null) return undefined;
  if (Array.isArray(outer)) return typeof key === 'string' ? undefined : outer[Number(key)];
  if (outer instanceof Optional) return fieldOf(outer.orValue(undefined), key);
  const value = (outer as Fields)[key as string];
  // These are all that an object inherits. `Object.hasOwn` would double the time of the commonest step.
  return typeof value === 'function' || value === PROTOTYPE ? undefined : value;
}

/** Evaluates `outer.key` and `outer[key]`. */
export function select(outer: unknown, key: unknown): unknown {
  const value = fieldOf(outer, key);
  if (outer instanceof Optional) return Optional.of(value);
  if (value !== undefined) return value;
  if (!(Array.isArray(outer) && typeof key === 'bigint'))
    throw new Error(`No such key: ${String(key)}`);
  const bound = key < 0 ? '< 0' : `>= size ${outer.length}`;
  throw new Error(`No such key: index out of bounds, index ${key} ${bound}`);
}

export function setEntry(map: Record<string, unknown>, key: unknown, value: unknown): void {
  if (key !== '__proto__') map[key as string] = value;
}

export function optionalIn(value: unknown): Optional {
  if (value instanceof Optional) return value;
  throw new Error('optional.orValue(value) receiver must be optional');
}

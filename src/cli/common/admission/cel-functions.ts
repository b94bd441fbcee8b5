/** The functions that our policies use and cel-js lacks, and the functions and operators that they use at every step. */
import { RE2JS } from 're2js';
import { quantity } from '../../../shared/kube/quantity.ts';
import { type Handler, inLibrary } from './cel-library.ts';
import { fieldOf, isMap, typeOf } from './cel-values.ts';

export interface Operation {
  /** Returns undefined for operands of other types. */
  readonly usual?: Handler | undefined;
  /** Takes the remaining operands, and throws if their types are wrong. */
  readonly other: Handler;
}

const compiledRegexes = new Map<string, RE2JS>();

/**
 * The policies are written for the API server's RE2, which takes linear time. JavaScript's engine backtracks, and would
 * take minutes for a long annotation.
 */
function re2(regex: string): RE2JS {
  return compiledRegexes.getOrInsertComputed(regex, () => RE2JS.compile(regex));
}

function findAll(text: string, regex: string, limit = -1n): string[] {
  const matcher = re2(regex).matcher(text);
  const found: string[] = [];
  while ((limit < 0 || found.length < limit) && matcher.find()) found.push(matcher.group() ?? '');
  return found;
}

/** `Array.prototype.flat` takes ten times as long for the short lists of a policy. */
function flatten(list: unknown[]): unknown[] {
  const flat: unknown[] = [];
  for (const item of list) {
    if (Array.isArray(item)) for (const inner of item) flat.push(inner);
    else flat.push(item);
  }
  return flat;
}

const isText = (value: unknown) => typeof value === 'string';
const isInteger = (value: unknown) => typeof value === 'bigint';
const isDouble = (value: unknown) => typeof value === 'number';
const isList: (value: unknown) => value is unknown[] = Array.isArray;

/** The functions from Kubernetes' CEL libraries, by their names and their numbers of operands. */
const KUBERNETES: Readonly<Record<string, Handler>> = {
  'flatten/1': (a) => (isList(a) ? flatten(a) : undefined),
  'distinct/1': (a) => (isList(a) ? [...new Set(a)] : undefined),
  'sort/1': (a) => (isList(a) ? (a as string[]).toSorted() : undefined),
  // biome-ignore lint/complexity/useMathMinMax: Math.max throws on a bigint
  'max/1': (a) => (isList(a) ? (a as bigint[]).reduce((x, y) => (y > x ? y : x)) : undefined),
  // biome-ignore lint/complexity/useMathMinMax: Math.min throws on a bigint
  'min/1': (a) => (isList(a) ? (a as bigint[]).reduce((x, y) => (y < x ? y : x)) : undefined),
  'sum/1': (a) => (isList(a) ? (a as number[]).reduce((sum, item) => sum + item, 0) : undefined),
  'slice/3': (a, b, c) =>
    isList(a) && isInteger(b) && isInteger(c) ? a.slice(Number(b), Number(c)) : undefined,
  'quantity/1': (a) => (isText(a) ? quantity(a) : undefined),
  'asApproximateFloat/1': (a) => (isDouble(a) ? a : undefined),
  'isGreaterThan/2': (a, b) => (isDouble(a) && isDouble(b) ? a > b : undefined),
  'strings.quote/1': (a) => (isText(a) ? JSON.stringify(a) : undefined),
  'findAll/2': (a, b) => (isText(a) && isText(b) ? findAll(a, b) : undefined),
  'findAll/3': (a, b, c) => (isText(a) && isText(b) && isInteger(c) ? findAll(a, b, c) : undefined),
  'matches/2': (a, b) => (isText(a) && isText(b) ? re2(b).test(a) : undefined),
};

/** Whether `===` compares the values as CEL does. It doesn't for lists and maps, or for an integer and a double. */
function isPlain(a: unknown, b: unknown): boolean {
  return typeof a === typeof b && typeof a !== 'object';
}

/** The standard operations that JavaScript has too, for the operands on which the two agree. */
const STANDARD: Readonly<Record<string, Handler>> = {
  '!_/1': (a) => (typeof a === 'boolean' ? !a : undefined),
  '-_/1': (a) => (isInteger(a) ? -a : undefined),
  '==/2': (a, b) => (isPlain(a, b) ? a === b : undefined),
  '!=/2': (a, b) => (isPlain(a, b) ? a !== b : undefined),
  '>/2': (a, b) => (isInteger(a) && isInteger(b) ? a > b : undefined),
  '+/2': (a, b) => {
    if (isText(a) && isText(b)) return a + b;
    return isList(a) && isList(b) ? a.concat(b) : undefined;
  },
  'in/2': (a, b) => {
    if (isList(b)) return isText(a) || b.length === 0 ? b.includes(a) : undefined;
    return isText(a) && isMap(b) ? fieldOf(b, a) !== undefined : undefined;
  },
  'size/1': (a) => (isList(a) ? BigInt(a.length) : undefined),
  'string/1': (a) => (isText(a) ? a : undefined),
  'trim/1': (a) => (isText(a) ? a.trim() : undefined),
  'split/2': (a, b) => (isText(a) && isText(b) ? a.split(b) : undefined),
  'join/2': (a, b) => (isList(a) && a.every(isText) && isText(b) ? a.join(b) : undefined),
  'contains/2': (a, b) => (isText(a) && isText(b) ? a.includes(b) : undefined),
  'startsWith/2': (a, b) => (isText(a) && isText(b) ? a.startsWith(b) : undefined),
};

/**
 * @param count the number of operands, with the receiver of a method
 * @throws Error if there is no such function
 */
export function functionFor(name: string, count: number, isMethod: boolean): Operation {
  const key = `${name}/${count}`;
  const written = (operands: string[]) =>
    `${isMethod ? `${operands.shift()}.` : ''}${name}(${operands.join(', ')})`;
  if (!Object.hasOwn(KUBERNETES, key))
    return { usual: STANDARD[key], other: inLibrary(written(['a', 'b', 'c'].slice(0, count))) };
  const other: Handler = (...operands) => {
    const types = operands.slice(0, count).map(typeOf);
    throw new Error(`found no matching overload for '${written(types)}'`);
  };
  return { usual: KUBERNETES[key], other };
}

export function operatorFor(operator: string, count: 1 | 2): Operation {
  const expression = count === 1 ? `${operator[0]}a` : `a ${operator} b`;
  return { usual: STANDARD[`${operator}/${count}`], other: inLibrary(expression) };
}

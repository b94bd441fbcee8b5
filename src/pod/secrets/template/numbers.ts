/** Arithmetic and comparisons in templates. */
import { ExactNumber, MAX_DIGITS } from './exact-number.ts';
import {
  isList,
  isMap,
  kindOf,
  MAX_STRING_LENGTH,
  TemplateProblem,
  textOf,
  type Value,
} from './values.ts';

const WHOLE_NUMBER = new RegExp(String.raw`^[+-]?\d{1,${MAX_DIGITS}}$`);
const INTEGER_LIMIT = 10n ** BigInt(MAX_DIGITS);

export function integerOf(value: Value): bigint {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number')
    throw new TemplateProblem(
      'takes whole numbers, and this is a float: round it with printf "%.0f"',
    );
  const integer = value instanceof ExactNumber ? value.toInteger() : integerIn(textOf(value) ?? '');
  if (integer !== undefined) return integer;
  throw new TemplateProblem(`takes whole numbers of up to ${MAX_DIGITS} digits`);
}

function integerIn(text: string): bigint | undefined {
  return WHOLE_NUMBER.test(text) ? BigInt(text) : undefined;
}

export function nonNegativeIntegerOf(value: Value): number {
  const position = Number(integerOf(value));
  if (position >= 0 && position <= MAX_STRING_LENGTH) return position;
  throw new TemplateProblem(`takes a number from 0 to ${MAX_STRING_LENGTH}`);
}

export type Operation = (a: bigint, b: bigint) => bigint;

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  add: (a, b) => a + b,
  subtract: (a, b) => a - b,
  multiply: (a, b) => a * b,
  divide: (a, b) => a / divisor(b),
  modulo: (a, b) => a % divisor(b),
};

function divisor(integer: bigint): bigint {
  if (integer === 0n) throw new TemplateProblem('cannot divide by 0');
  return integer;
}

export function exactly(operation: Operation): Operation {
  return (a, b) => {
    const result = operation(a, b);
    if (-INTEGER_LIMIT < result && result < INTEGER_LIMIT) return result;
    throw new TemplateProblem(`would give a number of more than ${MAX_DIGITS} digits`);
  };
}

/** As in Go, a result that is too large wraps around. */
export function in64Bits(operation: Operation): Operation {
  return (a, b) => {
    if (BigInt.asIntN(64, a) === a && BigInt.asIntN(64, b) === b)
      return BigInt.asIntN(64, operation(a, b));
    throw new TemplateProblem('takes numbers that fit into 64 bits, as in Vault Agent');
  };
}

type Numeric = bigint | number | ExactNumber;

export function isNumeric(value: Value): value is Numeric {
  return typeof value === 'bigint' || typeof value === 'number' || value instanceof ExactNumber;
}

export function isEqual(left: Value, right: Value): boolean {
  if (isNumeric(left) && isNumeric(right)) return compareNumbers(left, right) === 0;
  const [a, b] = [comparable(left), comparable(right)];
  if (a !== null && b !== null) requireSameKind(left, right);
  return a === b;
}

export function isLess(left: Value, right: Value): boolean {
  if (isNumeric(left) && isNumeric(right)) return compareNumbers(left, right) < 0;
  const [a, b] = [comparable(left), comparable(right)];
  if (a === null || b === null) throw new TemplateProblem('cannot order null');
  requireSameKind(left, right);
  return a < b;
}

function compareNumbers(a: Numeric, b: Numeric): number {
  const [x, y] = [floatOf(a), floatOf(b)];
  // Rounding never reverses an order, so only a tie requires the digits.
  if (x !== y) return x < y ? -1 : 1;
  // A literal such as 0.1 has been rounded, so it equals the 0.1 of a secret only if that is rounded too.
  if (typeof a === 'number' || typeof b === 'number') return 0;
  if (typeof a === 'bigint' && typeof b === 'bigint') return Number(a - b);
  return toExact(a).compareTo(toExact(b));
}

function floatOf(value: Numeric): number {
  return value instanceof ExactNumber ? value.float : Number(value);
}

function toExact(value: bigint | ExactNumber): ExactNumber {
  return value instanceof ExactNumber ? value : new ExactNumber(String(value));
}

/** A missing field is compared as null. */
function comparable(value: Value): string | boolean | Numeric | null {
  if (isList(value) || isMap(value)) throw new TemplateProblem(`cannot compare ${kindOf(value)}`);
  return isNumeric(value) || typeof value === 'boolean' ? value : (textOf(value) ?? null);
}

function requireSameKind(left: Value, right: Value): void {
  const [a, b] = [comparable(left), comparable(right)];
  if (typeof a === typeof b) return;
  const advice = adviceForComparing([left, right]);
  throw new TemplateProblem(`cannot compare ${kindOf(a)} with ${kindOf(b)}: ${advice}`);
}

function adviceForComparing(values: readonly Value[]): string {
  if (values.some((value) => typeof value === 'boolean')) return 'convert both to text with print';
  const hasNumberOfSecret = values.some((value) => typeof value === 'object');
  if (hasNumberOfSecret && !values.some((value) => value instanceof ExactNumber))
    return 'write "5432", not 5432, because numbers in a secret are strings here';
  return 'convert the string with parseInt, or the number with print';
}

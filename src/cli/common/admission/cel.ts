import { messageOf } from '../../../shared/base/errors.ts';
import type { Fields } from '../../../shared/base/json.ts';
import { InputError } from '../manifests/input-error.ts';
import {
  type Activation,
  compile,
  type Program,
  type VariableName,
  variableName,
} from './cel-compiler.ts';

const programs = new Map<string, Program>();

/**
 * Evaluates a CEL expression of our admission policies as the API server does.
 * @param activation what the expression can read. Integers must be bigints.
 * @param subject names the object in an error
 * @throws InputError if the expression fails. The admission policies do not fail on valid objects, so the manifest is
 * at fault.
 */
export function evaluate(
  expression: string,
  activation: Activation,
  subject = 'an object',
): unknown {
  try {
    return programFor(expression)(activation);
  } catch (cause) {
    throw asInputError(cause, subject);
  }
}

function programFor(expression: string): Program {
  return programs.getOrInsertComputed(expression, compile);
}

function asInputError(cause: unknown, subject: string): InputError {
  if (cause instanceof InputError) return cause;
  const [reason] = messageOf(cause).split('\n');
  const advice = 'check the manifests with `kubectl apply --dry-run=server`';
  return new InputError(`the policy cannot read ${subject} (${reason}): ${advice}`, { cause });
}

type Expressions = Readonly<Record<string, string>>;

/** The programs of each policy's variables, by the numbers of their names. */
const variablePrograms = new WeakMap<Expressions, Program[]>();

/**
 * Adds a policy's variables to what its expressions can read. As in the API server, each is evaluated only when it is
 * first read.
 * @param settings values that replace those of the variables with these names
 */
export function withVariables(
  inputs: Fields,
  expressions: Expressions,
  settings: Fields = {},
  subject = 'an object',
): Required<Activation> {
  const compiled = variablePrograms.getOrInsertComputed(expressions, () => []);
  const values: unknown[] = new Array(compiled.length);
  for (const [name, value] of Object.entries(settings)) values[variableName(name).number] = value;
  const variable = ({ text, number }: VariableName): unknown => {
    if (values[number] !== undefined) return values[number];
    try {
      if (compiled[number] === undefined && Object.hasOwn(expressions, text))
        compiled[number] = programFor(expressions[text] ?? '');
      values[number] = compiled[number]?.(activation);
      return values[number];
    } catch (cause) {
      throw asInputError(cause, subject);
    }
  };
  const activation = { variable, ...inputs };
  return activation;
}

/** Copies an object as the API server shows it to CEL: without null fields, and with whole numbers as integers. */
export function toCelValue(value: unknown): unknown {
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : value;
  if (typeof value !== 'object' || value === null) return value ?? undefined;
  if (Array.isArray(value)) return value.map(toCelValue);
  if (JSON.isRawJSON(value)) return toCelValue(Number(JSON.stringify(value)));
  const copy: Record<string, unknown> = { ...(value as Fields) };
  for (const key of Object.keys(copy)) {
    const field = toCelValue(copy[key]);
    if (field === undefined) delete copy[key];
    else copy[key] = field;
  }
  return copy;
}

/** Copies a result, with its integers as numbers. */
export function fromCelValue(value: unknown): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(fromCelValue);
  const copy: Record<string, unknown> = { ...(value as Fields) };
  for (const key of Object.keys(copy)) copy[key] = fromCelValue(copy[key]);
  return copy;
}

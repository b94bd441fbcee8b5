/**
 * Finds errors that would make a template fail in the pod, without asking Vault. It reports only errors that occur
 * whatever the secrets contain: each function is tried with sample values of every type that its arguments can have.
 */
import { Budget, OverBudget } from '../../../pod/secrets/template/budget.ts';
import { functions } from '../../../pod/secrets/template/functions.ts';
import type { Block, Command, Node, Operand, Pipe } from '../../../pod/secrets/template/parse.ts';
import { parseTemplate, TemplateError } from '../../../pod/secrets/template/template.ts';
import {
  fromJson,
  inCall,
  TemplateProblem,
  type Value,
} from '../../../pod/secrets/template/values.ts';
import { Variables } from '../../../pod/secrets/template/variables.ts';

/**
 * What can be inferred about a value without running the template. It is absent (`nothing`), Vault's response to
 * `secret` (`response`), a part of that response's `.Data` (`data`), a literal, or unknown (`any`).
 */
type Inferred = 'nothing' | 'response' | 'data' | { readonly literal: Value } | 'any';

interface Scope {
  /** The dot has the name `.`. A variable that is reassigned somewhere is `varying`. */
  readonly variables: Variables<Inferred | 'varying'>;
  /** For the calls with samples. Once it is spent, the remaining calls are not checked. */
  readonly budget: Budget;
}

const RESPONSE_FIELDS =
  /^(RequestID|LeaseID|LeaseDuration|Renewable|Data|Warnings|Auth|WrapInfo|MountType)$/;
/** One sample of each JSON type. The string is also a valid integer and valid base64, so that conversions accept it. */
const DATA_SAMPLES: readonly Value[] = ['1111', 1, true, [], {}].map((json) => fromJson(json));
/** The samples for a value of unknown type. They add the template language's integer (a bigint) and a fraction. */
const ALL_SAMPLES: readonly Value[] = [...DATA_SAMPLES, 1n, 1.5];
/** These functions are not checked, because whether they fail depends on the values and not only on their types. */
const VALUE_DEPENDENT = ['index', 'slice'];
/** A call with more combinations of sample arguments than this is not checked, because that would take too long. */
const MAX_COMBINATIONS = 3_000;

/** Returns an error such as `line 2, column 7: eq cannot compare …`, or undefined if the template can work. */
export function findTemplateError(source: string): TemplateError | undefined {
  try {
    const scope: Scope = { variables: new Variables(), budget: new Budget() };
    for (const name of ['.', '$']) declare(scope, name, 'nothing');
    // The value of a reassigned variable depends on the branch that was taken, so nothing is inferred about it.
    for (const [name] of source.matchAll(/\$\w*(?=\s*=)/g))
      scope.variables.declare(name, 'varying');
    checkNodes(parseTemplate(source).nodes, scope);
    return undefined;
  } catch (error) {
    if (error instanceof TemplateProblem) return new TemplateError(source, error);
    if (error instanceof TemplateError) return error;
    throw error;
  }
}

function checkNodes(nodes: readonly Node[], scope: Scope): void {
  for (const node of nodes) {
    if (node.kind === 'print') checkPipe(node.pipe, scope);
    if ('body' in node) scope.variables.inBlock(() => checkBlock(node, scope));
  }
}

function checkBlock({ kind, pipe, body, otherwise }: Block, scope: Scope): void {
  const inferred = checkPipe(pipe, scope);
  scope.variables.inBlock(() => checkNodes(otherwise, scope));
  if (kind === 'range') {
    const [element, key] = pipe.variables.toReversed();
    for (const name of ['.', element]) declare(scope, name, inferred === 'data' ? inferred : 'any');
    declare(scope, key, 'any');
  } else if (kind === 'with') declare(scope, '.', inferred);
  checkNodes(body, scope);
}

function checkPipe({ commands, variables }: Pipe, scope: Scope): Inferred {
  let inferred: Inferred | undefined;
  for (const command of commands) inferred = checkCommand(command, scope, inferred);
  for (const name of variables) declare(scope, name, inferred ?? 'any');
  return inferred ?? 'any';
}

function declare({ variables }: Scope, name: string | undefined, inferred: Inferred): void {
  if (name !== undefined && variables.get(name) !== 'varying') variables.declare(name, inferred);
}

function checkCommand([first, ...rest]: Command, scope: Scope, piped?: Inferred): Inferred {
  if (first.kind === 'function') {
    const args = [
      ...rest.map((operand) => checkCommand([operand], scope)),
      ...(piped ? [piped] : []),
    ];
    inCall(first.name, first.offset, () => tryCall(first.name, args, scope.budget));
  }
  return first.fields.reduce(
    (parent, name) => inferField(parent, name, first.offset),
    inferOperand(first, scope),
  );
}

function inferOperand(operand: Operand, scope: Scope): Inferred {
  if (operand.kind === 'value') return { literal: operand.value };
  if (operand.kind === 'pipe') return checkPipe(operand.pipe, scope);
  if (operand.kind === 'function') return operand.name === 'secret' ? 'response' : 'any';
  const inferred = scope.variables.get(operand.kind === 'dot' ? '.' : operand.name);
  return inferred === undefined || inferred === 'varying' ? 'any' : inferred;
}

function inferField(parent: Inferred, name: string, offset: number): Inferred {
  if (parent === 'nothing') throw new TemplateProblem(`.${name} is outside of any secret`, offset);
  if (parent !== 'response') return parent === 'data' ? parent : 'any';
  if (RESPONSE_FIELDS.test(name)) return name === 'Data' ? 'data' : 'any';
  throw new TemplateProblem(`a secret has no .${name}: its own fields are below .Data`, offset);
}

/**
 * Calls the function with each combination of sample arguments until one works.
 * @throws TemplateProblem from the first call, if all calls fail
 */
function tryCall(name: string, args: readonly Inferred[], budget: Budget): void {
  const call = functions.get(name);
  // printf can only be checked if its format string is a literal.
  const isValueDependent =
    name === 'printf' ? typeof args[0] !== 'object' : VALUE_DEPENDENT.includes(name);
  const choices = args.map((inferred) => {
    if (typeof inferred === 'object') return [inferred.literal];
    return inferred === 'data' ? DATA_SAMPLES : ALL_SAMPLES;
  });
  const combinationCount = choices.reduce((count, { length }) => count * length, 1);
  if (call === undefined || isValueDependent || combinationCount > MAX_COMBINATIONS) return;
  let failure: unknown;
  for (const values of combinations(choices)) {
    try {
      budget.countStep(0);
      budget.call(name, values, 0, () => call(...values));
      return;
    } catch (error) {
      if (error instanceof OverBudget) return;
      failure ??= error;
    }
  }
  throw failure;
}

function* combinations([first, ...others]: readonly (readonly Value[])[]): Generator<Value[]> {
  if (first === undefined) yield [];
  for (const value of first ?? []) for (const tail of combinations(others)) yield [value, ...tail];
}

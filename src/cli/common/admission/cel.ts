import { type ASTNode, Environment } from '@marcbachmann/cel-js';
import { RE2JS } from 're2js';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Fields } from '../../../shared/base/json.ts';
import { quantity } from '../../../shared/kube/quantity.ts';
import { InputError } from '../manifests/input-error.ts';

const compiledPrograms = new Map<string, (activation: Fields) => unknown>();

/**
 * Evaluates a CEL expression of our admission policies as the API server does.
 * @param activation the variables that the expression can use, such as `object`. Integers must be bigints.
 * @param subject names the object in an error
 * @throws InputError if the expression fails. The admission policies do not fail on valid objects, so the manifest is
 * at fault.
 */
export function evaluate(expression: string, activation: Fields, subject = 'an object'): unknown {
  try {
    const program =
      compiledPrograms.get(expression) ??
      // cel-js allows no replacement for its own `matches`.
      environment.parse(expression.replaceAll('.matches(', '.matchesRe2('));
    compiledPrograms.set(expression, program);
    return program(activation);
  } catch (cause) {
    if (cause instanceof InputError) throw cause;
    const [reason] = messageOf(cause).split('\n');
    const advice = 'check the manifests with `kubectl apply --dry-run=server`';
    throw new InputError(`the policy cannot read ${subject} (${reason}): ${advice}`, { cause });
  }
}

/** This and the next two interfaces describe what cel-js passes to a macro. */
interface Scope {
  forkWithVariable(name: unknown, type: unknown): Scope;
  setIterValue(value: unknown, evaluator: Evaluator): Scope;
}

interface Checker {
  check(node: ASTNode, scope: Scope): unknown;
  getType(name: string): unknown;
}

interface Evaluator {
  run(node: ASTNode, scope: Scope): unknown;
}

/**
 * Defines a macro of the form `list.NAME(index, element, expression)`. It evaluates the expression for each element,
 * and `collect` combines the values into the result.
 */
function indexedMacro(collect: (values: unknown[]) => unknown) {
  return (call: { receiver: ASTNode; args: [ASTNode, ASTNode, ASTNode] }) => {
    const [index, element, body] = call.args;
    // CEL's dynamic type. It is looked up during the type check, which runs before the evaluation.
    let dyn: unknown;
    return {
      async: false,
      typeCheck(checker: Checker, _: unknown, scope: Scope): unknown {
        dyn = checker.getType('dyn');
        checker.check(call.receiver, scope);
        const outer = scope.forkWithVariable(index.args, dyn);
        checker.check(body, outer.forkWithVariable(element.args, dyn));
        return dyn;
      },
      evaluate(evaluator: Evaluator, _: unknown, scope: Scope): unknown {
        const bind = (outer: Scope, name: ASTNode, value: unknown) =>
          outer.forkWithVariable(name.args, dyn).setIterValue(value, evaluator);
        const list = evaluator.run(call.receiver, scope) as unknown[];
        const scopes = list.map((item, position) =>
          bind(bind(scope, index, BigInt(position)), element, item),
        );
        return collect(scopes.map((inner) => evaluator.run(body, inner)));
      },
    };
  };
}

const compiledRegexes = new Map<string, RE2JS>();

/**
 * The policies are written for the API server's RE2, which takes linear time. JavaScript's engine backtracks, and would
 * take minutes for a long annotation.
 */
function re2(regex: string): RE2JS {
  return compiledRegexes.getOrInsertComputed(regex, () => RE2JS.compile(regex));
}

/** The functions from Kubernetes' CEL libraries that our policies use and cel-js lacks. */
const FUNCTIONS = {
  'list.transformList(ast, ast, ast): dyn': indexedMacro((values) => values),
  'list.transformMapEntry(ast, ast, ast): dyn': indexedMacro((maps) => Object.assign({}, ...maps)),
  'list.flatten(): list': (list: unknown[]) => list.flat(),
  'list.distinct(): list': (list: unknown[]) => [...new Set(list)],
  'list.sort(): list': (list: string[]) => list.toSorted(),
  // biome-ignore lint/complexity/useMathMinMax: Math.max throws on a bigint
  'list.max(): dyn': (list: number[]) => list.reduce((max, item) => (item > max ? item : max)),
  // biome-ignore lint/complexity/useMathMinMax: Math.min throws on a bigint
  'list.min(): dyn': (list: number[]) => list.reduce((min, item) => (item < min ? item : min)),
  'list.slice(int, int): list': (list: unknown[], from: bigint, to: bigint) =>
    list.slice(Number(from), Number(to)),
  'list.sum(): double': (list: number[]) => list.reduce((sum, item) => sum + item, 0),
  'quantity(string): double': quantity,
  'double.asApproximateFloat(): double': (amount: number) => amount,
  'double.isGreaterThan(double): bool': (a: number, b: number) => a > b,
  // This is `strings.quote`. The constant `strings`, registered below, is an empty map that serves as its namespace.
  'map.quote(string): string': (_: unknown, text: string) => JSON.stringify(text),
  'string.findAll(string, int): list<string>': (text: string, regex: string, limit: bigint) => {
    const matcher = re2(regex).matcher(text);
    const found: string[] = [];
    while (found.length < limit && matcher.find()) found.push(matcher.group() ?? '');
    return found;
  },
  'string.matchesRe2(string): bool': (text: string, regex: string) => re2(regex).test(text),
};

const environment = new Environment({
  unlistedVariablesAreDyn: true,
  enableOptionalTypes: true,
  homogeneousAggregateLiterals: false,
}).registerConstant('strings', 'map', {});
for (const [signature, handler] of Object.entries(FUNCTIONS)) {
  environment.registerFunction(signature, handler);
}

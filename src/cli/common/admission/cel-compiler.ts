/**
 * Turns the syntax tree of a CEL expression into nested functions. cel-js's own interpreter looks up the types and the
 * overload at each step, which takes several times as long as all other work on a workload.
 */
import { type ASTNode, Optional } from '@marcbachmann/cel-js';
import { functionFor, type Operation, operatorFor } from './cel-functions.ts';
import { inLibrary, parse } from './cel-library.ts';
import { fieldOf, isMap, optionalIn, select, setEntry, typeOf } from './cel-values.ts';

/** What an expression can read. */
export interface Activation {
  /** Returns the value of `variables.NAME`, if there is one. */
  readonly variable?: (name: VariableName) => unknown;
  readonly [name: string]: unknown;
}

/** All expressions share one number for each name, so that a variable's value can be found in an array. */
export interface VariableName {
  readonly text: string;
  readonly number: number;
}

const variableNames = new Map<string, VariableName>();

export function variableName(text: string): VariableName {
  return variableNames.getOrInsertComputed(text, () => ({ text, number: variableNames.size }));
}

/** Its result may be shared with other evaluations, so callers must not change it. */
export type Program = (activation: Activation) => unknown;

/** Holds the current value of a macro's variable. One is enough, because an expression can't refer to itself. */
interface Cell {
  value: unknown;
}

type Scope = ReadonlyMap<string, Cell>;

/** @throws Error, also for a function that doesn't exist */
export function compile(expression: string): Program {
  return compileNode(parse(expression), new Map());
}

function compileNode(node: ASTNode, scope: Scope): Program {
  const inner = (child: ASTNode) => compileNode(child, scope);
  switch (node.op) {
    case 'value': {
      const value = node.args;
      return () => value;
    }
    case 'id':
      return identifier(node.args, scope);
    case '.': {
      const [operand, name] = node.args;
      if (isGlobal(operand, 'variables', scope)) return variable(variableName(name));
      const outer = inner(operand);
      return (input) => select(outer(input), name);
    }
    case '[]': {
      const [outer, key] = [inner(node.args[0]), inner(node.args[1])];
      return (input) => select(outer(input), key(input));
    }
    case '.?':
    case '[?]': {
      const content = contentOf(node, scope);
      return (input) => Optional.of(content(input));
    }
    case 'list': {
      const items = node.args.map(inner);
      return sharedIfLiteral(node, (input) => items.map((item) => item(input)));
    }
    case 'map': {
      const entries = node.args.map(([key, value]) => ({ key: inner(key), value: inner(value) }));
      return sharedIfLiteral(node, (input) => {
        const map = {};
        for (const { key, value } of entries) setEntry(map, key(input), value(input));
        return map;
      });
    }
    case '?:': {
      const [test, yes, no] = [inner(node.args[0]), inner(node.args[1]), inner(node.args[2])];
      return (input) => (truthOf(test(input), 'Ternary condition must be bool') ? yes : no)(input);
    }
    case '&&':
    case '||':
      return logical(node.op === '||', inner(node.args[0]), inner(node.args[1]));
    case '!_':
    case '-_':
      return applied(operatorFor(node.op, 1), [node.args], scope);
    case 'call':
      return call(node.args[0], node.args[1], scope);
    case 'rcall':
      return methodCall(node.args[0], node.args[1], node.args[2], scope);
    default:
      return applied(operatorFor(node.op, 2), node.args, scope);
  }
}

function identifier(name: string, scope: Scope): Program {
  const cell = scope.get(name);
  if (cell) return () => cell.value;
  // The library knows the names of types, such as `string`.
  return (input) => input[name] ?? inLibrary(name)();
}

function variable(name: VariableName): Program {
  return (input) => {
    const value = input.variable?.(name);
    if (value === undefined) throw new Error(`No such key: ${name.text}`);
    return value;
  };
}

/** Compiles an expression whose value is an optional. The program returns its content, or undefined. */
function contentOf(node: ASTNode, scope: Scope): Program {
  if (node.op !== '.?' && node.op !== '[?]') {
    const optional = compileNode(node, scope);
    return (input) => optionalIn(optional(input)).orValue(undefined);
  }
  const [operand, field] = node.args;
  const outer = (['.?', '[?]'].includes(operand.op) ? contentOf : compileNode)(operand, scope);
  if (typeof field === 'string') return (input) => fieldOf(outer(input), field);
  const key = compileNode(field, scope);
  return (input) => fieldOf(outer(input), key(input));
}

function nameIn(node: ASTNode | undefined): string {
  if (node?.op === 'id') return node.args;
  throw new Error("a macro's variable must be a name");
}

function isGlobal(node: ASTNode, name: string, scope: Scope): boolean {
  return node.op === 'id' && node.args === name && !scope.has(name);
}

function sharedIfLiteral(node: ASTNode, program: Program): Program {
  if (!isLiteral(node)) return program;
  const value = program({});
  return () => value;
}

function isLiteral({ op, args }: ASTNode): boolean {
  if (op === 'list') return args.every(isLiteral);
  if (op === 'map') return args.every((entry) => entry.every(isLiteral));
  if (op === 'call') return args[0] === 'dyn' && args[1].every(isLiteral);
  return op === 'value';
}

function truthOf(value: unknown, requirement: string): boolean {
  if (typeof value === 'boolean') return value;
  throw new Error(`${requirement}, got '${typeOf(value)}'`);
}

/** If either operand has the `decisive` value, an error in the other one is ignored. */
function logical(decisive: boolean, left: Program, right: Program): Program {
  const requirement = 'Logical operator requires bool operands';
  return (input) => {
    try {
      if (truthOf(left(input), requirement) === decisive) return decisive;
    } catch (error) {
      if (truthOf(right(input), requirement) === decisive) return decisive;
      throw error;
    }
    return truthOf(right(input), requirement);
  };
}

function applied({ usual, other }: Operation, nodes: readonly ASTNode[], scope: Scope): Program {
  const [first, second, third] = nodes.map((node) => compileNode(node, scope));
  const literal = nodes[1] && isLiteral(nodes[1]) ? second?.({}) : undefined;
  return (input) => {
    const a = first?.(input);
    const b = literal ?? second?.(input);
    const c = third?.(input);
    return usual?.(a, b, c) ?? other(a, b, c);
  };
}

function call(name: string, args: readonly ASTNode[], scope: Scope): Program {
  const [first] = args;
  if (name === 'dyn' && first) return compileNode(first, scope);
  if (name === 'has' && first?.op === '.') {
    const [outer, field] = [compileNode(first.args[0], scope), first.args[1]];
    return (input) => fieldOf(outer(input), field) !== undefined;
  }
  return applied(functionFor(name, args.length, false), args, scope);
}

function methodCall(name: string, receiver: ASTNode, args: ASTNode[], scope: Scope): Program {
  const namespace = ['strings', 'optional'].find((one) => isGlobal(receiver, one, scope));
  if (namespace) return call(`${namespace}.${name}`, args, scope);
  const [first, second, third] = args;
  if (isGlobal(receiver, 'cel', scope) && name === 'bind' && first && second && third) {
    const cell: Cell = { value: undefined };
    const value = compileNode(second, scope);
    const body = compileNode(third, new Map(scope).set(nameIn(first), cell));
    return (input) => {
      cell.value = value(input);
      return body(input);
    };
  }
  const macro = MACROS.get(`${name}/${args.length}`);
  if (macro) return comprehension(macro, compileNode(receiver, scope), args, scope);
  if (first && (name === 'orValue' || name === 'or')) {
    const [content, fallback] = [contentOf(receiver, scope), compileNode(first, scope)];
    return (input) => {
      const value = content(input);
      if (value === undefined) return fallback(input);
      return name === 'or' ? Optional.of(value) : value;
    };
  }
  return applied(functionFor(name, args.length + 1, true), [receiver, ...args], scope);
}

/** A macro that walks through a list or a map, such as `list.filter(item, condition)`. */
interface Macro {
  /** With two variables, the first is the index or the key, and the second is its value. */
  readonly variables: 1 | 2;
  /** Whether a condition follows the variables. A last argument after that gives the result for an item. */
  readonly hasCondition: boolean;
  /** The value of the condition that ends the walk, and becomes its result. */
  readonly decisive?: boolean;
  /** Combines the results of the items that meet the condition. */
  readonly combine?: (results: unknown[]) => unknown;
}

const merged = (maps: unknown[]) => Object.assign({}, ...maps);

/** By their names and their numbers of arguments. */
const MACROS: ReadonlyMap<string, Macro> = new Map<string, Macro>([
  ['all/2', { variables: 1, hasCondition: true, decisive: false }],
  ['all/3', { variables: 2, hasCondition: true, decisive: false }],
  ['exists/2', { variables: 1, hasCondition: true, decisive: true }],
  ['exists/3', { variables: 2, hasCondition: true, decisive: true }],
  ['exists_one/2', { variables: 1, hasCondition: true, combine: (found) => found.length === 1 }],
  ['filter/2', { variables: 1, hasCondition: true }],
  ['map/2', { variables: 1, hasCondition: false }],
  ['map/3', { variables: 1, hasCondition: true }],
  ['transformList/3', { variables: 2, hasCondition: false }],
  ['transformList/4', { variables: 2, hasCondition: true }],
  ['transformMapEntry/3', { variables: 2, hasCondition: false, combine: merged }],
  ['transformMapEntry/4', { variables: 2, hasCondition: true, combine: merged }],
]);

function comprehension(macro: Macro, range: Program, args: ASTNode[], outer: Scope): Program {
  const { variables, hasCondition, decisive, combine } = macro;
  const [first, second]: [Cell, Cell] = [{ value: undefined }, { value: undefined }];
  const scope = new Map(outer).set(nameIn(args[0]), first);
  if (variables === 2) scope.set(nameIn(args[1]), second);
  const bodies = args.slice(variables).map((body) => compileNode(body, scope));
  const condition = hasCondition ? bodies.shift() : undefined;
  const [resultOf = () => first.value] = bodies;
  const isMet = (input: Activation) =>
    condition === undefined || truthOf(condition(input), 'predicate must return bool');
  const visit = (collection: unknown, item: unknown, index: number) => {
    const isIndexed = variables === 2 && Array.isArray(collection);
    first.value = isIndexed ? BigInt(index) : item;
    if (variables === 2) second.value = isIndexed ? item : fieldOf(collection, item);
  };
  if (decisive === undefined) {
    return (input) => {
      const collection = range(input);
      const results: unknown[] = [];
      const items = itemsOf(collection);
      for (let index = 0; index < items.length; index++) {
        visit(collection, items[index], index);
        if (isMet(input)) results.push(resultOf(input));
      }
      return combine ? combine(results) : results;
    };
  }
  // As with `&&` and `||`, an error counts only if no item decides.
  return (input) => {
    const collection = range(input);
    const items = itemsOf(collection);
    let failure: unknown;
    for (let index = 0; index < items.length; index++) {
      visit(collection, items[index], index);
      try {
        if (isMet(input) === decisive) return decisive;
      } catch (error) {
        failure ??= error;
      }
    }
    if (failure instanceof Error) throw failure;
    return !decisive;
  };
}

function itemsOf(collection: unknown): readonly unknown[] {
  if (Array.isArray(collection)) return collection;
  if (isMap(collection)) return Object.keys(collection);
  throw new Error(
    `Expression of type '${typeOf(collection)}' cannot be range of a comprehension (must be list, map, or dynamic).`,
  );
}

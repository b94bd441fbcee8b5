import { print } from './format.ts';
import { checkLength, functions, loop, MAX_STRING_LENGTH } from './functions.ts';
import type { Block, Command, Node, Operand, Pipe } from './parse.ts';
import {
  inCall,
  isList,
  isMap,
  isTrue,
  kindOf,
  Missing,
  StrictMap,
  TemplateProblem,
  toText,
  type Value,
} from './values.ts';

/** Answers the functions that read secrets and variables. */
type Ask = (name: string, args: readonly Value[]) => Value;
type Named = Extract<Operand, { name: string }>;

const MOST_STEPS = 1_000_000;
/** These may be given a missing field, to test it. So may `and` and `or`. */
const TESTS = new Set(['not', 'eq', 'ne', 'sprig_default']);
const OUTSIDE = new Missing(
  'there is no secret here: put {{with secret "PATH"}} … {{end}} around it',
);

/** @throws Problem, and what `ask` throws */
export function evaluateTemplate(nodes: readonly Node[], ask: Ask): string {
  const evaluation = new Evaluation(ask);
  evaluation.run(nodes, OUTSIDE);
  return evaluation.output;
}

class Evaluation {
  output = '';
  readonly #ask: Ask;
  readonly #variables: { readonly name: string; value: Value }[] = [{ name: '$', value: OUTSIDE }];
  #steps = 0;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /** Returns the `break` or `continue` that it met. */
  run(nodes: readonly Node[], dot: Value): 'break' | 'continue' | undefined {
    for (const node of nodes) {
      if (!('text' in node || 'pipe' in node)) return node.kind;
      if (node.kind === 'text') this.#write(node.text);
      else if (node.kind === 'print') this.#print(node.pipe, dot);
      else {
        const known = this.#variables.length;
        const jump = node.kind === 'range' ? this.#range(node, dot) : this.#choose(node, dot);
        this.#variables.length = known;
        if (jump !== undefined) return jump;
      }
    }
    return undefined;
  }

  #write(text: string, at?: number): void {
    this.output += text;
    if (this.output.length > MAX_STRING_LENGTH)
      throw new TemplateProblem('the file would be larger than 1 MiB', at);
  }

  #print(pipe: Pipe, dot: Value): void {
    const value = this.#pipe(pipe, dot);
    if (pipe.variables.length > 0) return;
    this.#write(print(present(value, pipe.at)), pipe.at);
  }

  #choose({ kind, pipe, body, otherwise }: Block, dot: Value) {
    const value = this.#pipe(pipe, dot);
    if (!isTrue(value)) return this.run(otherwise, dot);
    return this.run(body, kind === 'with' ? value : dot);
  }

  #range({ pipe, body, otherwise }: Block, dot: Value) {
    const items = entriesOf(this.#pipe({ ...pipe, variables: [] }, dot), pipe.at);
    if (items.length === 0) return this.run(otherwise, dot);
    const [first, second] = pipe.variables;
    const known = this.#variables.length;
    for (const [key, value] of items) {
      this.#step(pipe.at);
      if (first !== undefined) this.#set(pipe, first, second === undefined ? value : key);
      if (second !== undefined) this.#set(pipe, second, value);
      const jump = this.run(body, value);
      this.#variables.length = known;
      if (jump === 'break') break;
    }
    return undefined;
  }

  #step(at: number): void {
    if (++this.#steps > MOST_STEPS)
      throw new TemplateProblem('this template takes too many steps', at);
  }

  #set({ assigns }: Pipe, name: string, value: Value): void {
    const variable = assigns ? this.#variables.findLast((known) => known.name === name) : undefined;
    if (variable === undefined) this.#variables.push({ name, value });
    else variable.value = value;
  }

  #pipe(pipe: Pipe, dot: Value): Value {
    let result: Value | undefined;
    for (const command of pipe.commands) result = this.#command(command, dot, result);
    const value = result ?? null;
    for (const name of pipe.variables) this.#set(pipe, name, value);
    return value;
  }

  #command([first, ...rest]: Command, dot: Value, piped?: Value): Value {
    if (first.kind === 'function') return this.#call(first, rest, dot, piped);
    if (rest.length === 0) return this.#operand(first, dot);
    throw new TemplateProblem('only a function can be followed by values', rest[0]?.at);
  }

  #call({ name, at, fields }: Named, operands: readonly Operand[], dot: Value, piped?: Value) {
    this.#step(at);
    if (name === 'and' || name === 'or') return this.#decide(name === 'or', operands, dot, piped);
    const values = operands.map((operand) => {
      const value = this.#operand(operand, dot);
      return TESTS.has(name) ? value : requireField(value, operand.at);
    });
    if (piped !== undefined) values.push(TESTS.has(name) ? piped : requireField(piped, at));
    const call = functions.get(name) ?? ((...args) => this.#ask(name, args));
    const result = inCall(name, at, () => {
      // Before and after, so that no call can take much memory.
      checkLength(values);
      const returned = call(...values);
      checkLength([returned]);
      return returned;
    });
    return takeFields(result, fields, at);
  }

  /** `and` and `or` return the first value that decides, and evaluate no further ones. */
  #decide(wanted: boolean, operands: readonly Operand[], dot: Value, piped?: Value): Value {
    let value: Value = null;
    for (const operand of operands) {
      value = this.#operand(operand, dot);
      if (isTrue(value) === wanted) return value;
    }
    return piped ?? value;
  }

  #operand(operand: Operand, dot: Value): Value {
    this.#step(operand.at);
    if (operand.kind === 'function') return this.#call(operand, [], dot);
    return takeFields(this.#term(operand, dot), operand.fields, operand.at);
  }

  /** What the fields are taken from. */
  #term(operand: Operand, dot: Value): Value {
    if (operand.kind === 'dot') return dot;
    if (operand.kind === 'value') return operand.value;
    if (operand.kind === 'pipe') return this.#pipe(operand.pipe, dot);
    return this.#variables.findLast(({ name }) => name === operand.name)?.value ?? null;
  }
}

function takeFields(value: Value, names: readonly string[], at: number): Value {
  return names.reduce((whole, name) => {
    const map = present(whole, at);
    if (!isMap(map)) throw new TemplateProblem(`${kindOf(map)} has no field ${toText(name)}`, at);
    const field = map.get(name);
    if (field !== undefined) return field;
    const missing = new Missing(`there is no field ${toText(name)} here${insteadOf(name, map)}`);
    return map instanceof StrictMap ? requireField(missing, at) : missing;
  }, value);
}

/** Another case, or the place where the secret's own fields are. */
function insteadOf(name: string, map: ReadonlyMap<string, Value>): string {
  const similar = [...map.keys()].find((key) => key.toLowerCase() === name.toLowerCase());
  if (similar !== undefined) return `: write .${toText(similar)}`;
  if (map.has('Data')) return `: write .Data.${toText(name)}`;
  return map.has('data') && map.has('metadata') ? `: write .Data.data.${toText(name)}` : '';
}

function requireField(value: Value, at: number): Value {
  if (value instanceof Missing) throw new TemplateProblem(value.reason, at);
  return value;
}

/** Go would write `<no value>`. */
function present(value: Value, at: number): Value {
  if (requireField(value, at) !== null) return value;
  throw new TemplateProblem('this is null in the secret: use {{if …}}, or {{or … "default"}}', at);
}

function entriesOf(value: Value, at: number): readonly (readonly [Value, Value])[] {
  if (isMap(value)) return [...value];
  const list = typeof value === 'bigint' ? inCall('range', at, () => loop(value)) : value;
  if (isList(list)) return list.map((item, index) => [BigInt(index), item]);
  if (value === null || value instanceof Missing) return [];
  throw new TemplateProblem(`range takes a map or a list, not ${kindOf(value)}`, at);
}

import { Budget } from './budget.ts';
import { print } from './format.ts';
import { checkLength, functions, loop, roundingFunctions } from './functions.ts';
import type { GapTracker, Lacking } from './gaps.ts';
import type { Block, Command, Node, Operand, Pipe } from './parse.ts';
import {
  fromByteString,
  inCall,
  isList,
  isMap,
  isTruthy,
  kindOf,
  MAX_STRING_LENGTH,
  Missing,
  OverLimit,
  StrictMap,
  TemplateProblem,
  type Value,
} from './values.ts';
import { Variables } from './variables.ts';

/** Implements the template functions that read secrets and environment variables, such as `secret` and `env`. */
type CallExternal = (name: string, args: readonly Value[]) => Value;
type NamedOperand = Extract<Operand, { name: string }>;
type Jump = 'break' | 'continue' | undefined;
type Held = {
  readonly value: Value;
  readonly size: number;
  readonly lacking?: Lacking | undefined;
};

/** The first two make a template imitate the tool that it was written for. */
export interface EvaluationOptions {
  /** What to print for a null or a missing field, which is otherwise an error. */
  readonly noValue?: string | undefined;
  /** Whether `parseJSON` rounds numbers and arithmetic overflows, as in Go. An app may rely on those bytes. */
  readonly roundsNumbers?: boolean | undefined;
  /** The part of a pod's budget that the template gets, if it shares its process with other teams. */
  readonly budgetShare?: number | undefined;
}

/** These functions accept a missing field, so that a template can test for it. `and` and `or` accept one too. */
const ACCEPTS_MISSING = new Set(['not', 'eq', 'ne', 'sprig_default', 'get']);
/**
 * What `.` and `$` hold at the top level of a template, where no secret has been read. Every use of it is an error:
 * External Secrets has the secret's fields there, so its `{{range $k, $v := .}}` would render nothing.
 */
const TOP_LEVEL_DOT = new Missing(
  () => 'there is no secret here: put {{with secret "PATH"}} … {{end}} around it',
);

/**
 * What `callExternal` can return for a secret that has not been read, to find out which calls come after it. The
 * evaluation then skips whatever depends on the secret's content, and its output is useless. Like every secret, this
 * value is not empty, so the body of `with secret` is evaluated.
 */
export const UNREAD_SECRET: Value = new Map([['', null]]);
/** Any value that is computed from an unread secret. */
const UNKNOWN: Value = new Map();

/**
 * Evaluates a parsed template. The result is a byte string, with one character for each byte.
 * @throws TemplateProblem, and whatever `callExternal` throws
 */
export function evaluateTemplate(
  nodes: readonly Node[],
  callExternal: CallExternal,
  options: EvaluationOptions,
  gaps?: GapTracker,
): string {
  const evaluation = new Evaluation(callExternal, options, gaps);
  evaluation.run(nodes, TOP_LEVEL_DOT);
  return evaluation.output;
}

class Evaluation {
  output = '';
  readonly #callExternal: CallExternal;
  readonly #budget: Budget;
  readonly #variables = new Variables<Held>(({ size }) => {
    this.#bytesInVariables -= size;
  });
  readonly #noValue: string | undefined;
  readonly #gaps: GapTracker | undefined;
  readonly #functions: typeof functions;
  #bytesInVariables = 0;
  /** The size of the pipelines' results that a call or a block is still going to use. */
  #bytesInResults = 0;

  constructor(
    callExternal: CallExternal,
    { noValue, roundsNumbers, budgetShare }: EvaluationOptions,
    gaps?: GapTracker,
  ) {
    this.#callExternal = callExternal;
    this.#budget = new Budget(budgetShare);
    this.#noValue = noValue;
    this.#gaps = gaps;
    this.#functions = roundsNumbers ? roundingFunctions : functions;
    this.#variables.declare('$', { value: TOP_LEVEL_DOT, size: 0 });
  }

  /**
   * Evaluates the nodes with `dot` as the value of `.`. If it stops at a `break` or `continue`, it returns that
   * keyword.
   */
  run(nodes: readonly Node[], dot: Value): Jump {
    const bytesInResults = this.#bytesInResults;
    for (const node of nodes) {
      if (!('text' in node || 'pipe' in node)) return node.kind;
      let jump: Jump;
      this.#gaps?.beginAction();
      if (node.kind === 'text') this.#write(node.text);
      else if (node.kind === 'print') this.#print(node.pipe, dot);
      else {
        jump = this.#variables.inBlock(() =>
          node.kind === 'range' ? this.#range(node, dot) : this.#ifOrWith(node, dot),
        );
      }
      this.#bytesInResults = bytesInResults;
      if (jump !== undefined) return jump;
    }
    return undefined;
  }

  #write(text: string, offset?: number): void {
    this.output += text;
    if (this.output.length > MAX_STRING_LENGTH)
      throw new OverLimit('the file would be larger than 1 MiB', offset);
  }

  #print(pipe: Pipe, dot: Value): void {
    const value = this.#pipe(pipe, dot);
    if (pipe.variables.length > 0 || isUnknown(value)) return;
    const standIn = value === null || value instanceof Missing ? this.#noValue : undefined;
    const text =
      standIn ?? inCall('print', pipe.offset, () => print(requireValue(value, pipe.offset)));
    this.#gaps?.prints(standIn !== undefined);
    this.#write(text, pipe.offset);
  }

  #ifOrWith(block: Block, dot: Value): Jump {
    const { kind, pipe, body, otherwise } = block;
    const value = this.#pipe(pipe, dot);
    if (value === UNKNOWN) return this.#skip(block);
    if (!isTruthy(value)) return this.run(otherwise, dot);
    return this.run(body, kind === 'with' ? value : dot);
  }

  #range(block: Block, dot: Value): Jump {
    const { pipe, body, otherwise } = block;
    const collection = this.#pipe({ ...pipe, variables: [] }, dot);
    if (isUnknown(collection)) return this.#skip(block);
    const items = rangedOver(collection, pipe.offset, this.#budget);
    if (!isTruthy(items)) return this.run(otherwise, dot);
    const [first, second] = pipe.variables;
    for (const [position, value] of items.entries()) {
      this.#budget.countStep(pipe.offset);
      this.#gaps?.beginAction();
      const key = typeof position === 'number' ? BigInt(position) : position;
      const jump = this.#variables.inBlock(() => {
        if (first !== undefined) this.#setVariable(pipe, first, second === undefined ? value : key);
        if (second !== undefined) this.#setVariable(pipe, second, value);
        return this.run(body, value);
      });
      if (jump === 'break') break;
    }
    return undefined;
  }

  /**
   * Passes over a part that only an unread secret can decide to evaluate.
   * @throws TemplateProblem if the part could change what follows it: with a jump, a variable or `mustEnv`
   */
  #skip(part: Node | Operand): undefined {
    this.#budget.countStep(0);
    if (affectsWhatFollows(part)) throw new TemplateProblem('depends on an unread secret');
    if ('pipe' in part) for (const operand of part.pipe.commands.flat()) this.#skip(operand);
    if ('body' in part) for (const node of [...part.body, ...part.otherwise]) this.#skip(node);
  }

  /** With `=` (`assigns` is true), this updates the innermost variable of that name. With `:=`, it declares one. */
  #setVariable({ assigns }: Pipe, name: string, value: Value): void {
    const held = { value, size: this.#budget.sizeOf(value), lacking: this.#gaps?.lacking };
    this.#bytesInVariables += held.size;
    if (assigns) this.#variables.assign(name, held);
    else this.#variables.declare(name, held);
  }

  #pipe(pipe: Pipe, dot: Value): Value {
    const bytesInResults = this.#bytesInResults;
    let result: Value | undefined;
    for (const command of pipe.commands) {
      result = this.#command(command, dot, result);
      // A variable or the dot is counted already.
      const isNew = command[0].kind === 'function' || command[0].kind === 'pipe';
      this.#bytesInResults = bytesInResults + (isNew ? this.#budget.sizeOf(result) : 0);
      this.#budget.checkHeld(this.#bytesInVariables + this.#bytesInResults, pipe.offset);
    }
    const value = result ?? null;
    for (const name of pipe.variables) this.#setVariable(pipe, name, value);
    return value;
  }

  #command([first, ...rest]: Command, dot: Value, piped?: Value): Value {
    if (first.kind === 'function') return this.#call(first, rest, dot, piped);
    if (rest.length === 0) return this.#operand(first, dot);
    throw new TemplateProblem('only a function can be followed by values', rest[0]?.offset);
  }

  #call(
    { name, offset, fields }: NamedOperand,
    operands: readonly Operand[],
    dot: Value,
    piped?: Value,
  ): Value {
    this.#budget.countStep(offset, fields.length);
    if (name === 'and' || name === 'or') {
      const deciding = this.#shortCircuit(name === 'or', operands, dot, piped);
      this.#gaps?.called(name, [], deciding);
      return deciding;
    }
    const values = operands.map((operand) => {
      const value = this.#operand(operand, dot);
      return ACCEPTS_MISSING.has(name) ? value : requireField(value, operand.offset);
    });
    if (piped !== undefined)
      values.push(ACCEPTS_MISSING.has(name) ? piped : requireField(piped, offset));
    if (values.some(isUnknown)) return UNKNOWN;
    const call = this.#functions.get(name) ?? ((...args) => this.#callExternal(name, args));
    const result = inCall(name, offset, () => {
      // Both the arguments and the result are checked, so that no call can use much memory.
      checkLength(values);
      const returned = this.#budget.call(name, values, offset, () => call(...values));
      checkLength([returned]);
      return returned;
    });
    this.#gaps?.called(name, values, result);
    return accessFields(result, fields, offset, this.#gaps);
  }

  /** Evaluates `and` or `or`. Both return the first operand that decides the result, and skip the remaining ones. */
  #shortCircuit(stopOn: boolean, operands: readonly Operand[], dot: Value, piped?: Value): Value {
    let value: Value = null;
    for (const operand of operands) {
      if (value === UNKNOWN) this.#skip(operand);
      else value = this.#operand(operand, dot);
      if (value !== UNKNOWN && isTruthy(value) === stopOn) return value;
    }
    return value === UNKNOWN ? value : (piped ?? value);
  }

  #operand(operand: Operand, dot: Value): Value {
    this.#budget.countStep(operand.offset, operand.fields.length);
    if (operand.kind === 'function') return this.#call(operand, [], dot);
    const term = this.#term(operand, dot);
    if (term === TOP_LEVEL_DOT) throw new TemplateProblem(TOP_LEVEL_DOT.reason(), operand.offset);
    return accessFields(term, operand.fields, operand.offset, this.#gaps);
  }

  /** Evaluates an operand without its field accesses, such as the `$x` of `$x.a.b`. */
  #term(operand: Operand, dot: Value): Value {
    if (operand.kind === 'dot') return dot;
    if (operand.kind === 'value') return operand.value;
    if (operand.kind === 'pipe') {
      const evaluate = () => this.#pipe(operand.pipe, dot);
      return this.#gaps ? this.#gaps.inParentheses(evaluate) : evaluate();
    }
    const held = this.#variables.get(operand.name);
    if (held?.lacking) this.#gaps?.uses(held.lacking);
    return held?.value ?? null;
  }
}

function isUnknown(value: Value): boolean {
  return value === UNKNOWN || value === UNREAD_SECRET;
}

function affectsWhatFollows(part: Node | Operand): boolean {
  if (part.kind === 'function') return part.name === 'mustEnv';
  // A declaration ends with its block, but one in parentheses outlasts an `and` or `or`.
  if (part.kind === 'pipe') return part.pipe.variables.length > 0;
  return 'pipe' in part ? part.pipe.assigns : part.kind === 'break' || part.kind === 'continue';
}

function accessFields(
  value: Value,
  names: readonly string[],
  offset: number,
  gaps?: GapTracker,
): Value {
  return names.reduce((parent, name) => {
    if (isUnknown(parent)) return UNKNOWN;
    const map = requireValue(parent, offset);
    if (!isMap(map))
      throw new TemplateProblem(`${kindOf(map)} has no field ${fromByteString(name)}`, offset);
    const field = map.get(name);
    gaps?.lookedUp(name, field);
    if (field !== undefined) return field;
    const missing = new Missing(
      () => `there is no field ${fromByteString(name)} here${suggestField(name, map)}`,
      { map, name },
    );
    return map instanceof StrictMap ? requireField(missing, offset) : missing;
  }, value);
}

/** Suggests a fix for a missing field: the same name in another case, or the path to the secret's own fields. */
function suggestField(name: string, map: ReadonlyMap<string, Value>): string {
  const similar = [...map.keys()].find((key) => key.toLowerCase() === name.toLowerCase());
  if (similar !== undefined) return `: write .${fromByteString(similar)}`;
  if (map.has('Data')) return `: write .Data.${fromByteString(name)}`;
  return map.has('data') && map.has('metadata') ? `: write .Data.data.${fromByteString(name)}` : '';
}

function requireField(value: Value, offset: number): Value {
  if (value instanceof Missing) throw new TemplateProblem(value.reason(), offset, value.field);
  return value;
}

/** Rejects a value that is missing or null, where Go would write `<no value>` into the file. */
function requireValue(value: Value, offset: number): Value {
  if (requireField(value, offset) !== null) return value;
  throw new TemplateProblem(
    'this is null in the secret: use {{if …}}, or {{or … "default"}}',
    offset,
  );
}

function rangedOver(
  value: Value,
  offset: number,
  budget: Budget,
): readonly Value[] | ReadonlyMap<string, Value> {
  const items =
    typeof value === 'bigint'
      ? inCall('range', offset, () => budget.call('loop', [value], offset, () => loop(value)))
      : value;
  if (isList(items) || isMap(items)) return items;
  if (value === null || value instanceof Missing) return [];
  throw new TemplateProblem(`range takes a map or a list, not ${kindOf(value)}`, offset);
}

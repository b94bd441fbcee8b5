/**
 * Finds what would make a template fail in the pod, without asking Vault. It reports only what fails whatever the
 * secrets contain: a function is tried with every kind of value that its arguments can have.
 */
import { functions } from '../secrets/template/functions.ts';
import type { Command, Node, Operand, Pipe } from '../secrets/template/parse.ts';
import { parseTemplate, TemplateError } from '../secrets/template/template.ts';
import { fromJson, inCall, TemplateProblem, type Value } from '../secrets/template/values.ts';

/** What is known about a value: there is none, or it is Vault's answer, a part of its `.Data`, a literal, or anything. */
type Known = 'nothing' | 'answer' | 'data' | { readonly literal: Value } | 'any';
/** The variables, and the dot under its own name. */
type Scope = Map<string, Known | 'varying'>;

const ANSWER_FIELDS =
  /^(RequestID|LeaseID|LeaseDuration|Renewable|Data|Warnings|Auth|WrapInfo|MountType)$/;
/** The string is also a whole number, and base64. */
const IN_DATA: readonly Value[] = ['1111', 1, true, [], {}].map((json) => fromJson(json));
const ANYTHING: readonly Value[] = [...IN_DATA, 1n, 1.5];
/** Whether these fail depends on more than the kinds of their values. */
const NEED_VALUES = ['index', 'slice'];
const MOST_TRIES = 3_000;

/** Such as `line 2, column 7: eq cannot compare …`, or undefined if the template can work. */
export function findTemplateError(source: string): string | undefined {
  try {
    const scope: Scope = new Map(['.', '$'].map((name) => [name, 'nothing']));
    // A variable that is assigned again can have several values, depending on the branch.
    for (const [name] of source.matchAll(/\$\w*(?=\s*=)/g)) scope.set(name, 'varying');
    checkNodes(parseTemplate(source).nodes, scope);
    return undefined;
  } catch (error) {
    if (error instanceof TemplateProblem) return new TemplateError(source, error).message;
    if (error instanceof TemplateError) return error.message;
    throw error;
  }
}

function checkNodes(nodes: readonly Node[], scope: Scope): void {
  for (const node of nodes) {
    if (node.kind === 'print') checkPipe(node.pipe, scope);
    if (!('body' in node)) continue;
    const inner = new Map(scope);
    const known = checkPipe(node.pipe, inner);
    checkNodes(node.otherwise, new Map(inner));
    if (node.kind === 'range') {
      const [element, key] = node.pipe.variables.toReversed();
      for (const name of ['.', element]) declare(inner, name, known === 'data' ? known : 'any');
      declare(inner, key, 'any');
    } else if (node.kind === 'with') inner.set('.', known);
    checkNodes(node.body, inner);
  }
}

function checkPipe({ commands, variables }: Pipe, scope: Scope): Known {
  let known: Known | undefined;
  for (const command of commands) known = checkCommand(command, scope, known);
  for (const name of variables) declare(scope, name, known ?? 'any');
  return known ?? 'any';
}

function declare(scope: Scope, name: string | undefined, known: Known): void {
  if (name !== undefined && scope.get(name) !== 'varying') scope.set(name, known);
}

function checkCommand([first, ...rest]: Command, scope: Scope, piped?: Known): Known {
  if (first.kind === 'function') {
    const args = [...rest.map((one) => checkCommand([one], scope)), ...(piped ? [piped] : [])];
    inCall(first.name, first.at, () => tryCall(first.name, args));
  }
  return first.fields.reduce((whole, name) => fieldOf(whole, name, first.at), termOf(first, scope));
}

function termOf(operand: Operand, scope: Scope): Known {
  if (operand.kind === 'value') return { literal: operand.value };
  if (operand.kind === 'pipe') return checkPipe(operand.pipe, scope);
  if (operand.kind === 'function') return operand.name === 'secret' ? 'answer' : 'any';
  const known = scope.get(operand.kind === 'dot' ? '.' : operand.name);
  return known === undefined || known === 'varying' ? 'any' : known;
}

function fieldOf(whole: Known, name: string, at: number): Known {
  if (whole === 'nothing') throw new TemplateProblem(`.${name} is outside of any secret`, at);
  if (whole !== 'answer') return whole === 'data' ? whole : 'any';
  if (ANSWER_FIELDS.test(name)) return name === 'Data' ? 'data' : 'any';
  throw new TemplateProblem(`a secret has no .${name}: its own fields are below .Data`, at);
}

/** @throws TemplateProblem of the first try, if all fail */
function tryCall(name: string, args: readonly Known[]): void {
  const call = functions.get(name);
  const needsValues = name === 'printf' ? typeof args[0] !== 'object' : NEED_VALUES.includes(name);
  const choices = args.map((known) => {
    if (typeof known === 'object') return [known.literal];
    return known === 'data' ? IN_DATA : ANYTHING;
  });
  const tries = choices.reduce((count, { length }) => count * length, 1);
  if (call === undefined || needsValues || tries > MOST_TRIES) return;
  let failure: unknown;
  for (const values of combinations(choices)) {
    try {
      call(...values);
      return;
    } catch (error) {
      failure ??= error;
    }
  }
  throw failure;
}

function combinations([first, ...others]: readonly (readonly Value[])[]): Value[][] {
  if (first === undefined) return [[]];
  const tails = combinations(others);
  return first.flatMap((value) => tails.map((tail) => [value, ...tail]));
}

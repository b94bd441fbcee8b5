/** The parser for Go's text/template syntax, in which Vault Agent templates are written. */

import { unquote } from './format.ts';
import { functions, SPECIAL_FUNCTIONS } from './functions.ts';
import { type Action, type Token, unexpectedToken } from './scan.ts';
import { SPRIG_NAMES } from './sprig-names.ts';
import { TemplateProblem, toByteString, type Value } from './values.ts';
import { Variables } from './variables.ts';

export type Node =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'print'; readonly pipe: Pipe }
  | { readonly kind: 'break' | 'continue' }
  | Block;

export interface Block {
  readonly kind: (typeof BLOCKS)[number];
  readonly pipe: Pipe;
  readonly body: readonly Node[];
  /** The `else` branch. */
  readonly otherwise: readonly Node[];
}

/** A pipeline of commands. Each command gets the result of the previous one as its last argument. */
export interface Pipe {
  readonly offset: number;
  /** The variables that receive the result. Only `range` can have two. */
  readonly variables: readonly string[];
  /** True for `=`, which assigns to existing variables, and false for `:=`, which declares new ones. */
  readonly assigns: boolean;
  readonly commands: readonly Command[];
}

export type Command = readonly [Operand, ...Operand[]];

/** A term followed by the fields that are accessed on it, such as `$secret.Data.password`. */
export type Operand = Term & { readonly offset: number; readonly fields: readonly string[] };

type Term =
  | { readonly kind: 'value'; readonly value: Value }
  | { readonly kind: 'dot' }
  | { readonly kind: 'variable' | 'function'; readonly name: string }
  | { readonly kind: 'pipe'; readonly pipe: Pipe };

const MAX_DEPTH = 50;
const MAX_OPERANDS = 100;
const BLOCKS = ['if', 'with', 'range'] as const;

/** A recursive-descent parser that builds a syntax tree from the text and actions that `scan` returns. */
export class Parser {
  readonly #pieces: Iterator<string | Action, undefined>;
  /** The tokens of the current action, which starts at the offset `#actionOffset` in the source. */
  #tokens: readonly Token[] = [];
  #position = 0;
  #actionOffset = 0;
  #depth = 0;
  #rangeDepth = 0;
  readonly #variables = new Variables<true>();
  readonly #isFunction: (name: string) => boolean;

  /** @param isFunction lets `convert` parse a template with another program's functions */
  constructor(pieces: readonly (string | Action)[], isFunction = isOurFunction) {
    this.#isFunction = isFunction;
    this.#pieces = pieces.values();
    // Go predefines `$`.
    this.#variables.declare('$', true);
  }

  /**
   * Parses the whole template.
   * @throws TemplateProblem
   */
  template(): Node[] {
    const nodes = this.#nodes();
    if (this.#token === undefined) return nodes;
    throw new TemplateProblem(
      `there is no if, with or range for this ${this.#token.text}`,
      this.#actionOffset,
    );
  }

  get #token(): Token | undefined {
    return this.#tokens[this.#position];
  }

  /** Parses nodes up to the next `else` or `end` at this level, or up to the end of the template. */
  #nodes(): Node[] {
    const nodes: Node[] = [];
    for (let piece = this.#pieces.next(); !piece.done; piece = this.#pieces.next()) {
      if (typeof piece.value === 'string') {
        nodes.push({ kind: 'text', text: toByteString(piece.value) });
        continue;
      }
      this.#tokens = piece.value.tokens;
      this.#actionOffset = piece.value.offset;
      this.#position = 0;
      if (this.#peek('else') || this.#peek('end')) break;
      nodes.push(this.#node());
    }
    return nodes;
  }

  #node(): Node {
    const block = BLOCKS.find((keyword) => this.#take(keyword));
    if (block !== undefined) return this.#variables.inBlock(() => this.#block(block));
    const jump = (['break', 'continue'] as const).find((keyword) => this.#take(keyword));
    if (jump === undefined) return { kind: 'print', pipe: this.#pipeToEnd(false) };
    if (this.#rangeDepth === 0)
      throw new TemplateProblem(`${jump} is only allowed inside range`, this.#actionOffset);
    this.#requireEnd();
    return { kind: jump };
  }

  #block(kind: Block['kind']): Block {
    const openedAt = this.#actionOffset;
    this.#enterNesting(openedAt);
    const pipe = this.#pipeToEnd(kind === 'range');
    if (kind === 'range') this.#rangeDepth++;
    const body = this.#nodes();
    if (kind === 'range') this.#rangeDepth--;
    const otherwise = this.#elseAndEnd(kind, openedAt);
    this.#depth--;
    return { kind, pipe, body, otherwise };
  }

  /** Parses the rest of a block after its body: any `else` branch, and the `end`. */
  #elseAndEnd(kind: Block['kind'], openedAt: number): Node[] {
    let nodes: Node[] = [];
    if (this.#take('else')) {
      const chained = BLOCKS.find((keyword) => kind !== 'range' && this.#take(keyword));
      // In `else if` and `else with`, the chained block's `end` also closes this block.
      if (chained !== undefined) return [this.#block(chained)];
      this.#requireEnd();
      nodes = this.#nodes();
    }
    if (this.#peek('else'))
      throw new TemplateProblem('this else comes after another else', this.#actionOffset);
    if (!this.#take('end')) throw new TemplateProblem(`this ${kind} has no end`, openedAt);
    this.#requireEnd();
    return nodes;
  }

  #enterNesting(offset: number): void {
    if (++this.#depth > MAX_DEPTH)
      throw new TemplateProblem(`more than ${MAX_DEPTH} levels are nested`, offset);
  }

  #pipeToEnd(isRange: boolean): Pipe {
    const pipe = this.#pipe(isRange);
    this.#requireEnd();
    return pipe;
  }

  #pipe(isRange: boolean): Pipe {
    const offset = this.#token?.offset ?? this.#actionOffset;
    const { variables, assigns } = this.#assignmentTargets(isRange);
    const commands = [this.#command()];
    while (this.#take('|')) {
      const command = this.#command();
      const [first] = command;
      if (first.kind !== 'function')
        throw new TemplateProblem('only a function can follow "|"', first.offset);
      commands.push(command);
    }
    if (!assigns) for (const name of variables) this.#variables.declare(name, true);
    return { offset, variables, assigns, commands };
  }

  #command(): Command {
    const first = this.#operand();
    if (!first)
      throw new TemplateProblem(
        'a value is missing here',
        this.#token?.offset ?? this.#actionOffset,
      );
    const command: [Operand, ...Operand[]] = [first];
    for (let next = this.#operand(); next !== undefined; next = this.#operand()) {
      command.push(next);
      if (command.length > MAX_OPERANDS) throw new TemplateProblem('too many values', next.offset);
    }
    return command;
  }

  /** Parses `$name :=`, `$name =` or, in a range, `$key, $value :=`, if the pipeline starts with one of them. */
  #assignmentTargets(isRange: boolean): Pick<Pipe, 'variables' | 'assigns'> {
    const start = this.#position;
    const names: string[] = [];
    do {
      const token = this.#tokens[this.#position++];
      if (token?.kind !== 'variable') break;
      names.push(token.text);
      const assigns = this.#take('=');
      if (!assigns && !this.#take(':=')) continue;
      if (assigns) for (const name of names) this.#requireDeclared(name, token.offset);
      return { variables: names, assigns };
    } while (isRange && names.length < 2 && this.#take(','));
    this.#position = start;
    return { variables: [], assigns: false };
  }

  #operand(): Operand | undefined {
    const token = this.#token;
    if (token === undefined || this.#peek('|') || this.#peek(')')) return undefined;
    this.#position++;
    const term = this.#term(token);
    const fields = token.kind === 'field' ? [token.text] : [];
    for (; this.#token?.kind === 'field' && !this.#token.spaced; this.#position++) {
      fields.push(this.#token.text);
    }
    return {
      ...term,
      offset: token.offset,
      fields: fields.map((field) => toByteString(field.slice(1))),
    };
  }

  #term({ kind, text, offset }: Token): Term {
    if (kind === 'field' || text === '.') return { kind: 'dot' };
    if (kind === 'variable') {
      this.#requireDeclared(text, offset);
      return { kind, name: text };
    }
    if (kind === 'word') return parseWord(text, offset, this.#isFunction);
    if (kind === 'number') return { kind: 'value', value: parseNumber(text, offset) };
    if (kind === 'text') return { kind: 'value', value: unquote(text, offset) };
    if (text !== '(') throw unexpectedToken(text, offset);
    this.#enterNesting(offset);
    const pipe = this.#pipe(false);
    this.#depth--;
    if (!this.#take(')')) throw new TemplateProblem('this parenthesis is not closed', offset);
    return { kind: 'pipe', pipe };
  }

  #requireDeclared(name: string, offset: number): void {
    if (this.#variables.get(name)) return;
    throw new TemplateProblem(`${name} does not exist here: declare it with ${name} := …`, offset);
  }

  /**
   * Whether the next token is `text`. A string token includes its quotes, so it never matches a keyword or punctuation.
   */
  #peek(text: string): boolean {
    return this.#token?.text === text;
  }

  #take(text: string): boolean {
    const found = this.#peek(text);
    if (found) this.#position++;
    return found;
  }

  #requireEnd(): void {
    if (this.#token !== undefined) throw unexpectedToken(this.#token.text, this.#token.offset);
  }
}

/**
 * Parses a Go integer or float literal.
 * @throws TemplateProblem
 */
function parseNumber(text: string, offset: number): Value {
  const [, sign, digits = ''] = /^([+-]?)(.*)$/.exec(text.replaceAll('_', '')) ?? [];
  try {
    const isFloat = !/^0x/i.test(digits) && /[.e]/i.test(digits);
    // Go reads a leading 0 as octal, which BigInt writes as `0o`.
    const octal = digits.replace(/^0(?=\d)/, '0o');
    const value = isFloat ? Number(digits) : BigInt(octal);
    if (Number.isNaN(value)) throw new SyntaxError();
    return sign === '-' ? -value : value;
  } catch {
    throw new TemplateProblem(`${text} is not a number: write a string as "…"`, offset);
  }
}

function isOurFunction(name: string): boolean {
  return functions.has(name) || SPECIAL_FUNCTIONS.includes(name);
}

function parseWord(name: string, offset: number, isFunction: typeof isOurFunction): Term {
  if (name === 'true' || name === 'false') return { kind: 'value', value: name === 'true' };
  if (name === 'nil') return { kind: 'value', value: null };
  if (isFunction(name)) return { kind: 'function', name };
  throw new TemplateProblem(`there is no function ${name} here${hintFor(name)}`, offset);
}

function hintFor(name: string): string {
  if (Object.hasOwn(UNSUPPORTED_FUNCTIONS, name)) return `: ${UNSUPPORTED_FUNCTIONS[name]}`;
  // Vault Agent has Sprig's functions under this prefix.
  const ourName = SPRIG_NAMES.get(name.replace(/^sprig_/, ''));
  return ourName === undefined ? '' : `: use ${ourName} instead`;
}

const NO_DEFINITIONS = 'a template cannot define another: write the text where it is needed';
const NO_CONSUL = 'Consul is not available here';

/**
 * The functions of Go and consul-template that are deliberately unsupported, each with the reason shown to the user.
 */
const UNSUPPORTED_FUNCTIONS: Readonly<Record<string, string>> = {
  file: 'a template cannot read files: write the text into it',
  plugin: 'a template cannot start programs',
  writeToFile: 'a template writes only its own file: make a template for each file',
  define: NO_DEFINITIONS,
  template: NO_DEFINITIONS,
  block: NO_DEFINITIONS,
  executeTemplate: NO_DEFINITIONS,
  secrets: 'a template cannot list secrets: name each one with secret "PATH"',
  timestamp: 'the file would change every time it is rendered',
  key: NO_CONSUL,
  keyOrDefault: NO_CONSUL,
  service: NO_CONSUL,
};

import { unquote } from './format.ts';
import { functions, SPECIAL_FUNCTIONS } from './functions.ts';
import { type Action, type Token, unexpectedToken } from './scan.ts';
import { TemplateProblem, toBytes, type Value } from './values.ts';

export type Node =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'print'; readonly pipe: Pipe }
  | { readonly kind: 'break' | 'continue' }
  | Block;

export interface Block {
  readonly kind: (typeof BLOCKS)[number];
  readonly pipe: Pipe;
  readonly body: readonly Node[];
  readonly otherwise: readonly Node[];
}

/** Commands, each of which gets the result of the one before it as its last argument. */
export interface Pipe {
  readonly at: number;
  /** The variables that get the result; `range` can have two. */
  readonly variables: readonly string[];
  readonly assigns: boolean;
  readonly commands: readonly Command[];
}

export type Command = readonly [Operand, ...Operand[]];

/** A value, then the fields that are taken from it. */
export type Operand = Term & { readonly at: number; readonly fields: readonly string[] };

type Term =
  | { readonly kind: 'value'; readonly value: Value }
  | { readonly kind: 'dot' }
  | { readonly kind: 'variable' | 'function'; readonly name: string }
  | { readonly kind: 'pipe'; readonly pipe: Pipe };

const DEEPEST = 50;
const MOST_VALUES = 100;
const BLOCKS = ['if', 'with', 'range'] as const;

export class Parser {
  readonly #pieces: Iterator<string | Action, undefined>;
  /** Of the current action, which starts at `#at`. */
  #tokens: readonly Token[] = [];
  #position = 0;
  #at = 0;
  #depth = 0;
  #ranges = 0;
  readonly #variables = ['$'];

  constructor(pieces: readonly (string | Action)[]) {
    this.#pieces = pieces.values();
  }

  /** @throws Problem */
  template(): Node[] {
    const nodes = this.#nodes();
    if (this.#token === undefined) return nodes;
    throw new TemplateProblem(
      `there is no if, with or range for this ${this.#token.text}`,
      this.#at,
    );
  }

  get #token(): Token | undefined {
    return this.#tokens[this.#position];
  }

  /** Stops at the next `else` or `end` of this level, or at the end of the template. */
  #nodes(): Node[] {
    const nodes: Node[] = [];
    for (let piece = this.#pieces.next(); !piece.done; piece = this.#pieces.next()) {
      if (typeof piece.value === 'string') {
        nodes.push({ kind: 'text', text: toBytes(piece.value) });
        continue;
      }
      this.#tokens = piece.value.tokens;
      this.#at = piece.value.at;
      this.#position = 0;
      if (this.#peek('else') || this.#peek('end')) break;
      nodes.push(this.#node());
    }
    return nodes;
  }

  #node(): Node {
    const block = BLOCKS.find((keyword) => this.#take(keyword));
    if (block !== undefined) return this.#block(block);
    const jump = (['break', 'continue'] as const).find((keyword) => this.#take(keyword));
    if (jump === undefined) return { kind: 'print', pipe: this.#wholePipe(false) };
    if (this.#ranges === 0)
      throw new TemplateProblem(`${jump} is only allowed inside range`, this.#at);
    this.#requireEnd();
    return { kind: jump };
  }

  #block(kind: Block['kind']): Block {
    const opened = this.#at;
    const known = this.#variables.length;
    this.#deeper(opened);
    const pipe = this.#wholePipe(kind === 'range');
    if (kind === 'range') this.#ranges++;
    const body = this.#nodes();
    if (kind === 'range') this.#ranges--;
    const otherwise = this.#otherwise(kind, opened);
    this.#depth--;
    // Variables end with their block.
    this.#variables.length = known;
    return { kind, pipe, body, otherwise };
  }

  /** Reads from the end of a block's body up to and including its `end`. */
  #otherwise(kind: Block['kind'], opened: number): Node[] {
    let nodes: Node[] = [];
    if (this.#take('else')) {
      const chained = BLOCKS.find((keyword) => kind !== 'range' && this.#take(keyword));
      // The `end` of the chained block is the end of this one, too.
      if (chained !== undefined) return [this.#block(chained)];
      this.#requireEnd();
      nodes = this.#nodes();
    }
    if (this.#peek('else'))
      throw new TemplateProblem('this else comes after another else', this.#at);
    if (!this.#take('end')) throw new TemplateProblem(`this ${kind} has no end`, opened);
    this.#requireEnd();
    return nodes;
  }

  #deeper(at: number): void {
    if (++this.#depth > DEEPEST)
      throw new TemplateProblem(`more than ${DEEPEST} levels are nested`, at);
  }

  #wholePipe(ranges: boolean): Pipe {
    const pipe = this.#pipe(ranges);
    this.#requireEnd();
    return pipe;
  }

  #pipe(ranges: boolean): Pipe {
    const at = this.#token?.at ?? this.#at;
    const { variables, assigns } = this.#targets(ranges);
    const commands = [this.#command()];
    while (this.#take('|')) {
      const command = this.#command();
      const [first] = command;
      if (first.kind !== 'function')
        throw new TemplateProblem('only a function can follow "|"', first.at);
      commands.push(command);
    }
    if (!assigns) this.#variables.push(...variables);
    return { at, variables, assigns, commands };
  }

  #command(): Command {
    const first = this.#operand();
    if (!first) throw new TemplateProblem('a value is missing here', this.#token?.at ?? this.#at);
    const command: [Operand, ...Operand[]] = [first];
    for (let next = this.#operand(); next !== undefined; next = this.#operand()) {
      command.push(next);
      if (command.length > MOST_VALUES) throw new TemplateProblem('too many values', next.at);
    }
    return command;
  }

  /** `$name :=`, `$name =` or, in a range, `$key, $value :=`. */
  #targets(ranges: boolean): Pick<Pipe, 'variables' | 'assigns'> {
    const start = this.#position;
    const names: string[] = [];
    do {
      const token = this.#tokens[this.#position++];
      if (token?.kind !== 'variable') break;
      names.push(token.text);
      const assigns = this.#take('=');
      if (!assigns && !this.#take(':=')) continue;
      if (assigns) for (const name of names) this.#requireDeclared(name, token.at);
      return { variables: names, assigns };
    } while (ranges && names.length < 2 && this.#take(','));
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
    return { ...term, at: token.at, fields: fields.map((field) => toBytes(field.slice(1))) };
  }

  #term({ kind, text, at }: Token): Term {
    if (kind === 'field' || text === '.') return { kind: 'dot' };
    if (kind === 'variable') {
      this.#requireDeclared(text, at);
      return { kind, name: text };
    }
    if (kind === 'word') return wordOf(text, at);
    if (kind === 'number') return { kind: 'value', value: literalNumber(text, at) };
    if (kind === 'text') return { kind: 'value', value: unquote(text, at) };
    if (text !== '(') throw unexpectedToken(text, at);
    this.#deeper(at);
    const pipe = this.#pipe(false);
    this.#depth--;
    if (!this.#take(')')) throw new TemplateProblem('this parenthesis is not closed', at);
    return { kind: 'pipe', pipe };
  }

  #requireDeclared(name: string, at: number): void {
    if (this.#variables.includes(name)) return;
    throw new TemplateProblem(`${name} does not exist here: declare it with ${name} := …`, at);
  }

  /** A string has its quotes, so it is never taken for a keyword or a sign. */
  #peek(text: string): boolean {
    return this.#token?.text === text;
  }

  #take(text: string): boolean {
    const found = this.#peek(text);
    if (found) this.#position++;
    return found;
  }

  #requireEnd(): void {
    if (this.#token !== undefined) throw unexpectedToken(this.#token.text, this.#token.at);
  }
}

/** An int or a float of Go. @throws Problem */
function literalNumber(text: string, at: number): Value {
  const [, sign, digits = ''] = /^([+-]?)(.*)$/.exec(text.replaceAll('_', '')) ?? [];
  try {
    const isFloat = !/^0x/i.test(digits) && /[.e]/i.test(digits);
    const octal = digits.replace(/^0(?=\d)/, '0o');
    const value = isFloat ? Number(digits) : BigInt(octal);
    if (Number.isNaN(value)) throw new SyntaxError();
    return sign === '-' ? -value : value;
  } catch {
    throw new TemplateProblem(`${text} is not a number: write a string as "…"`, at);
  }
}

function wordOf(name: string, at: number): Term {
  if (name === 'true' || name === 'false') return { kind: 'value', value: name === 'true' };
  if (name === 'nil') return { kind: 'value', value: null };
  if (functions.has(name) || SPECIAL_FUNCTIONS.includes(name)) return { kind: 'function', name };
  const reason = Object.hasOwn(REFUSALS, name) ? `: ${REFUSALS[name]}` : '';
  throw new TemplateProblem(`there is no function ${name} here${reason}`, at);
}

const DEFINITIONS = 'a template cannot define another: write the text where it is needed';
const CONSUL = 'Consul is not available here';

const REFUSALS: Readonly<Record<string, string>> = {
  file: 'a template cannot read files: write the text into it',
  plugin: 'a template cannot start programs',
  writeToFile: 'a template writes only its own file: make a template for each file',
  define: DEFINITIONS,
  template: DEFINITIONS,
  block: DEFINITIONS,
  executeTemplate: DEFINITIONS,
  secrets: 'a template cannot list secrets: name each one with secret "PATH"',
  timestamp: 'the file would change every time it is rendered',
  key: CONSUL,
  keyOrDefault: CONSUL,
  service: CONSUL,
};

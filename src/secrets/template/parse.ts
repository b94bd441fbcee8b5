import { functions, SPECIAL_FUNCTIONS } from './functions.ts';
import { literalNumber, literalText } from './literals.ts';
import { type Delimiters, notExpected, type Piece, scan, type Token } from './scan.ts';
import { Problem, toBytes, type Value } from './values.ts';

export type Node =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'print'; readonly pipe: Pipe }
  | { readonly kind: 'break' | 'continue' }
  | {
      readonly kind: 'if' | 'with' | 'range';
      readonly pipe: Pipe;
      readonly body: readonly Node[];
      readonly otherwise: readonly Node[];
    };

/** Commands, each of which gets the result of the one before it as its last argument. */
export interface Pipe {
  readonly at: number;
  /** The variables that get the result; `range` can have two. */
  readonly variables: readonly string[];
  readonly assigns: boolean;
  readonly commands: readonly (readonly [Operand, ...Operand[]])[];
}

/** A value, then the fields that are taken from it. */
export interface Operand {
  readonly at: number;
  readonly term:
    | { readonly kind: 'value'; readonly value: Value }
    | { readonly kind: 'dot' }
    | { readonly kind: 'variable' | 'function'; readonly name: string }
    | { readonly kind: 'pipe'; readonly pipe: Pipe };
  readonly fields: readonly string[];
}

type Action = Extract<Piece, { kind: 'action' }>;

const DEEPEST = 50;
const MOST_VALUES = 100;
const BLOCKS = ['if', 'with', 'range'] as const;

/** @throws Problem */
export function parse(source: string, delimiters: Delimiters): readonly Node[] {
  const parser = new Parser(scan(source, delimiters));
  const { nodes, end } = parser.block();
  if (end === undefined) return nodes;
  throw new Problem(`there is no if, with or range for this ${end.tokens[0]?.text}`, end.at);
}

class Parser {
  readonly #pieces: readonly Piece[];
  #next = 0;
  #tokens: readonly Token[] = [];
  #token = 0;
  /** Where the current action starts. */
  #at = 0;
  #depth = 0;
  #ranges = 0;
  #variables = ['$'];

  constructor(pieces: readonly Piece[]) {
    this.#pieces = pieces;
  }

  /** What comes before the next `else` or `end` of this level, and that action. */
  block(): { readonly nodes: readonly Node[]; readonly end: Action | undefined } {
    const nodes: Node[] = [];
    for (;;) {
      const piece = this.#pieces[this.#next++];
      if (piece === undefined) return { nodes, end: undefined };
      if (piece.kind === 'text') {
        if (piece.text !== '') nodes.push({ kind: 'text', text: toBytes(piece.text) });
        continue;
      }
      this.#tokens = piece.tokens;
      this.#token = 0;
      this.#at = piece.at;
      if (this.#peek('else') || this.#peek('end')) return { nodes, end: piece };
      nodes.push(this.#action());
    }
  }

  #action(): Node {
    const block = BLOCKS.find((keyword) => this.#take(keyword));
    if (block !== undefined) return this.#control(block);
    const jump = (['break', 'continue'] as const).find((keyword) => this.#take(keyword));
    if (jump === undefined) return { kind: 'print', pipe: this.#wholePipe(false) };
    if (this.#ranges === 0) throw new Problem(`${jump} is only allowed inside range`, this.#at);
    this.#requireEnd();
    return { kind: jump };
  }

  #control(kind: (typeof BLOCKS)[number]): Node {
    const opened = this.#at;
    const known = this.#variables.length;
    this.#deeper(opened);
    const pipe = this.#wholePipe(kind === 'range');
    if (kind === 'range') this.#ranges++;
    let { nodes: body, end } = this.block();
    if (kind === 'range') this.#ranges--;
    let otherwise: readonly Node[] = [];
    if (this.#take('else')) {
      const chained = BLOCKS.find((keyword) => kind !== 'range' && this.#take(keyword));
      if (chained !== undefined) {
        // The `end` of the chained block is the end of this one, too.
        otherwise = [this.#control(chained)];
        this.#close(known);
        return { kind, pipe, body, otherwise };
      }
      this.#requireEnd();
      ({ nodes: otherwise, end } = this.block());
    }
    if (end === undefined) throw new Problem(`this ${kind} has no end`, opened);
    if (!this.#take('end')) throw new Problem('this else comes after another else', end.at);
    this.#requireEnd();
    this.#close(known);
    return { kind, pipe, body, otherwise };
  }

  #deeper(at: number): void {
    if (++this.#depth > DEEPEST) throw new Problem(`more than ${DEEPEST} levels are nested`, at);
  }

  /** Variables end with their block. */
  #close(known: number): void {
    this.#depth--;
    this.#variables.length = known;
  }

  #wholePipe(ranges: boolean): Pipe {
    const pipe = this.#pipe(ranges);
    this.#requireEnd();
    return pipe;
  }

  #pipe(ranges: boolean): Pipe {
    const at = this.#tokens[this.#token]?.at ?? this.#at;
    const { variables, assigns } = this.#targets(ranges);
    const commands: [Operand, ...Operand[]][] = [];
    do {
      const first = this.#operand();
      if (first === undefined) throw new Problem('a value is missing here', this.#place());
      const command: [Operand, ...Operand[]] = [first];
      for (let next = this.#operand(); next !== undefined; next = this.#operand()) {
        command.push(next);
        if (command.length > MOST_VALUES) throw new Problem('too many values', next.at);
      }
      if (commands.length > 0 && first.term.kind !== 'function') {
        throw new Problem('only a function can follow "|"', first.at);
      }
      commands.push(command);
    } while (this.#take('|'));
    if (!assigns) this.#variables.push(...variables);
    return { at, variables, assigns, commands };
  }

  /** `$name :=`, `$name =` or, in a range, `$key, $value :=`. */
  #targets(ranges: boolean): Pick<Pipe, 'variables' | 'assigns'> {
    const start = this.#token;
    const names: string[] = [];
    do {
      const token = this.#tokens[this.#token++];
      if (token?.kind !== 'variable') break;
      names.push(token.text);
      const assigns = this.#take('=');
      if (!assigns && !this.#take(':=')) continue;
      const unknown = names.find((name) => assigns && !this.#variables.includes(name));
      if (unknown !== undefined) throw this.#undeclared(unknown, token.at);
      return { variables: names, assigns };
    } while (ranges && names.length < 2 && this.#take(','));
    this.#token = start;
    return { variables: [], assigns: false };
  }

  #operand(): Operand | undefined {
    const token = this.#tokens[this.#token];
    if (token === undefined || this.#peek('|') || this.#peek(')')) return undefined;
    this.#token++;
    const term = this.#term(token);
    const fields: string[] = [];
    if (token.kind === 'field') fields.push(toBytes(token.text.slice(1)));
    for (let next = this.#tokens[this.#token]; next?.kind === 'field' && !next.spaced; ) {
      fields.push(toBytes(next.text.slice(1)));
      next = this.#tokens[++this.#token];
    }
    return { at: token.at, term, fields };
  }

  #term({ kind, text, at }: Token): Operand['term'] {
    if (kind === 'field' || text === '.') return { kind: 'dot' };
    if (kind === 'variable') {
      if (!this.#variables.includes(text)) throw this.#undeclared(text, at);
      return { kind, name: text };
    }
    if (kind === 'word') return wordOf(text, at);
    if (kind === 'number') return { kind: 'value', value: literalNumber(text, at) };
    if (kind === 'text') return { kind: 'value', value: literalText(text, at) };
    if (text !== '(') throw notExpected(text, at);
    this.#deeper(at);
    const pipe = this.#pipe(false);
    this.#depth--;
    if (!this.#take(')')) throw new Problem('this parenthesis is not closed', at);
    return { kind: 'pipe', pipe };
  }

  #undeclared(name: string, at: number): Problem {
    return new Problem(`${name} does not exist here: declare it with ${name} := …`, at);
  }

  #peek(text: string): boolean {
    const token = this.#tokens[this.#token];
    return token?.text === text && (token.kind === 'word' || token.kind === 'sign');
  }

  #take(text: string): boolean {
    const found = this.#peek(text);
    if (found) this.#token++;
    return found;
  }

  #place(): number {
    return this.#tokens[this.#token]?.at ?? this.#at;
  }

  #requireEnd(): void {
    const rest = this.#tokens[this.#token];
    if (rest !== undefined) throw notExpected(rest.text, rest.at);
  }
}

function wordOf(name: string, at: number): Operand['term'] {
  if (name === 'true' || name === 'false') return { kind: 'value', value: name === 'true' };
  if (name === 'nil') return { kind: 'value', value: null };
  if (functions.has(name) || SPECIAL_FUNCTIONS.includes(name)) return { kind: 'function', name };
  const reason = Object.hasOwn(REFUSALS, name) ? `: ${REFUSALS[name]}` : '';
  throw new Problem(`there is no function ${name} here${reason}`, at);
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

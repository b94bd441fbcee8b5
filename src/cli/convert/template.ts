/**
 * Translates the operators' templates. They have the syntax of ours, but Sprig's functions, and their data in the dot.
 * So the names in a template are replaced with ours, and a `with` around it provides that data. Its lines and comments stay.
 */
import {
  type Block,
  type Command,
  type Node,
  type Operand,
  Parser,
  type Pipe,
} from '../../pod/secrets/template/parse.ts';
import { type Action, scan } from '../../pod/secrets/template/scan.ts';
import { SPRIG_NAMES } from '../../pod/secrets/template/sprig-names.ts';
import { fromByteString, TemplateProblem } from '../../pod/secrets/template/values.ts';
import type { KeySource } from './kv-secret.ts';
import { UnconvertibleError } from './objects.ts';

const SAME_NAME =
  'and or not eq ne lt le gt ge len index print println printf urlquery html contains join trimPrefix trimSuffix dict list get squote nindent splitList first';

/** Each of ours gives the same result as Sprig's, or fails. The arguments follow the first word. */
const FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ...SAME_NAME.split(' ').map((name) => [name, name] as const),
  ...SPRIG_NAMES,
  ...['fromJson', 'mustFromJson'].map((name) => [name, 'parseJSONRounded'] as const),
  ['coalesce', 'or | sprig_default nil'],
  ['indent', 'nindent | trimPrefix "\\n"'],
]);

/** Replaces `$`, which is the operator's data. */
const ROOT = '$root';

/** What an operator puts into the dot. */
export interface Data {
  /** Whether it is a map of strings. */
  readonly isText: boolean;
  /** Returns our fields for those that a template accesses on the data, such as `.Data.data.a` for `.Secrets.a`. */
  fields(accessed: readonly string[]): readonly string[];
  /**
   * Returns the expression for `with`.
   * @param used the first field of each access, or undefined if the template uses the data as a whole
   */
  expression(used: ReadonlySet<string> | undefined): string;
  /**
   * Returns a line for a template that only prints this key, if a line can say the same.
   * @param mayBeAbsent whether the template prints nothing if the key is absent, where a line would fail
   */
  line?(key: string, mayBeAbsent: boolean): KeySource | undefined;
}

/** @throws UnconvertibleError */
export function translate(key: string, source: string, data: Data): KeySource {
  const { nodes, actions } = parse(key, source);
  if (nodes.every((node) => node.kind === 'text'))
    return { kind: 'constants', text: fromByteString(nodes.map(({ text }) => text).join('')) };
  const [only, second] = nodes;
  const line = only?.kind === 'print' && !second ? lineFor(only.pipe, data) : undefined;
  if (line) return line;

  const editor = new Editor(key, data, actions);
  editor.nodes(nodes, true);
  const body = editor.applyTo(source);
  if (editor.used?.size === 0) return { kind: 'keys', text: body };
  const variable = editor.usesRoot ? `${ROOT} := ` : '';
  return { kind: 'keys', text: enclose(variable + data.expression(editor.used), body) };
}

function parse(key: string, source: string): { nodes: Node[]; actions: Action[] } {
  try {
    const pieces = scan(source, { left: '{{', right: '}}' });
    const actions = pieces.filter((piece) => typeof piece !== 'string');
    return { nodes: new Parser(pieces, () => true).template(), actions };
  } catch (error) {
    if (!(error instanceof TemplateProblem)) throw error;
    throw new UnconvertibleError(`has a template for ${key} that can't be read: ${error.message}`);
  }
}

/** Recognizes `.a` and `index . "a"`, with or without `| toString`. */
function lineFor(
  { commands: [first, ...rest], variables }: Pipe,
  data: Data,
): KeySource | undefined {
  const isToString = ([one, more]: Command) => !more && nameOf(one) === 'toString';
  if (first === undefined || variables.length > 0 || !rest.every(isToString)) return undefined;
  const lookup = lookedUp(first);
  const access = first.length === 1 ? first[0] : lookup;
  const [name, deeper] = access?.kind === 'dot' ? access.fields : [];
  return name && !deeper ? data.line?.(name, lookup !== undefined) : undefined;
}

/** Recognizes `index` or `get` with the dot and a literal name, and returns it as one access. */
function lookedUp([head, map, name, more]: Command): Operand | undefined {
  const isLookup = ['index', 'get'].includes(nameOf(head) ?? '') && head.fields.length === 0;
  if (!isLookup || more || map?.kind !== 'dot' || name?.kind !== 'value') return undefined;
  return typeof name.value === 'string'
    ? { ...map, fields: [...map.fields, name.value] }
    : undefined;
}

function nameOf(operand: Operand): string | undefined {
  return operand.kind === 'function' ? operand.name : undefined;
}

/** In a template of several lines, `with` gets its own, unless the trim marker would also take the body's indentation. */
function enclose(expression: string, body: string): string {
  const breaksLine = (expression + body.trimEnd()).includes('\n') && !/^\s/.test(body);
  // After a brace, the braces of `end` would be read one character too early.
  const end = body.endsWith('{') ? ' {{- end }}' : '{{ end }}';
  return `{{ with ${expression} ${breaksLine ? '-}}\n' : '}}'}${body}${end}`;
}

/** Pairs the offset of each token with the offset behind the last token of its command. */
function commandEndsIn({ tokens }: Action): [number, number][] {
  // The tokens are read backwards. There is one end for each open parenthesis, and none yet after a `|` or `)`.
  const ends: (number | undefined)[] = [undefined];
  return tokens.toReversed().map(({ text, offset }) => {
    if (text === '(') ends.pop();
    const end = ends.pop() ?? offset + text.length;
    ends.push(text === '|' ? undefined : end);
    if (text === ')') ends.push(undefined);
    return [offset, end];
  });
}

/** Collects the changes to a template's text. In its methods, `isTop` says whether the dot is the operator's data. */
class Editor {
  /** Undefined once the data has been used as a whole. */
  used: Set<string> | undefined = new Set();
  usesRoot = false;
  readonly #edits: { offset: number; old: string; text: string }[] = [];
  /** The variables that hold the operator's data. */
  readonly #aliases = new Set(['$']);
  /** The aliases that the current block has changed, and whether each was an alias before the block. */
  #changed = new Map<string, boolean>();
  readonly #key: string;
  readonly #data: Data;
  readonly #commandEnds: ReadonlyMap<number, number>;

  constructor(key: string, data: Data, actions: readonly Action[]) {
    this.#key = key;
    this.#data = data;
    this.#commandEnds = new Map(actions.flatMap(commandEndsIn));
  }

  applyTo(source: string): string {
    let [edited, copiedUpTo] = ['', 0];
    // Of two edits at one place, the one that was made later comes first.
    for (const { offset, old, text } of this.#edits
      .toReversed()
      .toSorted((a, b) => a.offset - b.offset)) {
      edited += source.slice(copiedUpTo, offset) + text;
      copiedUpTo = offset + old.length;
    }
    return edited + source.slice(copiedUpTo);
  }

  nodes(nodes: readonly Node[], isTop: boolean): void {
    for (const node of nodes) {
      if (!('pipe' in node)) continue;
      if (node.kind === 'print') this.#pipe(node.pipe, isTop);
      else this.#block(node, isTop);
    }
  }

  /** Afterwards, a variable is an alias only if it was one both before the block and at its end. */
  #block({ kind, pipe, body, otherwise }: Block, isTop: boolean): void {
    const outer = this.#changed;
    this.#changed = new Map();
    this.#pipe(pipe, isTop, kind === 'range');
    this.nodes(body, isTop && kind === 'if');
    this.nodes(otherwise, isTop);
    for (const [name, wasAlias] of this.#changed) {
      if (!wasAlias) this.#aliases.delete(name);
      if (!outer.has(name)) outer.set(name, wasAlias);
    }
    this.#changed = outer;
  }

  #pipe({ variables, commands }: Pipe, isTop: boolean, isRange = false): void {
    if (variables.includes(ROOT) || variables.includes('$'))
      this.#refuse(`assigns to ${ROOT} or $`);
    for (const [index, command] of commands.entries()) this.#command(command, isTop, index > 0);
    const [value, more] = commands.flat();
    for (const name of variables) {
      if (!this.#changed.has(name)) this.#changed.set(name, this.#aliases.has(name));
      if (!isRange && !more && this.#isTextMap(value, isTop)) this.#aliases.add(name);
      else this.#aliases.delete(name);
    }
  }

  #command(command: Command, isTop: boolean, isPiped = false): void {
    const [head, ...operands] = command;
    if (head.kind === 'function') {
      const hasOneKey = operands.length + Number(isPiped) === 2;
      const isGet = head.name === 'index' && hasOneKey && this.#isTextMap(operands[0], isTop);
      const [call = '', ...further] = this.#ours(isGet ? 'get' : head.name).split(/(?= \| )/);
      this.#edits.push({ offset: head.offset, old: head.name, text: call });
      if (further.length > 0)
        this.#edits.push({
          offset: this.#commandEnds.get(head.offset) ?? head.offset,
          old: '',
          text: further.join(''),
        });
    }
    for (const operand of head.kind === 'function' ? operands : command)
      this.#operand(operand, isTop, lookedUp(command));
  }

  /** In a map of strings, Go's `index` gives an empty string for an absent key, as `get` does. */
  #isTextMap(operand: Operand | undefined, isTop: boolean): boolean {
    if (!this.#data.isText || operand?.fields.length !== 0) return false;
    if (operand.kind === 'variable') return this.#aliases.has(operand.name);
    return operand.kind === 'dot' && isTop;
  }

  #ours(name: string): string {
    return FUNCTIONS.get(name) ?? this.#refuse(`uses ${name}`);
  }

  /** @param access what the whole command accesses, if it only looks a name up in this operand */
  #operand(operand: Operand, isTop: boolean, access = operand): void {
    const { offset, fields } = operand;
    if (operand.kind === 'pipe') this.#pipe(operand.pipe, isTop);
    if (operand.kind === 'function') this.#command([operand], isTop);
    const isRoot = operand.kind === 'variable' && operand.name === '$';
    if (!isRoot && !(operand.kind === 'dot' && isTop)) return;
    const [first] = access.fields;
    if (first === undefined) this.used = undefined;
    else this.used?.add(fromByteString(first));
    this.usesRoot ||= isRoot;
    const path = (variable: string, names: readonly string[]) =>
      fromByteString([isRoot ? variable : '', ...names].join('.'));
    this.#edits.push({
      offset,
      old: path('$', fields),
      text: path(ROOT, this.#data.fields(fields)),
    });
  }

  #refuse(what: string): never {
    throw new UnconvertibleError(
      `has a template for ${this.#key} that ${what}, which has no counterpart`,
    );
  }
}

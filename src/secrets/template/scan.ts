import { sanitize } from '../../base/sanitize.ts';
import { TemplateProblem, trim } from './values.ts';

/** The strings that open and close an action, such as `{{` and `}}`. */
export interface Delimiters {
  readonly left: string;
  readonly right: string;
}

/** A token inside an action. */
export interface Token {
  readonly kind: 'text' | 'number' | 'field' | 'variable' | 'word' | 'sign';
  readonly text: string;
  readonly at: number;
  /** Whether whitespace precedes the token. That distinguishes the two values `.a .b` from the single value `.a.b`. */
  readonly spaced: boolean;
}

/** The tokens between a pair of delimiters. `at` is the offset of the opening delimiter in the source. */
export interface Action {
  readonly tokens: readonly Token[];
  readonly at: number;
}

/** The pattern of each kind of token. The first pattern that matches wins. */
const TOKEN_PATTERNS: readonly (readonly [Token['kind'], RegExp])[] = [
  ['text', /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|`[^`]*`/uy],
  ['field', /\.[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ['word', /[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ['number', /[+-]?\.?\d(?:[eEpP][+-]\d|[\w.])*/uy],
  ['variable', /\$[\p{L}\p{Nd}_]*/uy],
  ['sign', /:=|[=|(),.]/uy],
];
const SPACE = /[ \t\r\n]*/y;
const COMMENT = /\/\*.*?\*\//sy;

const MAX_NAME_LENGTH = 100;
/** Go's trim markers (`{{-` and `-}}`) remove only these four characters, while JavaScript's `trim` removes more. */
const TRIMMED = ' \t\r\n';

/**
 * Splits a template into literal text and actions.
 * @throws TemplateProblem
 */
export function scan(source: string, { left, right }: Delimiters): (string | Action)[] {
  const pieces: (string | Action)[] = [];
  let from = 0;
  let trimsNextText = false;
  for (;;) {
    const at = source.indexOf(left, from);
    const text = source.slice(from, at === -1 ? undefined : at);
    const trimsPreviousText =
      at !== -1 && /^-[ \t\r\n]/.test(source.slice(at + left.length, at + left.length + 2));
    const kept = trim(TRIMMED, text, trimsNextText, trimsPreviousText);
    if (kept !== '') pieces.push(kept);
    if (at === -1) return pieces;
    const action = scanAction(source, at, at + left.length + (trimsPreviousText ? 1 : 0), right);
    if (action.tokens.length > 0) pieces.push({ tokens: action.tokens, at });
    ({ end: from, trimsNextText } = action);
  }
}

function scanAction(source: string, openedAt: number, start: number, right: string) {
  const tokens: Token[] = [];
  let at = start;
  for (;;) {
    const space = matchAt(SPACE, source, at) ?? '';
    at += space.length;
    const trimsNextText = space !== '' && source.startsWith(`-${right}`, at);
    if (trimsNextText || source.startsWith(right, at)) {
      if (tokens.length === 0 && !source.slice(start, at).includes('/*')) {
        throw new TemplateProblem('this action is empty', openedAt);
      }
      return { tokens, trimsNextText, end: at + right.length + (trimsNextText ? 1 : 0) };
    }
    const comment = tokens.length === 0 ? matchAt(COMMENT, source, at) : undefined;
    if (comment !== undefined) {
      at += comment.length;
      continue;
    }
    const token = tokenAt(source, at, space !== '');
    if (token === undefined || lacksSpace(tokens.at(-1), token)) {
      throw scanError(source, openedAt, at, right);
    }
    tokens.push(token);
    at += token.text.length;
  }
}

function tokenAt(source: string, at: number, spaced: boolean): Token | undefined {
  for (const [kind, pattern] of TOKEN_PATTERNS) {
    const text = matchAt(pattern, source, at);
    if (text === undefined) continue;
    if (kind === 'text' || text.length <= MAX_NAME_LENGTH) return { kind, text, at, spaced };
    throw new TemplateProblem('this name is too long', at);
  }
  return undefined;
}

function matchAt(pattern: RegExp, source: string, at: number): string | undefined {
  pattern.lastIndex = at;
  return pattern.exec(source)?.[0];
}

/** Whether a required space between two tokens is missing, as in `.a-1`. */
function lacksSpace(previous: Token | undefined, { kind, spaced }: Token): boolean {
  const mayTouch = ['sign', 'field'].includes(kind) || previous?.kind === 'sign';
  return !spaced && previous !== undefined && !mayTouch;
}

const STRING_SYNTAX = 'a string as "…"';

/** Maps syntax from other languages to its equivalent in Go templates, for error messages. */
const SYNTAX_HINTS: Readonly<Record<string, string>> = {
  "'": STRING_SYNTAX,
  '“': STRING_SYNTAX,
  '/': STRING_SYNTAX,
  '[': 'index MAP "NAME"',
  '=': 'eq A B',
  '<': 'lt A B',
  '>': 'gt A B',
  '&': 'and A B',
  '!': 'not A, or ne A B',
  '+': 'add A B',
};

export function unexpectedToken(text: string, at: number): TemplateProblem {
  const hint = Object.hasOwn(SYNTAX_HINTS, text) ? `: write ${SYNTAX_HINTS[text]}` : '';
  return new TemplateProblem(`${sanitize(text)} is not expected here${hint}`, at);
}

/** Explains why no valid token starts at the offset `at`. */
function scanError(source: string, openedAt: number, at: number, right: string): TemplateProblem {
  const character = String.fromCodePoint(source.codePointAt(at) ?? 0);
  if (at >= source.length)
    return new TemplateProblem(`this action is not closed: write ${right}`, openedAt);
  if (source.startsWith('/*', at))
    return new TemplateProblem('this comment is not closed: write */', at);
  if ('"`'.includes(character)) return new TemplateProblem('this string has no closing quote', at);
  const before = source.slice(Math.max(0, at - 100), at);
  const [, map, start] = /([$.\p{L}\p{Nd}_]*)\.([\p{L}\p{Nd}_]+)$/u.exec(before) ?? [];
  if (character !== '-' || start === undefined) return unexpectedToken(character, at);
  const name = `${start}${/^[\w-]+/.exec(source.slice(at, at + 100))?.[0]}`;
  return new TemplateProblem(
    `a name with "-" needs index: write (index ${map || '.'} "${name}")`,
    at,
  );
}

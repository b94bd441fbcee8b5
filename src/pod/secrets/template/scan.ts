/** The lexer for Go's text/template syntax, in which Vault Agent templates are written. */

import { sanitize } from '../../../shared/base/sanitize.ts';
import { TemplateProblem, trim } from './values.ts';

/** The strings that open and close an action, such as `{{` and `}}`. */
export interface Delimiters {
  readonly left: string;
  readonly right: string;
}

/** A token inside an action. */
export interface Token {
  /** `text` is a string literal, `word` a keyword or function name, and `sign` an operator or punctuation. */
  readonly kind: 'text' | 'number' | 'field' | 'variable' | 'word' | 'sign';
  readonly text: string;
  readonly offset: number;
  /** Whether whitespace precedes the token. That distinguishes the two values `.a .b` from the single value `.a.b`. */
  readonly spaced: boolean;
}

/** The tokens between a pair of delimiters. `offset` is the position of the opening delimiter in the source. */
export interface Action {
  readonly tokens: readonly Token[];
  readonly offset: number;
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
    const offset = source.indexOf(left, from);
    const text = source.slice(from, offset === -1 ? undefined : offset);
    const trimsPreviousText =
      offset !== -1 &&
      /^-[ \t\r\n]/.test(source.slice(offset + left.length, offset + left.length + 2));
    const kept = trim(TRIMMED, text, trimsNextText, trimsPreviousText);
    if (kept !== '') pieces.push(kept);
    if (offset === -1) return pieces;
    const action = scanAction(
      source,
      offset,
      offset + left.length + (trimsPreviousText ? 1 : 0),
      right,
    );
    if (action.tokens.length > 0) pieces.push({ tokens: action.tokens, offset });
    ({ end: from, trimsNextText } = action);
  }
}

function scanAction(source: string, openedAt: number, start: number, right: string) {
  const tokens: Token[] = [];
  let offset = start;
  for (;;) {
    const space = matchAt(SPACE, source, offset) ?? '';
    offset += space.length;
    const trimsNextText = space !== '' && source.startsWith(`-${right}`, offset);
    if (trimsNextText || source.startsWith(right, offset)) {
      if (tokens.length === 0 && !source.slice(start, offset).includes('/*')) {
        throw new TemplateProblem('this action is empty', openedAt);
      }
      return { tokens, trimsNextText, end: offset + right.length + (trimsNextText ? 1 : 0) };
    }
    const comment = tokens.length === 0 ? matchAt(COMMENT, source, offset) : undefined;
    if (comment !== undefined) {
      offset += comment.length;
      continue;
    }
    const token = tokenAt(source, offset, space !== '');
    if (token === undefined || lacksSpace(tokens.at(-1), token)) {
      throw scanError(source, openedAt, offset, right);
    }
    tokens.push(token);
    offset += token.text.length;
  }
}

function tokenAt(source: string, offset: number, spaced: boolean): Token | undefined {
  for (const [kind, pattern] of TOKEN_PATTERNS) {
    const text = matchAt(pattern, source, offset);
    if (text === undefined) continue;
    if (kind === 'text' || text.length <= MAX_NAME_LENGTH) return { kind, text, offset, spaced };
    throw new TemplateProblem('this name is too long', offset);
  }
  return undefined;
}

function matchAt(pattern: RegExp, source: string, offset: number): string | undefined {
  pattern.lastIndex = offset;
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

export function unexpectedToken(text: string, offset: number): TemplateProblem {
  const hint = Object.hasOwn(SYNTAX_HINTS, text) ? `: write ${SYNTAX_HINTS[text]}` : '';
  return new TemplateProblem(`${sanitize(text)} is not expected here${hint}`, offset);
}

/** Explains why no valid token starts at `offset`. */
function scanError(
  source: string,
  openedAt: number,
  offset: number,
  right: string,
): TemplateProblem {
  const character = String.fromCodePoint(source.codePointAt(offset) ?? 0);
  if (offset >= source.length)
    return new TemplateProblem(`this action is not closed: write ${right}`, openedAt);
  if (source.startsWith('/*', offset))
    return new TemplateProblem('this comment is not closed: write */', offset);
  if ('"`'.includes(character))
    return new TemplateProblem('this string has no closing quote', offset);
  // Detect a field name with a hyphen, such as `.Data.db-password`, which Go can only access with `index`.
  const before = source.slice(Math.max(0, offset - MAX_NAME_LENGTH), offset);
  const [, map, nameStart] = /([$.\p{L}\p{Nd}_]*)\.([\p{L}\p{Nd}_]+)$/u.exec(before) ?? [];
  if (character !== '-' || nameStart === undefined) return unexpectedToken(character, offset);
  const name = `${nameStart}${/^[\w-]+/.exec(source.slice(offset, offset + MAX_NAME_LENGTH))?.[0]}`;
  return new TemplateProblem(
    `a name with "-" needs index: write (index ${map || '.'} "${name}")`,
    offset,
  );
}

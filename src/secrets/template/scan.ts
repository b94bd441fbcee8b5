import { sanitize } from '../../base/sanitize.ts';
import { TemplateProblem, trim } from './values.ts';

/** What opens and closes an action, such as `{{` and `}}`. */
export interface Delimiters {
  readonly left: string;
  readonly right: string;
}

/** A part of an action. `spaced`: it follows a space, so `.a .b` are two values and `.a.b` is one. */
export interface Token {
  readonly kind: 'text' | 'number' | 'field' | 'variable' | 'word' | 'sign';
  readonly text: string;
  readonly at: number;
  readonly spaced: boolean;
}

/** What stands between the delimiters. */
export interface Action {
  readonly tokens: readonly Token[];
  readonly at: number;
}

/** The kinds of tokens; the first that fits is right. */
const KINDS: readonly (readonly [Token['kind'], RegExp])[] = [
  ['text', /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|`[^`]*`/uy],
  ['field', /\.[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ['word', /[\p{L}_][\p{L}\p{Nd}_]*/uy],
  ['number', /[+-]?\.?\d(?:[eEpP][+-]\d|[\w.])*/uy],
  ['variable', /\$[\p{L}\p{Nd}_]*/uy],
  ['sign', /:=|[=|(),.]/uy],
];
const SPACE = /[ \t\r\n]*/y;
const COMMENT = /\/\*.*?\*\//sy;

const LONGEST_NAME = 100;
/** Go trims these four characters, and JavaScript more. */
const TRIMMED = ' \t\r\n';

/** Splits a template into texts and actions. @throws Problem */
export function scan(source: string, { left, right }: Delimiters): (string | Action)[] {
  const pieces: (string | Action)[] = [];
  let from = 0;
  let trims = false;
  for (;;) {
    const at = source.indexOf(left, from);
    const text = source.slice(from, at === -1 ? undefined : at);
    const trimsEnd =
      at !== -1 && /^-[ \t\r\n]/.test(source.slice(at + left.length, at + left.length + 2));
    const kept = trim(TRIMMED, text, trims, trimsEnd);
    if (kept !== '') pieces.push(kept);
    if (at === -1) return pieces;
    const action = scanAction(source, at, at + left.length + (trimsEnd ? 1 : 0), right);
    if (action.tokens.length > 0) pieces.push({ tokens: action.tokens, at });
    ({ end: from, trims } = action);
  }
}

function scanAction(source: string, opened: number, start: number, right: string) {
  const tokens: Token[] = [];
  let at = start;
  for (;;) {
    const space = textAt(SPACE, source, at) ?? '';
    at += space.length;
    const trims = space !== '' && source.startsWith(`-${right}`, at);
    if (trims || source.startsWith(right, at)) {
      if (tokens.length === 0 && !source.slice(start, at).includes('/*')) {
        throw new TemplateProblem('this action is empty', opened);
      }
      return { tokens, trims, end: at + right.length + (trims ? 1 : 0) };
    }
    const comment = tokens.length === 0 ? textAt(COMMENT, source, at) : undefined;
    if (comment !== undefined) {
      at += comment.length;
      continue;
    }
    const token = tokenAt(source, at, space !== '');
    if (token === undefined || isGlued(tokens.at(-1), token)) {
      throw unexpected(source, opened, at, right);
    }
    tokens.push(token);
    at += token.text.length;
  }
}

function tokenAt(source: string, at: number, spaced: boolean): Token | undefined {
  for (const [kind, pattern] of KINDS) {
    const text = textAt(pattern, source, at);
    if (text === undefined) continue;
    if (kind === 'text' || text.length <= LONGEST_NAME) return { kind, text, at, spaced };
    throw new TemplateProblem('this name is too long', at);
  }
  return undefined;
}

function textAt(pattern: RegExp, source: string, at: number): string | undefined {
  pattern.lastIndex = at;
  return pattern.exec(source)?.[0];
}

/** Whether two tokens run into each other, as in `.a-1`. */
function isGlued(previous: Token | undefined, { kind, spaced }: Token): boolean {
  const stand = ['sign', 'field'].includes(kind) || previous?.kind === 'sign';
  return !spaced && previous !== undefined && !stand;
}

const TEXT = 'a string as "…"';

/** What people write who know other languages, and how this one says it. */
const INSTEAD: Readonly<Record<string, string>> = {
  "'": TEXT,
  '“': TEXT,
  '/': TEXT,
  '[': 'index MAP "NAME"',
  '=': 'eq A B',
  '<': 'lt A B',
  '>': 'gt A B',
  '&': 'and A B',
  '!': 'not A, or ne A B',
  '+': 'add A B',
};

export function unexpectedToken(text: string, at: number): TemplateProblem {
  const instead = Object.hasOwn(INSTEAD, text) ? `: write ${INSTEAD[text]}` : '';
  return new TemplateProblem(`${sanitize(text)} is not expected here${instead}`, at);
}

function unexpected(source: string, opened: number, at: number, right: string): TemplateProblem {
  const character = String.fromCodePoint(source.codePointAt(at) ?? 0);
  if (at >= source.length)
    return new TemplateProblem(`this action is not closed: write ${right}`, opened);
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

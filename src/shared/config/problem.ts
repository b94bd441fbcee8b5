import { sanitize } from '../base/sanitize.ts';

/** A position in the text; both start at 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** A mistake in the configuration. */
export interface ConfigProblem {
  readonly at: Position;
  /** Such as `vault.tls.caCert` or `authorization.rules[0].approles`. Empty for the whole file. */
  readonly key: string;
  readonly message: string;
  /** How to fix it. */
  readonly remedy: string;
  /** The keys that an unknown one may have been meant as. */
  readonly meant?: readonly string[];
}

export type Flaw = Pick<ConfigProblem, 'message' | 'remedy'>;

/** `offset` is an index into the text. */
export type FlawInText = Flaw & { readonly offset: number };

export const MISSING = 'is required';

/** The path to a value: keys of mappings and indexes of lists. */
export type ConfigPath = readonly (string | number)[];

/** Formats `['rules', 0, 'approles']` as `rules[0].approles`. */
export function keyPath(path: ConfigPath): string {
  const steps = path.map((step) =>
    typeof step === 'number' ? `[${step}]` : `.${safeToQuote(step)}`,
  );
  return steps.join('').replace(/^\./, '');
}

/** Formats problems for a terminal: one line each, and the total. */
export function formatProblems(
  fileName: string,
  problems: readonly ConfigProblem[],
  outcome = 'nothing was started',
): string {
  const lines = inFileOrder(problems).map(({ at, key, message, remedy }) => {
    const subject = key === '' ? '' : `${key}: `;
    return `${fileName}:${at.line}:${at.column}: ${subject}${message}; ${remedy}`;
  });
  const count = problems.length === 1 ? '1 problem' : `${problems.length} problems`;
  return `${lines.join('\n')}\n${fileName}: ${count}; ${outcome}\n`;
}

export function inFileOrder(problems: readonly ConfigProblem[]): ConfigProblem[] {
  return problems.toSorted((a, b) => a.at.line - b.at.line || a.at.column - b.at.column);
}

/** The formats of Vault tokens: since 1.10, before 1.10, and UUIDs before 0.11. */
const TOKEN_LIKE = /(hv[sbr]\.|\b[sbr]\.)[\w-]{20}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/i;

/** The content of a key file: PEM, or 32 bytes of base64. */
const KEY_LIKE = /-----BEGIN|^[A-Za-z0-9+/]{43}=$/;

/**
 * Makes a part of the configuration safe for a message: someone may have put a token or a key in
 * the wrong place.
 */
export function safeToQuote(text: string): string {
  if (KEY_LIKE.test(text)) return '[looks like a key]';
  return TOKEN_LIKE.test(text) ? '[looks like a token]' : sanitize(text);
}

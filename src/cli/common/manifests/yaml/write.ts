/** Formats new values so that kubectl, Helm and any other YAML parser all read them in the same way. */
import { isObject } from '../../../../shared/base/json.ts';
import { plainValue } from './kubectl-values.ts';

/** JSON allows these characters unescaped, but YAML forbids them or treats them as line breaks. */
export const UNPRINTABLE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;
/** Matches a JSON escape sequence. The groups capture the two halves of a surrogate pair, or a lone surrogate. */
const ESCAPE = /\\u(d[89ab]\w\w)\\u(d[c-f]\w\w)|\\u(d[89a-f]\w\w)|\\./gi;

/** Converts JSON to YAML. JSON is already valid YAML, except for surrogate escapes and a few unprintable characters. */
export function jsonAsYaml(json: string): string {
  const code = (hex: string) => Number.parseInt(hex, 16);
  const joined = json.replace(ESCAPE, (sequence, high?: string, low?: string, lone?: string) => {
    if (high && low) return String.fromCharCode(code(high), code(low));
    return lone ? '\ufffd' : sequence;
  });
  return escapeUnprintable(joined);
}

/** Escapes the unprintable characters of a YAML text. They must all be in double-quoted strings. */
export function escapeUnprintable(text: string): string {
  return text.replace(
    UNPRINTABLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/**
 * Formats the value in flow style, on one line. The result is also valid JSON, so that a JSON manifest remains JSON.
 */
export function flowText(value: unknown): string {
  return jsonAsYaml(JSON.stringify(value));
}

/** Formats the value in block style, with one line for each field. All lines but the first begin with `indent`. */
export function blockText(value: unknown, indent: string): string {
  if (!hasEntries(value)) return scalarText(value);
  const lines = Array.isArray(value)
    ? value.map((item) => blockItem(item, indent))
    : Object.entries(value).map(([key, field]) => blockField(key, field, indent));
  return lines.join(`\n${indent}`);
}

export function blockItem(value: unknown, indent: string): string {
  return `- ${blockText(value, `${indent}  `)}`;
}

export function blockField(key: string, value: unknown, indent: string): string {
  const gap = hasEntries(value) ? `\n${indent}  ` : ' ';
  return `${scalarText(key)}:${gap}${blockText(value, `${indent}  `)}`;
}

export function hasEntries(value: unknown): value is object {
  const isCollection = Array.isArray(value) || (isObject(value) && !JSON.isRawJSON(value));
  return isCollection && Object.keys(value).length > 0;
}

/**
 * Only names and paths are written without quotes, and only if YAML reads them as strings, unlike `yes` or `null`. A
 * string like `E3` is quoted too, because some parsers read it as a number.
 */
function scalarText(value: unknown): string {
  const isName = typeof value === 'string' && /^(?!e[-\d])[a-z/][\w./-]*$/i.test(value);
  return isName && plainValue(value) === value ? value : flowText(value);
}

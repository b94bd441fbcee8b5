/** Writes new values so that kubectl, Helm and every other reader of YAML take them for the same. */
import { isObject } from '../../base/json.ts';
import { plainValue } from './kubectl-values.ts';

/** JSON allows these characters as they are. YAML forbids them, or takes them for line breaks. */
const UNPRINTABLE = /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g;
/** An escape of JSON. The groups are the two halves of a character beyond 16 bits, or a half on its own. */
const ESCAPE = /\\u(d[89ab]\w\w)\\u(d[c-f]\w\w)|\\u(d[89a-f]\w\w)|\\./gi;

/** JSON is YAML, except for how it writes a few characters. */
export function jsonAsYaml(json: string): string {
  const code = (hex: string) => Number.parseInt(hex, 16);
  return json
    .replace(ESCAPE, (written, high?: string, low?: string, half?: string) => {
      if (high && low) return String.fromCharCode(code(high), code(low));
      return half ? '\ufffd' : written;
    })
    .replace(UNPRINTABLE, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** The value on one line. It is JSON too, so that a JSON manifest stays one. */
export function flowText(value: unknown): string {
  return jsonAsYaml(JSON.stringify(value));
}

/** The value with a line for each field. Lines after the first begin with `indent`. */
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

/** Only names and paths go without quotes. Some readers take `E3` for a number. */
function scalarText(value: unknown): string {
  const isName = typeof value === 'string' && /^(?!e[-\d])[a-z/][\w./-]*$/i.test(value);
  return isName && plainValue(value) === value ? value : flowText(value);
}

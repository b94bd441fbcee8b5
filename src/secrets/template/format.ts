import {
  DataNumber,
  isList,
  isMap,
  isTrue,
  kindOf,
  Problem,
  toBytes,
  toText,
  type Value,
} from './values.ts';

/** What Go prints for a value: `%v`. */
export function print(value: Value): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return printFloat(value);
  if (value instanceof DataNumber) return value.text;
  if (isList(value)) return `[${value.map(print).join(' ')}]`;
  if (isMap(value)) {
    return `map[${[...value].map(([key, item]) => `${key}:${print(item)}`).join(' ')}]`;
  }
  return typeof value === 'object' ? '<nil>' : String(value);
}

/** The shortest digits that mean this number, with an exponent from a million on. */
function printFloat(value: number): string {
  const [, digits, sign, exponent = ''] = /^(.*)e([+-])(\d+)$/.exec(value.toExponential()) ?? [];
  const power = Number(`${sign}${exponent}`);
  if (!(power < -4 || power >= 6) || digits === undefined) return String(value);
  return `${digits}e${sign}${exponent.padStart(2, '0')}`;
}

/** Puts a space between two values if neither is a string. */
export function printAll(values: readonly Value[]): string {
  const isText = (value: Value | undefined) =>
    typeof value === 'string' || value instanceof DataNumber;
  return values
    .map(
      (value, i) => (i > 0 && !isText(value) && !isText(values[i - 1]) ? ' ' : '') + print(value),
    )
    .join('');
}

const WIDEST = 1000;
const VERBS = '%v for any value, %s %q %x for strings, %d for whole numbers, %t for true or false';

/** Go's Printf with the verbs that files need. Where Go would print `%!d(string=a)`, this fails. */
export function printf(format: Value = null, ...values: readonly Value[]): string {
  if (typeof format !== 'string') throw new Problem('takes a string such as "%s" first');
  let next = 0;
  const text = format.replace(/%(%|(-?)(0?)(\d*)(\.\d+)?(.?))/gs, (_, rest, ...parts) => {
    if (rest === '%') return '%';
    const value = values[next++];
    if (value === undefined) throw new Problem(`has no value ${next} to print`);
    const [left, zero, width, precision = '', verb]: (string | undefined)[] = parts;
    const printed = printAs(`${precision}${verb}`, value);
    if (printed === undefined || Number(width) > WIDEST) {
      throw new Problem(`cannot print value ${next}, ${kindOf(value)}, like this: write ${VERBS}`);
    }
    const missing = Math.max(0, Number(width) - Array.from(toText(printed)).length);
    if (left) return printed + ' '.repeat(missing);
    const sign = zero && verb === 'd' && printed.startsWith('-') ? '-' : '';
    return sign + (zero || ' ').repeat(missing) + printed.slice(sign.length);
  });
  if (next < values.length) throw new Problem('has more values than verbs such as %s');
  return text;
}

/** @returns undefined where Go has no sensible text */
function printAs(verb: string, value: Value): string | undefined {
  const isText = typeof value === 'string' || value instanceof DataNumber;
  const text = value === null ? undefined : print(value);
  const isWhole = !(typeof value === 'string') && /^-?\d+$/.test(text ?? '');
  if (verb === 'v') return text;
  if (verb === 's') return isText ? text : undefined;
  if (verb === 'd') return isWhole && typeof value !== 'number' ? text : undefined;
  if (verb === 't') return typeof value === 'boolean' ? text : undefined;
  // What people write because parseJSON makes 1e+06 of a million.
  if (verb === '.0f') return typeof value === 'number' ? roundToEven(value) : undefined;
  if (!isText || text === undefined) return undefined;
  if (verb === 'q') return quote(text);
  if (verb === 'x') return Buffer.from(text, 'latin1').toString('hex');
  const length = /^\.(\d+)s$/.exec(verb)?.[1];
  return length && toBytes(Array.from(toText(text)).slice(0, Number(length)).join(''));
}

function roundToEven(value: number): string {
  const rounded = Math.round(value);
  const isTie = Math.abs(value % 1) === 0.5;
  return BigInt(isTie && rounded % 2 !== 0 ? rounded - 1 : rounded).toString();
}

const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '"': '\\"',
  '\\': '\\\\',
};

/** An escape of Go and YAML. JSON and Java know only the short one. */
export function unicodeEscape(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16);
  return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
}

/** A string as Go source, for `%q`. */
export function quote(text: string): string {
  const escaped = toText(text).replace(/["\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, (character) => {
    const code = character.codePointAt(0) ?? 0;
    const hex = code.toString(16);
    if (code < 0x80) return SHORT_ESCAPES[character] ?? `\\x${hex.padStart(2, '0')}`;
    return code < 0x10000 ? `\\u${hex.padStart(4, '0')}` : `\\U${hex.padStart(8, '0')}`;
  });
  return `"${toBytes(escaped)}"`;
}

export interface JsonStyle {
  /** Go escapes `<`, `>` and `&` unless it is told not to. */
  readonly escapesHtml: boolean;
  readonly isPretty: boolean;
}

export function toJson(value: Value, style: JsonStyle, margin = '\n'): string {
  const inner = style.isPretty ? `${margin}  ` : '';
  const around = (open: string, items: readonly string[], close: string) =>
    items.length === 0
      ? open + close
      : `${open}${inner}${items.join(`,${inner}`)}${style.isPretty ? margin : ''}${close}`;
  if (typeof value === 'string') return jsonText(value, style);
  if (value instanceof DataNumber) return value.text;
  if (isList(value)) {
    return around(
      '[',
      value.map((item) => toJson(item, style, inner)),
      ']',
    );
  }
  if (!isMap(value)) return typeof value === 'object' ? 'null' : String(value);
  const colon = style.isPretty ? ': ' : ':';
  const entries = [...value].map(
    ([key, item]) => jsonText(key, style) + colon + toJson(item, style, inner),
  );
  return around('{', entries, '}');
}

function jsonText(text: string, { escapesHtml }: JsonStyle): string {
  const special = escapesHtml ? /[<>&\u2028\u2029]/g : /[\u2028\u2029]/g;
  const json = JSON.stringify(toText(text)).replace(
    special,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return toBytes(json);
}

/** YAML in the style of Go's library, except that long lines are not folded. */
export function toYaml(value: Value, margin = '\n'): string {
  const inner = `${margin}  `;
  if (typeof value === 'string') return yamlText(value, margin === '\n' ? inner : margin);
  if (isList(value)) return value.map((item) => `- ${toYaml(item, inner)}`).join(margin) || '[]';
  if (!isMap(value)) return value === null ? 'null' : print(value);
  const entries = [...value].map(([key, item]) => {
    const own = isList(item) ? margin : inner;
    const isBlock = (isList(item) || isMap(item)) && isTrue(item);
    return `${yamlText(key)}:${isBlock ? own : ' '}${toYaml(item, own)}`;
  });
  return entries.join(margin) || '{}';
}

/** What YAML 1.1 or 1.2 would read as null, a boolean, a number, a date or a merge. */
const YAML_NO_STRING =
  /^(?:|~|=|<<|null|true|false|yes|no|on|off|y|n|\d{4}-\d\d?-\d\d?(?:[t ].*)?|[+-]?(?:\.inf|\.nan|0[box][\da-f_]+|(?:\d[\d_:]*(?:\.[\d_]*)?|\.[\d_]+)(?:e[+-]?\d+)?))$/i;
const YAML_SYNTAX = /^(?:[ #,[\]{}&*!|>'"%@`]|[?-](?: |$)|---|\.\.\.)|: | #|[: ]$/;

/** @param margin what starts each line of a block; a key has none */
function yamlText(bytes: string, margin?: string): string {
  const needsEscapes = /[^\n -~\u00a0-\ud7ff]|[\u2028\u2029]/.test(toText(bytes));
  if (needsEscapes || YAML_NO_STRING.test(bytes)) return quote(bytes);
  if (!bytes.includes('\n')) {
    return YAML_SYNTAX.test(bytes) ? `'${bytes.replaceAll("'", "''")}'` : bytes;
  }
  if (margin === undefined || /^[ \n]| \n| $|\n\n$/.test(bytes)) return quote(bytes);
  const lines = `\n${bytes.replace(/\n$/, '')}`.replace(/\n(?!\n)/g, margin);
  return `|${bytes.endsWith('\n') ? '' : '-'}${lines}`;
}

/**
 * Formats template values as Go does. As in Go, strings hold bytes: each character of a "byte string" is one byte of
 * UTF-8.
 */
import {
  fromByteString,
  isList,
  isMap,
  kindOf,
  TemplateProblem,
  textOf,
  toByteString,
  type Value,
} from './values.ts';

/** Formats a value as Go's `%v` does. */
export function print(value: Value): string {
  if (typeof value === 'number') return printFloat(value);
  if (isList(value)) return `[${value.map(print).join(' ')}]`;
  if (isMap(value)) {
    return `map[${[...value].map(([key, item]) => `${key}:${print(item)}`).join(' ')}]`;
  }
  return textOf(value) ?? (typeof value === 'object' ? '<nil>' : String(value));
}

/**
 * Formats a float as Go does, with the fewest digits that identify it. It uses an exponent if the magnitude is at least
 * 1e+06 or less than 1e-04.
 */
function printFloat(value: number): string {
  const [, digits, sign, exponent = ''] = /^(.*)e([+-])(\d+)$/.exec(value.toExponential()) ?? [];
  const power = Number(`${sign}${exponent}`);
  if (!(power < -4 || power >= 6) || digits === undefined) return String(value);
  return `${digits}e${sign}${exponent.padStart(2, '0')}`;
}

/** Joins values as Go's `print` does, with a space between two values only if neither is a string. */
export function printAll(values: readonly Value[]): string {
  const isText = values.map((value) => textOf(value) !== undefined);
  const gap = (index: number) => (index === 0 || isText[index] || isText[index - 1] ? '' : ' ');
  return values.map((value, index) => gap(index) + print(value)).join('');
}

const MAX_WIDTH = 1000;
const SUPPORTED_VERBS =
  '%v for any value, %s %q %x for strings, %d for whole numbers, %t for true or false';

/** Implements the verbs of Go's Printf that secret files need. It throws where Go would print `%!d(string=a)`. */
export function printf(format: Value = null, ...values: readonly Value[]): string {
  if (typeof format !== 'string') throw new TemplateProblem('takes a string such as "%s" first');
  let next = 0;
  const text = format.replace(/%(%|(-?)(0?)(\d*)(\.\d+)?(.?))/gs, (_, rest, ...parts) => {
    if (rest === '%') return '%';
    const value = values[next++];
    if (value === undefined) throw new TemplateProblem(`has no value ${next} to print`);
    const [left, zero, width, precision = '', verb]: (string | undefined)[] = parts;
    const printed = printAs(`${precision}${verb}`, value);
    if (printed === undefined || Number(width) > MAX_WIDTH) {
      throw new TemplateProblem(
        `cannot print value ${next}, ${kindOf(value)}, like this: write ${SUPPORTED_VERBS}`,
      );
    }
    const padding = Math.max(0, Number(width) - Array.from(fromByteString(printed)).length);
    if (left) return printed + ' '.repeat(padding);
    const sign = zero && verb === 'd' && printed.startsWith('-') ? '-' : '';
    return sign + (zero || ' ').repeat(padding) + printed.slice(sign.length);
  });
  if (next < values.length) throw new TemplateProblem('has more values than verbs such as %s');
  return text;
}

/** Formats one value with one verb. The result is undefined if the verb is unsupported or does not suit the value. */
function printAs(verb: string, value: Value): string | undefined {
  const text = textOf(value);
  if (verb === 'v') return value === null ? undefined : print(value);
  if (verb === 't') return typeof value === 'boolean' ? print(value) : undefined;
  if (verb === 'd') {
    const mayBeInteger = typeof value !== 'string' && typeof value !== 'number';
    return mayBeInteger && /^-?\d+$/.test(print(value)) ? print(value) : undefined;
  }
  // Templates use `%.0f` because parseJSON returns floats, and a million would otherwise print as 1e+06.
  if (verb === '.0f') return typeof value === 'number' ? roundToEven(value) : undefined;
  if (verb === 's' || text === undefined) return text;
  if (verb === 'q') return quote(text);
  if (verb === 'x') return Buffer.from(text, 'latin1').toString('hex');
  const length = /^\.(\d+)s$/.exec(verb)?.[1];
  return length && toByteString(Array.from(fromByteString(text)).slice(0, Number(length)).join(''));
}

function roundToEven(value: number): string {
  const rounded = Math.round(value);
  const isTie = Math.abs(value % 1) === 0.5;
  return BigInt(isTie && rounded % 2 !== 0 ? rounded - 1 : rounded).toString();
}

/** Maps the letter of each of Go's backslash escapes to the character that it represents. */
const CHARACTER_BY_ESCAPE: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '"': '"',
  '\\': '\\',
};
const ESCAPE_BY_CHARACTER = new Map(
  Object.entries(CHARACTER_BY_ESCAPE).map(([letter, character]) => [character, letter]),
);

/** Escapes a character as `\uXXXX` or `\UXXXXXXXX`. Go and YAML accept both forms, but JSON and Java only the first. */
export function unicodeEscape(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16);
  return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
}

/** Quotes a string as a Go literal, as `%q` does. */
export function quote(text: string): string {
  const escaped = fromByteString(text).replace(
    /["\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu,
    (character) => {
      if (ESCAPE_BY_CHARACTER.has(character)) return `\\${ESCAPE_BY_CHARACTER.get(character)}`;
      const code = character.charCodeAt(0);
      return code < 0x80 ? `\\x${code.toString(16).padStart(2, '0')}` : unicodeEscape(character);
    },
  );
  return `"${toByteString(escaped)}"`;
}

const ESCAPE =
  /\\(?:x(?<byte>[\da-fA-F]{2})|(?<octal>[0-3][0-7]{2})|u(?<short>[\da-fA-F]{4})|U(?<long>[\da-fA-F]{8})|(?<letter>[abfnrtv\\"']))|\\/g;

/**
 * Decodes a Go string literal into a byte string.
 * @param offset the literal's position in the template, for error messages
 * @throws TemplateProblem
 */
export function unquote(quoted: string, offset: number): string {
  const inner = toByteString(quoted.slice(1, -1));
  if (quoted.startsWith('`')) return inner.replaceAll('\r', '');
  return inner.replace(ESCAPE, (_escape, ...rest) => {
    const { byte, octal, short, long, letter }: Record<string, string | undefined> = rest.at(-1);
    if (letter !== undefined) return CHARACTER_BY_ESCAPE[letter] ?? letter;
    if (byte !== undefined) return String.fromCharCode(Number.parseInt(byte, 16));
    if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8));
    const code = Number.parseInt(short ?? long ?? 'none', 16);
    if (code <= 0x10ffff) return toByteString(String.fromCodePoint(code));
    throw new TemplateProblem(
      `write \\\\ for a backslash in a string, or put the string into \`…\``,
      offset,
    );
  });
}

/** @param lineBreak the newline and indentation that start each line, or '' for output on a single line */
export function toJson(value: Value, lineBreak = ''): string {
  if (typeof value === 'string') {
    return toByteString(
      JSON.stringify(fromByteString(value)).replace(/[\u2028\u2029]/g, unicodeEscape),
    );
  }
  const inner = lineBreak && `${lineBreak}  `;
  const joined = (items: string[]) =>
    items.length === 0 ? '' : inner + items.join(`,${inner}`) + lineBreak;
  if (isList(value)) return `[${joined(value.map((item) => toJson(item, inner)))}]`;
  if (!isMap(value)) return textOf(value) ?? (typeof value === 'object' ? 'null' : String(value));
  const colon = lineBreak === '' ? ':' : ': ';
  return `{${joined([...value].map(([key, item]) => toJson(key) + colon + toJson(item, inner)))}}`;
}

/** Also escapes `<`, `>` and `&`, as Go's JSON encoder does by default. */
export function toGoJson(value: Value, lineBreak = ''): string {
  return toJson(value, lineBreak).replace(/[<>&]/g, unicodeEscape);
}

/** Formats a value as Go's YAML library does, except that long lines are not folded. */
export function toYaml(value: Value, lineBreak = '\n'): string {
  const inner = `${lineBreak}  `;
  if (typeof value === 'string') return yamlText(value, lineBreak === '\n' ? inner : lineBreak);
  if (isList(value)) return value.map((item) => `- ${toYaml(item, inner)}`).join(lineBreak) || '[]';
  if (!isMap(value)) return value === null ? 'null' : print(value);
  const entries = [...value].map(([key, item]) => {
    const itemLineBreak = isList(item) ? lineBreak : inner;
    const isBlock = (isList(item) && item.length > 0) || (isMap(item) && item.size > 0);
    return `${yamlText(key)}:${isBlock ? itemLineBreak : ' '}${toYaml(item, itemLineBreak)}`;
  });
  return entries.join(lineBreak) || '{}';
}

/** Matches strings that YAML 1.1 or 1.2 would read as null, a boolean, a number, a date or a merge key. */
const YAML_NON_STRING =
  /^(?:|~|=|<<|null|true|false|yes|no|on|off|y|n|\d{4}-\d\d?-\d\d?(?:[t ].*)?|[+-]?(?:\.inf|\.nan|0[box][\da-f_]+|(?:\d[\d_:]*(?:\.[\d_]*)?|\.[\d_]+)(?:e[+-]?\d+)?))$/i;
const YAML_SYNTAX = /^(?:[ #,[\]{}&*!|>'"%@`]|[?-](?: |$)|---|\.\.\.)|: | #|[: ]$/;

/** @param lineBreak the newline and indentation for a block scalar; undefined for a key, which cannot be a block */
function yamlText(bytes: string, lineBreak?: string): string {
  const needsEscapes = /[^\n -~\u00a0-\ud7ff]|[\u2028\u2029]/.test(fromByteString(bytes));
  if (needsEscapes || YAML_NON_STRING.test(bytes)) return quote(bytes);
  if (!bytes.includes('\n')) {
    return YAML_SYNTAX.test(bytes) ? `'${bytes.replaceAll("'", "''")}'` : bytes;
  }
  if (lineBreak === undefined || /^[ \n]| \n| $|\n\n$/.test(bytes)) return quote(bytes);
  const lines = `\n${bytes.replace(/\n$/, '')}`.replace(/\n(?!\n)/g, lineBreak);
  return `|${bytes.endsWith('\n') ? '' : '-'}${lines}`;
}

/**
 * Formats template values as Go does. As in Go, strings hold bytes: each character of a "byte string" is one byte of
 * UTF-8.
 */
import { ExactNumber } from './exact-number.ts';
import {
  charactersOf,
  decodeText,
  isList,
  isMap,
  isTruthy,
  kindOf,
  requireLength,
  requireText,
  TemplateProblem,
  textOf,
  textOrDigitsOf,
  toByteString,
  type Value,
} from './values.ts';

type Write = (text: string) => void;

/**
 * Returns what `format` writes, but stops it at the length limit. A list can contain another list many times, and
 * indentation repeats on each line, so the text of a small value can take gigabytes.
 */
function written(format: (write: Write) => void): string {
  const parts: string[] = [];
  let length = 0;
  try {
    format((text) => {
      length += text.length;
      requireLength(length);
      if (text !== '') parts.push(text);
    });
  } catch (error) {
    // The stack has overflowed.
    if (error instanceof RangeError)
      throw new TemplateProblem('was given a value that is nested too deeply');
    throw error;
  }
  return parts.join('');
}

/** Formats a value as Go's `%v` does. */
export function print(value: Value): string {
  return textOrDigitsOf(value) ?? written((write) => writeValue(value, write));
}

function writeValue(value: Value, write: Write): void {
  if (isList(value) || isMap(value)) {
    write(isMap(value) ? 'map[' : '[');
    let gap = '';
    for (const [key, item] of value.entries()) {
      write(isMap(value) ? `${gap}${key}:` : gap);
      writeValue(item, write);
      gap = ' ';
    }
    write(']');
  } else if (typeof value === 'number') write(printFloat(value));
  else write(textOrDigitsOf(value) ?? (typeof value === 'object' ? '<nil>' : String(value)));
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
  return written((write) => {
    for (const [index, value] of values.entries()) {
      write(gap(index));
      writeValue(value, write);
    }
  });
}

export function println(values: readonly Value[]): string {
  return printAll([
    ...values.flatMap((value, index) => (index > 0 ? [' ', value] : [value])),
    '\n',
  ]);
}

const MAX_WIDTH = 1000;
const VERBS = ['v', 's', 'q', 'x', 'd', '.0f', 't'];

/** Implements the verbs of Go's Printf that secret files need. It throws where Go would print `%!d(string=a)`. */
export function printf(format: Value = null, ...values: readonly Value[]): string {
  if (typeof format !== 'string') throw new TemplateProblem('takes a string such as "%s" first');
  let [next, length] = [0, 0];
  const text = format.replace(/%(%|(-?)(0?)(\d*)(\.\d+)?(.?))/gs, (_, rest, ...parts) => {
    if (rest === '%') return '%';
    const value = values[next++];
    if (value === undefined) throw new TemplateProblem(`has no value ${next} to print`);
    const [left, zero, width, precision = '', verb]: (string | undefined)[] = parts;
    const printed = printAs(`${precision}${verb}`, value);
    if (printed === undefined) {
      const advice = adviceForPrinting(value);
      throw new TemplateProblem(
        `cannot print value ${next}, ${kindOf(value)}, like this: ${advice}`,
      );
    }
    if (Number(width) > MAX_WIDTH)
      throw new TemplateProblem(`cannot print value ${next} wider than ${MAX_WIDTH} characters`);
    length += printed.length;
    requireLength(length);
    // A character has at most four bytes, so the rest of a longer text can't change the padding.
    const start = charactersOf(printed.slice(0, 4 * Number(width)));
    const padding = Math.max(0, Number(width) - start.length);
    if (left) return printed + ' '.repeat(padding);
    const sign = zero && verb === 'd' && printed.startsWith('-') ? '-' : '';
    return sign + (zero || ' ').repeat(padding) + printed.slice(sign.length);
  });
  if (next < values.length) throw new TemplateProblem('has more values than verbs such as %s');
  return text;
}

/** Names only the verbs that suit the value, so never the one that has just failed. */
function adviceForPrinting(value: Value): string {
  // Every verb but %q accepts any bytes, so an empty string stands for all strings.
  const sample = typeof value === 'string' ? '' : value;
  const verbs = VERBS.filter((verb) => printAs(verb, sample) !== undefined);
  if (verbs.length === 0) return 'give it a default with or';
  return `write ${verbs.map((verb) => `%${verb}`).join(' or ')}`;
}

/** Formats one value with one verb. The result is undefined if the verb is unsupported or does not suit the value. */
function printAs(verb: string, value: Value): string | undefined {
  if (verb === 'v') return value === null ? undefined : print(value);
  if (verb === 't') return typeof value === 'boolean' ? print(value) : undefined;
  if (value instanceof ExactNumber) return printExactAs(verb, value);
  if (verb === 'd') {
    const mayBeInteger = typeof value !== 'string' && typeof value !== 'number';
    return mayBeInteger && /^-?\d+$/.test(print(value)) ? print(value) : undefined;
  }
  // Vault Agent's templates use `%.0f` because its parseJSON returns floats, and a million would print as 1e+06.
  if (verb === '.0f') return typeof value === 'number' ? roundToEven(value) : undefined;
  const text = textOf(value);
  if (verb === 's' || text === undefined) return text;
  if (verb === 'q') return quote(text);
  if (verb === 'x') return Buffer.from(text, 'latin1').toString('hex');
  const length = /^\.(\d+)s$/.exec(verb)?.[1];
  return length && charactersOf(text).slice(0, Number(length)).join('');
}

function printExactAs(verb: string, value: ExactNumber): string | undefined {
  if (verb === 'd') return value.toInteger()?.toString();
  if (verb === '.0f') return value.roundToEven()?.toString();
  if (verb === 'q') return quote(value.text);
  return verb === 's' ? value.text : undefined;
}

function roundToEven(value: number): string | undefined {
  if (!Number.isFinite(value)) return undefined;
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
  const escaped = decodeText(text).replace(/["\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, (character) => {
    if (ESCAPE_BY_CHARACTER.has(character)) return `\\${ESCAPE_BY_CHARACTER.get(character)}`;
    const code = character.charCodeAt(0);
    return code < 0x80 ? `\\x${code.toString(16).padStart(2, '0')}` : unicodeEscape(character);
  });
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
    if (code >= 0xd800 && code <= 0xdfff)
      throw new TemplateProblem(
        'this is half of a surrogate pair: write the character itself',
        offset,
      );
    if (code <= 0x10ffff) return toByteString(String.fromCodePoint(code));
    throw new TemplateProblem(
      `write \\\\ for a backslash in a string, or put the string into \`…\``,
      offset,
    );
  });
}

/** @param lineBreak the newline and indentation that start each line, or '' for output on a single line */
export function toJson(value: Value, lineBreak = ''): string {
  return written((write) => writeJson(value, lineBreak, write));
}

function writeJson(value: Value, lineBreak: string, write: Write): void {
  if (isList(value) || isMap(value)) {
    const inner = lineBreak && `${lineBreak}  `;
    write(isMap(value) ? '{' : '[');
    let gap = inner;
    for (const [key, item] of value.entries()) {
      write(gap);
      if (typeof key === 'string') write(jsonText(key) + (lineBreak === '' ? ':' : ': '));
      writeJson(item, inner, write);
      gap = `,${inner}`;
    }
    if (isTruthy(value)) write(lineBreak);
    write(isMap(value) ? '}' : ']');
  } else if (typeof value === 'string') write(jsonText(value));
  else write(textOrDigitsOf(value) ?? (typeof value === 'object' ? 'null' : String(value)));
}

function jsonText(bytes: string): string {
  requireText(bytes);
  // JSON escapes only ASCII, so the bytes need no decoding. Go also escapes U+2028 and U+2029.
  return JSON.stringify(bytes).replace(/\xe2\x80[\xa8\xa9]/g, (separator) =>
    unicodeEscape(decodeText(separator)),
  );
}

/** Also escapes `<`, `>` and `&`, as Go's JSON encoder does by default. */
export function toGoJson(value: Value, lineBreak = ''): string {
  return toJson(value, lineBreak).replace(/[<>&]/g, unicodeEscape);
}

/** Formats a value as Go's YAML library does, except that long lines are not folded. */
export function toYaml(value: Value): string {
  return written((write) => writeYaml(value, '\n', write));
}

function writeYaml(value: Value, lineBreak: string, write: Write): void {
  const inner = `${lineBreak}  `;
  if (isList(value) || isMap(value)) {
    if (!isTruthy(value)) write(isMap(value) ? '{}' : '[]');
    let gap = '';
    for (const [key, item] of value.entries()) {
      const itemLineBreak = isMap(value) && isList(item) ? lineBreak : inner;
      const isBlock = (isList(item) || isMap(item)) && isTruthy(item);
      write(gap);
      write(typeof key === 'string' ? `${yamlText(key)}:${isBlock ? itemLineBreak : ' '}` : '- ');
      writeYaml(item, itemLineBreak, write);
      gap = lineBreak;
    }
  } else if (typeof value === 'string')
    write(yamlText(value, lineBreak === '\n' ? inner : lineBreak));
  else write(value === null ? 'null' : print(value));
}

/** Matches strings that YAML 1.1 or 1.2 would read as null, a boolean, a number, a date or a merge key. */
const YAML_NON_STRING =
  /^(?:|~|=|<<|null|true|false|yes|no|on|off|y|n|\d{4}-\d\d?-\d\d?(?:[t ].*)?|[+-]?(?:\.inf|\.nan|0[box][\da-f_]+|(?:\d[\d_:]*(?:\.[\d_]*)?|\.[\d_]+)(?:e[+-]?\d+)?))$/i;
const YAML_SYNTAX = /^(?:[ #,[\]{}&*!|>'"%@`]|[?-](?: |$)|---|\.\.\.)|: | #|[: ]$/;

/** @param lineBreak the newline and indentation for a block scalar; undefined for a key, which cannot be a block */
function yamlText(bytes: string, lineBreak?: string): string {
  const needsEscapes = /[^\n -~\u00a0-\ud7ff]|[\u2028\u2029]/.test(decodeText(bytes));
  if (needsEscapes || YAML_NON_STRING.test(bytes)) return quote(bytes);
  if (!bytes.includes('\n')) {
    return YAML_SYNTAX.test(bytes) ? `'${bytes.replaceAll("'", "''")}'` : bytes;
  }
  if (lineBreak === undefined || /^[ \n]| \n| $|\n\n$/.test(bytes)) return quote(bytes);
  const lines = `\n${bytes.replace(/\n$/, '')}`.split(/\n(?!\n)/);
  requireLength((lines.length - 1) * lineBreak.length);
  return `|${bytes.endsWith('\n') ? '' : '-'}${lines.join(lineBreak)}`;
}

import {
  isList,
  isMap,
  isTrue,
  kindOf,
  TemplateProblem,
  textOf,
  toBytes,
  toText,
  type Value,
} from './values.ts';

/** What Go prints for a value: `%v`. */
export function print(value: Value): string {
  if (typeof value === 'number') return printFloat(value);
  if (isList(value)) return `[${value.map(print).join(' ')}]`;
  if (isMap(value)) {
    return `map[${[...value].map(([key, item]) => `${key}:${print(item)}`).join(' ')}]`;
  }
  return textOf(value) ?? (typeof value === 'object' ? '<nil>' : String(value));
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
  const isText = values.map((value) => textOf(value) !== undefined);
  const gap = (index: number) => (index === 0 || isText[index] || isText[index - 1] ? '' : ' ');
  return values.map((value, index) => gap(index) + print(value)).join('');
}

const WIDEST = 1000;
const VERBS = '%v for any value, %s %q %x for strings, %d for whole numbers, %t for true or false';

/** Go's Printf with the verbs that files need. Where Go would print `%!d(string=a)`, this fails. */
export function printf(format: Value = null, ...values: readonly Value[]): string {
  if (typeof format !== 'string') throw new TemplateProblem('takes a string such as "%s" first');
  let next = 0;
  const text = format.replace(/%(%|(-?)(0?)(\d*)(\.\d+)?(.?))/gs, (_, rest, ...parts) => {
    if (rest === '%') return '%';
    const value = values[next++];
    if (value === undefined) throw new TemplateProblem(`has no value ${next} to print`);
    const [left, zero, width, precision = '', verb]: (string | undefined)[] = parts;
    const printed = printAs(`${precision}${verb}`, value);
    if (printed === undefined || Number(width) > WIDEST) {
      throw new TemplateProblem(
        `cannot print value ${next}, ${kindOf(value)}, like this: write ${VERBS}`,
      );
    }
    const missing = Math.max(0, Number(width) - Array.from(toText(printed)).length);
    if (left) return printed + ' '.repeat(missing);
    const sign = zero && verb === 'd' && printed.startsWith('-') ? '-' : '';
    return sign + (zero || ' ').repeat(missing) + printed.slice(sign.length);
  });
  if (next < values.length) throw new TemplateProblem('has more values than verbs such as %s');
  return text;
}

/** @returns undefined where Go has no sensible text */
function printAs(verb: string, value: Value): string | undefined {
  const text = textOf(value);
  if (verb === 'v') return value === null ? undefined : print(value);
  if (verb === 't') return typeof value === 'boolean' ? print(value) : undefined;
  if (verb === 'd') {
    const mayBeWhole = typeof value !== 'string' && typeof value !== 'number';
    return mayBeWhole && /^-?\d+$/.test(print(value)) ? print(value) : undefined;
  }
  // What people write because parseJSON makes 1e+06 of a million.
  if (verb === '.0f') return typeof value === 'number' ? roundToEven(value) : undefined;
  if (verb === 's' || text === undefined) return text;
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

/** What Go means by a backslash before each of these letters. */
const CHARACTER_OF: Readonly<Record<string, string>> = {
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
const LETTER_OF = new Map(Object.entries(CHARACTER_OF).map(([letter, meant]) => [meant, letter]));

/** An escape of Go and YAML. JSON and Java know only the short one. */
export function unicodeEscape(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16);
  return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
}

/** A string as Go source, for `%q`. */
export function quote(text: string): string {
  const escaped = toText(text).replace(/["\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, (character) => {
    if (LETTER_OF.has(character)) return `\\${LETTER_OF.get(character)}`;
    const code = character.charCodeAt(0);
    return code < 0x80 ? `\\x${code.toString(16).padStart(2, '0')}` : unicodeEscape(character);
  });
  return `"${toBytes(escaped)}"`;
}

const ESCAPE =
  /\\(?:x(?<byte>[\da-fA-F]{2})|(?<octal>[0-3][0-7]{2})|u(?<short>[\da-fA-F]{4})|U(?<long>[\da-fA-F]{8})|(?<letter>[abfnrtv\\"']))|\\/g;

/** The bytes of a string literal of Go. @throws Problem */
export function unquote(quoted: string, at: number): string {
  const inner = toBytes(quoted.slice(1, -1));
  if (quoted.startsWith('`')) return inner.replaceAll('\r', '');
  return inner.replace(ESCAPE, (_escape, ...rest) => {
    const { byte, octal, short, long, letter }: Record<string, string | undefined> = rest.at(-1);
    if (letter !== undefined) return CHARACTER_OF[letter] ?? letter;
    if (byte !== undefined) return String.fromCharCode(Number.parseInt(byte, 16));
    if (octal !== undefined) return String.fromCharCode(Number.parseInt(octal, 8));
    const code = Number.parseInt(short ?? long ?? 'none', 16);
    if (code <= 0x10ffff) return toBytes(String.fromCodePoint(code));
    throw new TemplateProblem(
      `write \\\\ for a backslash in a string, or put the string into \`…\``,
      at,
    );
  });
}

/** @param margin what starts each line; empty for a single line */
export function toJson(value: Value, margin = ''): string {
  if (typeof value === 'string') {
    return toBytes(JSON.stringify(toText(value)).replace(/[\u2028\u2029]/g, unicodeEscape));
  }
  const inner = margin && `${margin}  `;
  const joined = (items: string[]) =>
    items.length === 0 ? '' : inner + items.join(`,${inner}`) + margin;
  if (isList(value)) return `[${joined(value.map((item) => toJson(item, inner)))}]`;
  if (!isMap(value)) return textOf(value) ?? (typeof value === 'object' ? 'null' : String(value));
  const colon = margin === '' ? ':' : ': ';
  return `{${joined([...value].map(([key, item]) => toJson(key) + colon + toJson(item, inner)))}}`;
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

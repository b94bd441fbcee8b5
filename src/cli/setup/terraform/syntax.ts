/** Writes Terraform's language, laid out as `terraform fmt` would. Strings are always text, and never code. */

/** Code, such as a reference or a condition. */
export class Expression {
  readonly code: string;

  constructor(code: string) {
    this.code = code;
  }
}

type Attributes = Readonly<Record<string, unknown>>;

function withoutTemplates(text: string): string {
  return text.replaceAll(/([$%])\{/g, '$1$1{');
}

export function quoted(text: string): string {
  // JSON has the same escapes, except for `\b` and `\f`.
  const json = JSON.stringify(text).replaceAll(
    /\\./g,
    (found) => ({ '\\b': '\\u0008', '\\f': '\\u000c' })[found] ?? found,
  );
  return withoutTemplates(json);
}

/** Stands for the value of a reference in the text of a `heredoc`. No path or name contains a NUL. */
export function interpolated(reference: string): string {
  return `\0${reference}\0`;
}

export function heredoc(text: string): Expression {
  const template = withoutTemplates(text).replaceAll(/\0(.*?)\0/g, (_, code) => `\${${code}}`);
  let end = 'EOT';
  while (template.includes(end)) end += '_';
  return new Expression(`<<-${end}\n${indented(template)}\n${end}`);
}

/** A call of a function with one argument, such as `jsonencode`. */
export function call(name: string, argument: unknown): Expression {
  return new Expression(`${name}(${literal(argument)})`);
}

function literal(value: unknown): string {
  if (value instanceof Expression) return value.code;
  if (typeof value === 'string') return quoted(value);
  if (Array.isArray(value)) {
    const items = value.map(literal);
    const line = `[${items.join(', ')}]`;
    if (line.length <= 100 && !line.includes('\n')) return line;
    return `[\n${indented(items.map((item) => `${item},`).join('\n'))}\n]`;
  }
  if (typeof value === 'object' && value !== null) {
    const body = assignments({ ...value });
    return body === '' ? '{}' : `{\n${indented(body)}\n}`;
  }
  return String(value);
}

/** A block whose parts are attributes or nested blocks, with an empty line between the parts. */
export function block(header: string, ...parts: readonly (Attributes | string)[]): string {
  const body = parts.map((part) => (typeof part === 'string' ? part : assignments(part)));
  return `${header} {\n${indented(body.filter((part) => part !== '').join('\n\n'))}\n}`;
}

/**
 * Adds a comment to the first line of a block. Terraform quotes that line below an error of the provider, so this is how
 * such an error gets a remedy.
 */
export function withRemedy(remedy: string, text: string): string {
  return text.replace('\n', () => ` # ${remedy}\n`);
}

/** The equals signs of neighbouring lines are aligned. A value of several lines ends such a run. */
function assignments(attributes: Attributes): string {
  const runs: { key: string; code: string }[][] = [[]];
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined) continue;
    // An object that begins with the word `for` would be a loop.
    const isWord = /^[a-z_][\w-]*$/i.test(name) && name !== 'for';
    const line = { key: isWord ? name : quoted(name), code: literal(value) };
    if (line.code.includes('\n')) runs.push([line], []);
    else runs.at(-1)?.push(line);
  }
  return runs
    .flatMap((run) => {
      const width = Math.max(...run.map(({ key }) => key.length));
      return run.map(({ key, code }) => `${key.padEnd(width)} = ${code}`);
    })
    .join('\n');
}

function indented(text: string): string {
  return text.replaceAll(/(^|\n)(?=[^\n])/g, '$1  ');
}

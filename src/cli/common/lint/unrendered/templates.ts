/** Reads another tool's template, which is valid YAML only after that tool has rendered it. */
import { InputError, StrictYamlError } from '../../manifests/input-error.ts';
import { parseManifest } from '../../manifests/manifests.ts';

export interface Excerpt {
  /** One field, with its key. */
  readonly yaml: string;
  readonly linesBefore: number;
  /** The key of the mapping around it, if there is one. */
  readonly parent: readonly string[];
  /** The kind of its document, if that has one. */
  readonly kind: string | undefined;
}

const FIELD = /^( *(?:- +)?)["']?([\w./-]+)["']? *:(?:\s+(?!\s)(.*))?$/;
/** A line that begins with an action of Go, Jinja, Terraform or ERB. */
const ACTION = /^\s*(\{[{%#]|[%$]\{|<%)/;
/** The length is limited, because each action that isn't closed would search the rest of its line. */
const INLINE_ACTION = /\{\{.{0,1000}?\}\}|\{%.{0,1000}?%\}|[%$]\{.{0,1000}?\}|<%.{0,1000}?%>/g;
const COMMENT = /\{\{-?\s*\/\*.*?(\*\/|$)|\{#[-\s].*?(#\}|$)/gs;
/** Each action in a block gets the block's indentation, so that must be limited. */
const MAX_MARGIN = 200;

/** Whether a text that isn't valid YAML is broken, whatever a tool puts in place of its actions. */
export function isBeyondRepair(text: string): boolean {
  const actions = text.match(INLINE_ACTION) ?? [];
  const writesYaml = actions.some((one) =>
    /indent|yaml|json|include|\b(if|range|for)\b/i.test(one),
  );
  if (writesYaml || text.split('\n').some((line) => ACTION.test(line))) return false;
  const filled = text.replace(INLINE_ACTION, 'x');
  try {
    parseManifest(filled, 'a template');
    return false;
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    // Helm accepts a few things that our parser doesn't, provided that the quotes and brackets are closed.
    const code = filled.replace(/(?<=^|\s)#.*/gm, '');
    const isPaired = (marks: RegExp): boolean => (code.match(marks)?.length ?? 0) % 2 === 0;
    return !(error instanceof StrictYamlError && [/[[\]]/g, /[{}]/g, /"/g, /'/g].every(isPaired));
  }
}

/** Whether a line outside a comment has one of our names. A template can build a field in ways that no excerpt shows. */
export function seemsToRequest(text: string): boolean {
  return /^[^#\n\r\u2028\u2029]*(pod\.boostport\.com\/|secret\.boostport\.com\/v\d|from-vault\.)/m.test(
    withoutComments(text),
  );
}

function withoutComments(template: string): string {
  return template.replace(COMMENT, (comment) => comment.replace(/.+/g, '{{}}'));
}

/** The fields that may concern us. */
export function excerptsOf(template: string): Excerpt[] {
  let linesBefore = 0;
  return withoutComments(template)
    .split(/^(?=---)/m)
    .flatMap((document) => {
      const start = linesBefore;
      const lines = document.split(/\r?\n/);
      linesBefore += lines.length - 1;
      const kind = /^kind: *["']?(\w+)/m.exec(document)?.[1];
      const open: { key: string; column: number }[] = [];
      const excerpts: Excerpt[] = [];
      for (let index = 0; index < lines.length; index += 1) {
        const [, indent, key, value = ''] = FIELD.exec(lines[index] ?? '') ?? [];
        if (indent === undefined || key === undefined) continue;
        const column = indent.length;
        while ((open.at(-1)?.column ?? -1) >= column) open.pop();
        const parent = open.slice(-1).map((one) => one.key);
        open.push({ key, column });
        if (!(/boostport|\/vault/i.test(key) || /^["']?from.?vault/i.test(value))) continue;
        const rest = restOfField(lines, index + 1, column, /^[|>]/.test(value));
        const yaml = [`${' '.repeat(column)}${key}: ${value}`, ...rest].join('\n');
        excerpts.push({ yaml, linesBefore: start + index, parent, kind });
        index += rest.length;
      }
      return excerpts;
    });
}

function restOfField(
  lines: readonly string[],
  start: number,
  column: number,
  isBlock: boolean,
): string[] {
  const indentOf = (line: string) => line.search(/\S|$/);
  const isInside = (line: string) => line.trim() === '' || indentOf(line) > column;
  const belongs = (line?: string) =>
    line !== undefined && (isInside(line) || (isBlock && ACTION.test(line)));
  let end = start;
  while (belongs(lines[end])) end += 1;
  const rest = lines.slice(start, end);
  // An action such as `{{- if … }}` can have any indentation, which YAML wouldn't allow in a block.
  const content = rest.find((line) => line.trim() !== '' && !ACTION.test(line));
  const margin = ' '.repeat(
    Math.min(content === undefined ? column + 1 : indentOf(content), MAX_MARGIN),
  );
  return rest.map((line) => (ACTION.test(line) ? `${margin}{{ if }}` : line));
}

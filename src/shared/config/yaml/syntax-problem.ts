import type { ErrorCode, YAMLError } from 'yaml';
import type { ConfigProblem, Position } from '../problem.ts';

type Explanation<Sign> = readonly [sign: Sign, message: string, remedy: string];

/** Lines that were not meant as YAML, by their text. */
const FOREIGN: readonly Explanation<RegExp>[] = [
  [/^ *\t/, 'tabs are not allowed here', 'indent with two spaces'],
  [/^(?:<{7}|={7}|>{7})/, 'this line is a Git conflict marker', 'resolve the conflict'],
  [/\{\{/, 'this line is a template that was not rendered', 'render the file, or write the value'],
  [/^ *[\w-]+:(?!\/\/)\S/, 'a space is missing after the colon', 'write `key: value`'],
];

/** A comment in the notation of JavaScript, and what is before it. A value may begin with `//`. */
const COMMENT = /^([^#]*?(?:^|[\s,{}[\]]))(?<!: *)(\/\/|\/\*)/;

/** The first such comment. YAML takes it as a part of a key or a value, and reports something else. */
export function foreignComment(text: string): ConfigProblem | undefined {
  for (const [index, line] of text.split('\n').entries()) {
    const [, before = '', mark] = COMMENT.exec(line) ?? [];
    if (mark === undefined) continue;
    return {
      at: { line: index + 1, column: before.length + 1 },
      key: '',
      message: `\`${mark}\` does not start a comment`,
      remedy: 'write `#` instead',
    };
  }
  return undefined;
}

/**
 * Common mistakes, explained in our own words: the library's messages quote the file or refer to
 * its API. The first match is used: by its code, or by its message where several causes share a code.
 */
const EXPLANATIONS: readonly Explanation<ErrorCode | RegExp>[] = [
  [
    'MULTIPLE_DOCS',
    'a second document starts here',
    'write one document; remove the `---` line and what does not belong to it',
  ],
  [
    'NON_STRING_KEY',
    'a key is not plain text',
    'write `key: value`; a value that starts with `{` or `[` needs quotes if it is text',
  ],
  [
    'TAG_RESOLVE_FAILED',
    'a value that starts with `!` is a tag, and this one is unknown',
    'put the value in quotes if it is text',
  ],
  [
    'BAD_DQ_ESCAPE',
    'a backslash in double quotes starts an escape, and this one is unknown',
    "use single quotes ('…'), where a backslash is only a backslash",
  ],
  [
    'BAD_DIRECTIVE',
    'a line that starts with `%` is a directive, and this one is unknown',
    'remove it',
  ],
  ['BAD_SCALAR_START', 'a value cannot start with this character', 'put the value in quotes'],
  [
    'BLOCK_AS_IMPLICIT_KEY',
    'this line has a second `: `, or the next line is indented too far',
    'put the value in quotes if it contains `: `; otherwise indent the next line like this one',
  ],
  ['RESOURCE_EXHAUSTION', 'the nesting is too deep', 'no setting needs more than 4 levels'],
  [/closing.*quote/, 'a quote is not closed', 'close it on the same line'],
  [/end with a|flow collection/i, 'a `[` or `{` is not closed', 'close it with `]` or `}`'],
  [/^Alias cannot/, 'a value that starts with `*` needs quotes', 'write `"*"`'],
  [
    /Implicit (map )?keys? need/,
    'a key is missing its colon, or the indentation is wrong',
    'write `key: value`, indented like its neighbours',
  ],
  [
    'BAD_INDENT',
    'the indentation does not match the lines around it',
    'start all keys of one section in the same column',
  ],
  [
    /^(?:Unexpected|Missing) /,
    'there is a missing or extra comma, quote or bracket before this',
    'write `{"key": "value", "other": ["a", "b"]}`',
  ],
];

/** Explains the first error of the YAML library. Never quotes the file, which may contain the token. */
export function syntaxProblem(
  errors: readonly YAMLError[],
  text: string,
  positionAt: (offset: number) => Position,
): ConfigProblem | undefined {
  const error = firstError(errors, text);
  if (error === undefined) return undefined;
  const at = positionAt(error.pos[0]);
  const [, message, remedy] = explain(error, text.split('\n')[at.line - 1] ?? '');
  return { at, key: '', message: `not YAML: ${message}`, remedy };
}

/**
 * The first error in the file: it causes most others. In JSON, errors about the braces around it come before it,
 * and say less.
 */
function firstError(errors: readonly YAMLError[], text: string): YAMLError | undefined {
  const inOrder = errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
  const isExact = ({ code }: YAMLError) => code === 'UNEXPECTED_TOKEN' || code === 'MISSING_CHAR';
  return (text.trimStart().startsWith('{') ? inOrder.find(isExact) : undefined) ?? inOrder[0];
}

function explain({ code, message }: YAMLError, line: string): Explanation<unknown> {
  const known =
    FOREIGN.find(([form]) => form.test(line)) ??
    EXPLANATIONS.find(([sign]) => (sign instanceof RegExp ? sign.test(message) : sign === code));
  const remedy =
    'write `key: value`; put the value in quotes if it is text with special characters';
  return known ?? [code, libraryWords(message), remedy];
}

/** The library's message, without the part that quotes the file. */
function libraryWords(message: string): string {
  const [words = ''] = message.split(/: |"/, 1);
  return words.charAt(0).toLowerCase() + words.slice(1);
}

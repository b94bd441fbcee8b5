import type { ErrorCode, YAMLError } from 'yaml';
import type { Position, Problem } from '../problem.ts';

interface Explanation extends Pick<Problem, 'wrong' | 'write'> {
  readonly code?: ErrorCode;
  /** Matches the library's message, where several causes have the same code. */
  readonly says?: RegExp;
}

/** Lines that were not meant as YAML, by their text. */
const FOREIGN: readonly (readonly [line: RegExp, wrong: string, write: string])[] = [
  [/^ *\t/, 'tabs are not allowed here', 'indent with two spaces'],
  [/^(?:<{7}|={7}|>{7})/, 'this line is a Git conflict marker', 'resolve the conflict'],
  [/\{\{/, 'this line is a template that was not rendered', 'render the file, or write the value'],
  [/^ *[\w-]+:(?!\/\/)\S/, 'a space is missing after the colon', 'write `key: value`'],
];

/** A comment in the notation of JavaScript, and what is before it. A value may begin with `//`. */
const COMMENT = /^([^#]*?(?:^|[\s,{}[\]]))(?<!: *)(\/\/|\/\*)/;

/** The first such comment. YAML takes it as a part of a key or a value, and reports something else. */
export function foreignComment(text: string): Problem | undefined {
  for (const [index, line] of text.split('\n').entries()) {
    const [, before = '', mark] = COMMENT.exec(line) ?? [];
    if (mark === undefined) continue;
    return {
      at: { line: index + 1, column: before.length + 1 },
      key: '',
      wrong: `\`${mark}\` does not start a comment`,
      write: 'write `#` instead',
    };
  }
  return undefined;
}

/**
 * Common mistakes, explained in our own words: the library's messages quote the file or refer to
 * its API. The first match is used.
 */
const EXPLANATIONS: readonly Explanation[] = [
  {
    code: 'MULTIPLE_DOCS',
    wrong: 'a second document starts here',
    write: 'write one document; remove the `---` line and what does not belong to it',
  },
  {
    code: 'NON_STRING_KEY',
    wrong: 'a key is not plain text',
    write: 'write `key: value`; a value that starts with `{` or `[` needs quotes if it is text',
  },
  {
    code: 'TAG_RESOLVE_FAILED',
    wrong: 'a value that starts with `!` is a tag, and this one is unknown',
    write: 'put the value in quotes if it is text',
  },
  {
    code: 'BAD_DQ_ESCAPE',
    wrong: 'a backslash in double quotes starts an escape, and this one is unknown',
    write: "use single quotes ('…'), where a backslash is only a backslash",
  },
  {
    code: 'BAD_DIRECTIVE',
    wrong: 'a line that starts with `%` is a directive, and this one is unknown',
    write: 'remove it',
  },
  {
    code: 'BAD_SCALAR_START',
    wrong: 'a value cannot start with this character',
    write: 'put the value in quotes',
  },
  {
    code: 'BLOCK_AS_IMPLICIT_KEY',
    wrong: 'this line has a second `: `, or the next line is indented too far',
    write:
      'put the value in quotes if it contains `: `; otherwise indent the next line like this one',
  },
  {
    code: 'RESOURCE_EXHAUSTION',
    wrong: 'the nesting is too deep',
    write: 'no setting needs more than 4 levels',
  },
  { says: /closing.*quote/, wrong: 'a quote is not closed', write: 'close it on the same line' },
  {
    says: /end with a|flow collection/i,
    wrong: 'a `[` or `{` is not closed',
    write: 'close it with `]` or `}`',
  },
  {
    says: /^Alias cannot/,
    wrong: 'a value that starts with `*` needs quotes',
    write: 'write `"*"`',
  },
  {
    says: /Implicit (map )?keys? need/,
    wrong: 'a key is missing its colon, or the indentation is wrong',
    write: 'write `key: value`, indented like its neighbours',
  },
  {
    code: 'BAD_INDENT',
    wrong: 'the indentation does not match the lines around it',
    write: 'start all keys of one section in the same column',
  },
  {
    says: /^(?:Unexpected|Missing) /,
    wrong: 'there is a missing or extra comma, quote or bracket before this',
    write: 'write `{"key": "value", "other": ["a", "b"]}`',
  },
];

/**
 * Explains an error of the YAML library. Never quotes the file, which may contain the token.
 * @param line the text of the line
 */
export function syntaxProblem(error: YAMLError, at: Position, line: string): Problem {
  const foreign = FOREIGN.find(([form]) => form.test(line));
  if (foreign !== undefined) {
    return { at, key: '', wrong: `not YAML: ${foreign[1]}`, write: foreign[2] };
  }
  const fits = ({ code, says }: Explanation) =>
    (code === undefined || code === error.code) && (says === undefined || says.test(error.message));
  const { wrong, write } = EXPLANATIONS.find(fits) ?? {
    wrong: libraryWords(error.message),
    write: 'write `key: value`; put the value in quotes if it is text with special characters',
  };
  return { at, key: '', wrong: `not YAML: ${wrong}`, write };
}

/** The library's message, without the part that quotes the file. */
function libraryWords(message: string): string {
  const [words = ''] = message.split(/: |"/, 1);
  return words.charAt(0).toLowerCase() + words.slice(1);
}

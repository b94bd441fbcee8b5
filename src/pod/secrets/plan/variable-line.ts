import { EXAMPLE_FOLDER } from '../../../shared/wire/namespace-folder.ts';
import { typedPath } from '../read/request.ts';
import { LineError, MAX_LINES, parseLine, type SecretFile } from './grammar.ts';

const NAME = String.raw`[A-Za-z_][\w.-]*`;
/** Matches the names at the start of a line. The admission policy must extract the same names from each line. */
const LINE = new RegExp(String.raw`^[ \t]*(${NAME}(?:[ \t]*,[ \t]*${NAME})*)(\s*[=[].*)$`);
/** Matches attempts to request all fields: `*`, `DB_* = PATH`, or a path on its own. */
const WILDCARD = /^[^=]*\*|^\s*[^\s=#/]*\/[^\s=#]*$/;

const SYNTAX_MESSAGE = `write NAME = PATH#FIELD, such as DB_PASSWORD = ${EXAMPLE_FOLDER}db#password`;
const LIST_SYNTAX_MESSAGE = 'write A, B = PATH, without #FIELD, for the fields A and B';
/** Wildcards cannot work, because a pod's variables are fixed at admission, before the secret has been read. */
const NO_WILDCARD_MESSAGE =
  'each environment variable must be listed by name: write NAME = PATH#FIELD, or A, B = PATH; for all fields, request a .env file in vault-secrets';

/**
 * Parses one line of the annotation vault-env: `NAME = PATH#FIELD`, a template, or `A, B = PATH` for the fields A and
 * B. Each variable is represented as a file named after it.
 * @throws LineError
 */
export function parseVariableLine(line: string): SecretFile[] {
  const [, nameList, rest] = LINE.exec(line) ?? [];
  if (nameList === undefined)
    throw new LineError(WILDCARD.test(line) ? NO_WILDCARD_MESSAGE : SYNTAX_MESSAGE);
  // Each name counts as one line towards MAX_LINES. Splitting stops at one name over that limit, which is enough for
  // the caller to reject the annotation.
  const names = nameList.split(/[ \t,]+/, MAX_LINES + 1);
  const isList = names.length > 1;
  return names.map((name) => {
    const variable = parseLine(name + rest, '{{', undefined, isList ? name : undefined);
    const { source } = variable;
    if (source.kind === 'secret' && (source.field ?? '*') === '*') {
      const mistake = {
        kind: 'line-without-field',
        name,
        path: typedPath(source.request),
      } as const;
      throw new LineError(`names no field for ${name}, and ${NO_WILDCARD_MESSAGE}`, mistake);
    }
    if (!isList) return variable;
    if (source.kind !== 'secret' || source.field !== name) throw new LineError(LIST_SYNTAX_MESSAGE);
    return { ...variable, source: { ...source, isListed: true } };
  });
}

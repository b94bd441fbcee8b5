import { LineError, MAX_LINES, parseLine, type SecretFile } from './grammar.ts';

const NAME = String.raw`[A-Za-z_][\w.-]*`;
/** The admission policy takes the names of the app's variables from each line in the same way. */
const LINE = new RegExp(String.raw`^[ \t]*(${NAME}(?:[ \t]*,[ \t]*${NAME})*)(\s*[=[].*)$`);
/** `*`, `DB_* = PATH`, or a path alone. */
const WANTS_ALL = /^[^=]*\*|^\s*[^\s=#]*\/[^\s=#]*$/;

const WRITE_VARIABLE = 'write NAME = PATH#FIELD, such as DB_PASSWORD = secret/shop/db#password';
const WRITE_LIST = 'write A, B = PATH, without #FIELD, for the fields A and B';
/** A pod's variables are fixed when it is admitted, before anything has read the secret. */
const NAME_EACH =
  'a pod gets only the variables that it names: write NAME = PATH#FIELD, or A, B = PATH. For all fields, ask for a .env file in vault-secrets';

/**
 * One line of the annotation vault-env: `NAME = PATH#FIELD`, a template, or `A, B = PATH` for the fields of those names.
 * Each variable is like a file of its name.
 * @throws LineError
 */
export function parseVariableLine(line: string): SecretFile[] {
  const [, list, rest] = LINE.exec(line) ?? [];
  if (list === undefined) throw new LineError(WANTS_ALL.test(line) ? NAME_EACH : WRITE_VARIABLE);
  // One name too many is enough for the refusal.
  const names = list.split(/[ \t,]+/, MAX_LINES + 1);
  const isList = names.length > 1;
  return names.map((name) => {
    const variable = parseLine(name + rest, '{{', [], isList ? name : undefined);
    const { source } = variable;
    const field = source.kind === 'secret' ? (source.field ?? '*') : undefined;
    if (field === '*') throw new LineError(`names no field for ${name}, and ${NAME_EACH}`);
    if (isList && field !== name) throw new LineError(WRITE_LIST);
    return variable;
  });
}

/** Writes the table of annotations in CEL. */
import {
  ALL_ANNOTATIONS,
  ANNOTATION_PREFIX,
  AUTHORS_ANNOTATIONS,
  annotationsAskingFor,
  FORMATS,
  SPELLING_HINTS,
} from '../../src/shared/wire/annotations.ts';

const WIDTH = 110;

/** The name that an annotation has in the policies' variable `ourAnnotations`, such as `env`. */
export function shortName(name: string): string {
  return name.replace(ANNOTATION_PREFIX, '').replace(/^vault-/, '');
}

const fullName = ({ name }: { readonly name: string }) => ANNOTATION_PREFIX + name;
const quoted = (text: string) => `'${text.replace(/['\\]/g, '\\$&')}'`;
const shortNames = (names: readonly string[]) => list(names.map(shortName).map(quoted));

function regex({ source }: RegExp): string {
  const pattern = source.replaceAll('\\/', '/').replaceAll("'", '\\x27');
  return `${pattern.includes('\\') ? 'r' : ''}'${pattern}'`;
}

/** A CEL list, on as many lines as it needs. */
function list(items: readonly string[]): string {
  const lines: string[] = [];
  for (const item of items) {
    const joined = `${lines.at(-1)}, ${item}`;
    if (lines.length > 0 && joined.length <= WIDTH) lines[lines.length - 1] = joined;
    else lines.push(item);
  }
  return lines.length > 1 ? `[\n  ${lines.join(',\n  ')}\n]` : `[${lines.join()}]`;
}

const FORMATTED = Object.entries(FORMATS).map(([format, { pattern, text }]) => {
  const names = AUTHORS_ANNOTATIONS.filter((one) => one.format === format).map(fullName);
  return { names, pattern, text };
});

function formats(): string[] {
  return FORMATTED.map(
    ({ names, text }) =>
      `{'names': ${quoted(names.map(shortName).join(' '))}, 'text': ${quoted(text)}}`,
  );
}

/** A condition on `key`, which is a key of the variable `ourAnnotations`. */
function isMalformed(): string {
  return FORMATTED.map(
    ({ names, pattern }) =>
      `(key in ${shortNames(names)} && !variables.ourAnnotations[key].matches(${regex(pattern)}))`,
  ).join(' ||\n');
}

/** What `${NAME}` stands for in deploy/policies. Names are short, unless the list's own name ends with `Keys`. */
export const ANNOTATION_LISTS: Readonly<Record<string, string>> = {
  knownKeys: list(ALL_ANNOTATIONS.map(fullName).map(quoted)),
  misplacedKeys: list(
    AUTHORS_ANNOTATIONS.filter((annotation) => !annotation.isSilentOnWorkload)
      .map(fullName)
      .map(quoted),
  ),
  askForAnything: shortNames(annotationsAskingFor('login', 'secrets', 'references')),
  askForSecrets: shortNames(annotationsAskingFor('secrets')),
  askForSecretsOrReferences: shortNames(annotationsAskingFor('secrets', 'references')),
  workWithInjector: shortNames(
    AUTHORS_ANNOTATIONS.filter((annotation) => annotation.worksWithInjector).map(fullName),
  ),
  formats: list(formats()),
  isMalformed: isMalformed(),
  spellingHints: list(
    SPELLING_HINTS.flatMap(([name, pattern]) =>
      pattern ? `[${quoted(shortName(name))}, ${regex(pattern)}]` : [],
    ),
  ),
};

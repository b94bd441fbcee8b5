/**
 * Parses the list of secret files in the variable `VAULT_SECRETS` or the annotation `vault-secrets`. Each line has the
 * form `FILE [OPTIONS] = SOURCE`, such as `db.json = database/creds/shop`.
 */

import { sanitize } from '../../../shared/base/sanitize.ts';
import { trimSlashes } from '../../../shared/base/slashes.ts';
import { cleanText, unexpandedVariable } from '../../../shared/base/user-text.ts';
import type { Mistake } from '../../../shared/wire/mistakes.ts';
import { EXAMPLE_FOLDER } from '../../../shared/wire/namespace-folder.ts';
import { isAllowedMode } from '../../settings/variables.ts';
import {
  isRelative,
  looksLikeKv,
  type RequestedSecret,
  requestProblem,
  type SecretRequest,
  slashOf,
} from '../read/request.ts';
import { multilineTemplates } from './multiline-templates.ts';

/** One parsed line of `VAULT_SECRETS`: a file or a folder of files, and the source of its content. */
export interface SecretFile {
  /** The path relative to CREDENTIALS_PATH, such as `db.json`. A folder ends with a slash, such as `db/`. */
  readonly path: string;
  /** The permission bits, as for chmod. If undefined, CREDENTIALS_MODE applies. */
  readonly mode: number | undefined;
  readonly source:
    | SecretSource
    | { readonly kind: 'template'; readonly text: string; readonly roundsNumbers?: true };
}

/** Selects fields from one Vault secret. If an optional secret does not exist, its file is not written. */
export interface SecretSource extends RequestedSecret {
  readonly kind: 'secret';
  /** The name of a field, or a JSON pointer if it starts with `/`. If undefined, all fields are written. */
  readonly field: string | undefined;
  /** The fields listed in the option `only=`. If undefined, all fields are written. */
  readonly only: readonly string[] | undefined;
  readonly base64: boolean;
  /** Whether the line is `A, B = PATH`, which takes the field from the name of the variable. */
  readonly isListed?: boolean;
  /** Turns the value of `field` into text, in place of `formatField`. */
  readonly format?: (field: string, value: unknown) => string;
  /** Whether a field that is null has a value. Otherwise, it counts as missing if the line names it. */
  readonly acceptsNull?: boolean;
}

export interface ParsedSecrets {
  readonly files: readonly SecretFile[];
  readonly problems: readonly {
    /** It starts with the number of the line, if it is about one. */
    readonly problem: string;
    readonly line?: number;
    /** Its fields, if the controllers can put it into their own words. */
    readonly mistake?: Mistake | undefined;
    /** Whether the line would be valid without the others. */
    readonly isConflict?: boolean;
  }[];
}

/** The folder that the files are written to. */
export interface OutputFolder {
  /** The variable or annotation that chooses it. */
  readonly setting: string;
  /** The init container writes these files itself, so no secret may use their names. */
  readonly reserved: readonly string[];
}

/** How messages refer to the ConfigMap, whose name the init container doesn't know. */
export const TEMPLATES_CONFIG_MAP = 'the ConfigMap named in the annotation vault-templates';
export const MAX_LINES = 100;
const CREDENTIALS_FOLDER: OutputFolder = {
  setting: 'CREDENTIALS_PATH',
  reserved: ['vault-token', 'vault-secret-id', 'vault-wrapped-secret-id', 'ca.crt'],
};
/** Matches `FILE [OPTIONS] = SOURCE`. */
const LINE = /^(?<file>[^\s=[\]]+)\s*(?:\[(?<options>[^\]]*)\]\s*)?=\s*(?!\s)(?<source>.*)$/;
/** Matches `PATH?QUERY#FIELD`, where the query and the field are optional. */
const TARGET = /^(?<rawPath>[^?#]*)(?:\?(?<query>[^#]*))?(?:#(?<field>.+))?$/;
/** Matches `NAME="a value with spaces"`, or anything up to the next space. */
const WORD = /\w+=(?:"[^"]*"|'[^']*')(?!\S)|\S+/g;
/** Detects lines that YAML has folded into one: `FILE = ` after a path, or `FILE = PATH` after a template. */
const FOLDED_LINES = /^[\w-]+\/\S+ (?:\S+ )+= | = [\w-]+\/(?:data|creds|issue)\//;
/**
 * Detects a second line folded onto the end of a template. The first pattern finds `NAME = PATH`, and the second finds
 * a variable or file name followed by a template that reads its own secret.
 */
const FOLDED_AFTER_TEMPLATE = [
  /\}\}[^{}]*\s[\w./-]+ *(\[[^[\]]*\] *)?(= *[\w-]+\/[^\s#{]+#\w|= +[\w-]+\/[\w-]+\/)/,
  /\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^[\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) /,
];
const QUOTED_ARGUMENT = / \w+=(?:"[^"]*"|'[^']*')(?!\S)/g;
const STRAY_QUOTE = /^["'`“‘]|["'`”’]$/;
const FOLDED_MESSAGE =
  'this looks like several lines in one: give each file its own line, and in YAML write | instead of >';

/**
 * Parses the text of `VAULT_SECRETS`, and reports the problems of all lines.
 * @param delimiter the string that opens a template action, such as `{{`
 */
export function parseSecrets(
  text: string,
  delimiter: string,
  folder = CREDENTIALS_FOLDER,
): ParsedSecrets {
  const templates = folder === CREDENTIALS_FOLDER ? 'TEMPLATES_PATH' : TEMPLATES_CONFIG_MAP;
  return parseLines(text, 'file', (line) => [parseLine(line, delimiter, folder)], {
    delimiter,
    templates,
  });
}

/**
 * Parses a list of files or variables line by line, and checks it for duplicates and for its length.
 * @param parse is called for each line that is neither empty nor a comment, and throws a LineError if it is invalid
 */
export function parseLines(
  text: string,
  noun: 'file' | 'variable',
  parse: (line: string) => readonly SecretFile[],
  { delimiter = '{{', templates = TEMPLATES_CONFIG_MAP } = {},
): ParsedSecrets {
  const files: SecretFile[] = [];
  const problems: ParsedSecrets['problems'][number][] = [];
  const lines = text.split(/\r?\n/);
  const spans = multilineTemplates(delimiter === '{{' ? lines : []);
  let last = -1;
  for (const [index, raw] of lines.entries()) {
    const trimmed = raw.trim();
    if (index <= last || trimmed === '' || trimmed.startsWith('#')) continue;
    last = spans.get(index) ?? index;
    const line = index + 1;
    const reportConflict = (message: string) =>
      problems.push({ problem: `line ${line}: ${message}`, line, isConflict: true });
    try {
      if (last > index) {
        throw new LineError(
          `the template spans several lines: write it on one line, or move it to ${templates} to get a file`,
        );
      }
      for (const file of parse(raw.trimEnd())) {
        const other = files.find(({ path }) => overlap(path, file.path))?.path;
        if (other !== undefined) {
          reportConflict(`the ${noun} ${file.path} is a duplicate: another line writes ${other}`);
          break;
        }
        files.push(file);
      }
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      problems.push({ problem: `line ${line}: ${error.message}`, line, mistake: error.mistake });
    }
    if (files.length + problems.length > MAX_LINES) {
      reportConflict(`there are more than ${MAX_LINES} ${noun}s`);
      break;
    }
  }
  return { files: files.slice(0, MAX_LINES), problems };
}

export class LineError extends Error {
  readonly mistake: Mistake | undefined;

  constructor(message: string, mistake?: Mistake) {
    super(message);
    this.mistake = mistake;
  }
}

/**
 * Parses one line of the form `FILE [OPTIONS] = SOURCE`, where the source is a Vault path or a template.
 * @param folder leave it out if the line names a variable or a key, for which no name is reserved
 * @param defaultField the field to use if the path is not followed by `#FIELD`
 * @throws LineError
 */
export function parseLine(
  line: string,
  delimiter: string,
  folder: OutputFolder = { ...CREDENTIALS_FOLDER, reserved: [] },
  defaultField?: string,
): SecretFile {
  const { file: name = '', options = '', source = '' } = LINE.exec(cleanText(line))?.groups ?? {};
  const file = cleanText(name);
  if (file === '' || source === '') {
    throw new LineError(`write FILE = PATH, such as db.json = ${EXAMPLE_FOLDER}db`);
  }
  if (FOLDED_LINES.test(source.replace(QUOTED_ARGUMENT, ''))) throw new LineError(FOLDED_MESSAGE);
  const problem = STRAY_QUOTE.test(file) ? 'has a stray quote' : fileProblem(file, folder);
  if (problem !== undefined) throw new LineError(`the file ${sanitize(file)} ${problem}`);
  const { mode, ...sourceOptions } = parseOptions(options);
  if (!source.includes(delimiter)) {
    const variable = unexpandedVariable(line);
    if (variable !== undefined) {
      throw new LineError(`define the variable ${variable} before VAULT_SECRETS in the same list`);
    }
    return {
      path: file,
      mode,
      source: parseSource(source, sourceOptions, file, defaultField),
    };
  }
  if (FOLDED_AFTER_TEMPLATE.some((pattern) => pattern.test(source)))
    throw new LineError(FOLDED_MESSAGE);
  if (file.endsWith('/'))
    throw new LineError('a directory requires a path in Vault, not a template');
  if (sourceOptions.base64 || sourceOptions.optional || sourceOptions.only !== undefined) {
    throw new LineError('a template accepts no option except a file mode');
  }
  return { path: file, mode, source: { kind: 'template', text: source } };
}

/** Returns why a file must not be written at this path, or undefined if the path is allowed. */
export function fileProblem(
  path: string,
  { setting, reserved } = CREDENTIALS_FOLDER,
): string | undefined {
  if (path.startsWith('/')) return `is absolute: name it relative to ${setting}`;
  const [first = '', ...others] = path.replace(/\/$/, '').split('/');
  if (reserved.includes(first)) return 'has the name of a file that the init container writes';
  const isValid = isFileName(first) && others.every(isFileName);
  return isValid ? undefined : 'has a part that cannot be the name of a file';
}

/**
 * Whether a name is valid as one path segment. Names that start with two dots, such as `..data`, are reserved for the
 * folders and symlinks with which files are replaced atomically.
 */
export function isFileName(name: string): boolean {
  const isPlain = !/[/\p{Cc}]/u.test(name) && name !== '.' && !name.startsWith('..');
  return name !== '' && isPlain && Buffer.byteLength(name) <= 255;
}

/** Whether two paths are equal, or one is a folder that contains the other. */
export function overlap(first: string, second: string): boolean {
  const asFolder = (path: string) => `${path.replace(/\/$/, '')}/`;
  return (
    asFolder(first).startsWith(asFolder(second)) || asFolder(second).startsWith(asFolder(first))
  );
}

type Options = Pick<SecretSource, 'only' | 'base64' | 'optional'>;

function parseOptions(text: string): Options & Pick<SecretFile, 'mode'> {
  const words: string[] = text.match(/\S+/g) ?? [];
  let mode: number | undefined;
  let only: string[] | undefined;
  for (const word of words) {
    if (word.startsWith('only=')) only = word.slice(5).split(',').filter(Boolean);
    else if (word !== 'base64' && word !== 'optional') mode = parseMode(word);
    if (only?.length === 0) throw new LineError('only= names no field: write only=A,B');
  }
  return { mode, only, base64: words.includes('base64'), optional: words.includes('optional') };
}

function parseMode(word: string): number {
  if (!/^0?[0-7]{3}$/.test(word)) {
    const known = 'an octal mode, base64, optional and only=A,B';
    throw new LineError(`the option ${sanitize(word)} is unknown: the options are ${known}`);
  }
  const mode = Number.parseInt(word, 8);
  if (isAllowedMode(mode)) return mode;
  throw new LineError(`the mode ${word} is not within 0664 and readable by the file's owner`);
}

function parseSource(
  text: string,
  options: Options,
  name: string,
  defaultField: string | undefined,
): SecretSource {
  const [target = '', ...words] = cleanText(text).match(WORD) ?? [];
  const {
    rawPath = '',
    query = '',
    field = defaultField,
  } = TARGET.exec(cleanText(target))?.groups ?? {};
  const path = trimSlashes(cleanText(rawPath));
  if (!path.includes('/')) {
    // The error does not quote the text, because it may be an argument that contains a password.
    throw new LineError(`= must be followed by a Vault path, such as ${EXAMPLE_FOLDER}db`, {
      kind: 'line-without-path',
      name,
    });
  }
  const request = { path, query, args: parseArguments(path, words), ...slashOf(rawPath) };
  const problem = requestProblem(request);
  if (problem !== undefined) throw new LineError(problem);
  if (words.length > 0 && query !== '')
    throw new LineError('a path cannot have both arguments and a query');
  if (field === undefined && options.base64) {
    throw new LineError('base64 decodes a single field: add #FIELD to the path');
  }
  if (field !== undefined && (name.endsWith('/') || options.only !== undefined)) {
    throw new LineError(
      'a single field cannot be combined with a directory or only=: leave out #FIELD',
    );
  }
  return { kind: 'secret', request, field: field && cleanText(field), ...options };
}

function parseArguments(path: string, words: readonly string[]): SecretRequest['args'] {
  if (words.length === 0) return undefined;
  if (isRelative(path) && words.includes('=')) throw new LineError(FOLDED_MESSAGE);
  const pairs = words.map((word) => {
    const [, name, value = ''] = /^([^=]+)=(.*)$/.exec(word) ?? [];
    if (name === undefined) {
      throw new LineError(
        word.startsWith('#')
          ? 'a comment needs its own line, and #FIELD follows the path without a space'
          : 'arguments after the path must have the form NAME=VALUE; for a space in the name of a field, use a template with index',
      );
    }
    // Detect an argument that is really the next line, `FILE=PATH`, which YAML has folded onto this one.
    const isFileAndPath = /[./-]/.test(name) && value.includes('/');
    const isSameMount = value.startsWith(path.slice(0, path.indexOf('/') + 1));
    // An ARN, a URL or a ciphertext has a colon before its first slash, and a quoted value is taken literally.
    const mayBePath = !/^[^/]*:|^["']/.test(value);
    if (mayBePath && (isFileAndPath || isSameMount || looksLikeKv(value)))
      throw new LineError(FOLDED_MESSAGE);
    return [name, cleanText(value)];
  });
  return Object.fromEntries(pairs);
}

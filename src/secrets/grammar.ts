import { sanitize } from '../base/sanitize.ts';
import { cleanText, unexpandedVariable } from '../base/user-text.ts';
import { isAllowedMode } from '../init/variables.ts';
import {
  looksLikeKv,
  type RequestedSecret,
  requestProblem,
  type SecretRequest,
} from './request.ts';

/** One line of `VAULT_SECRETS`: a file, or a folder of files, and what goes into it. */
export interface SecretFile {
  /** Relative to the credentials' folder, such as `db.json` or `db/` for a folder. */
  readonly path: string;
  /** Octal, as chmod takes it; undefined for CREDENTIALS_MODE. */
  readonly mode: number | undefined;
  readonly source: SecretSource | { readonly kind: 'template'; readonly text: string };
}

/** Fields of one answer from Vault. The file of a missing optional secret is left out. */
export interface SecretSource extends RequestedSecret {
  readonly kind: 'secret';
  /** A field's name, or a JSON pointer if it begins with `/`; undefined for all fields. */
  readonly field: string | undefined;
  /** The only fields to write; undefined for all. */
  readonly only: readonly string[] | undefined;
  readonly base64: boolean;
}

export interface ParsedSecrets {
  readonly files: readonly SecretFile[];
  /** Each begins with the number of its line. */
  readonly problems: readonly string[];
}

export const MAX_LINES = 100;
/** Files that the init container writes itself. */
const RESERVED: readonly string[] = [
  'vault-token',
  'vault-secret-id',
  'vault-wrapped-secret-id',
  'ca.crt',
];
const LINE = /^(?<file>[^\s=[\]]+)\s*(?:\[(?<options>[^\]]*)\])?\s*=\s*(?<source>.*)$/;
const TARGET = /^(?<written>[^?#]*)(?:\?(?<query>[^#]*))?(?:#(?<field>.+))?$/;
/** NAME="a value with spaces", or anything up to the next space. */
const WORD = /\w+=(?:"[^"]*"|'[^']*')(?!\S)|\S+/g;
/** A path and then another `FILE = `, or `FILE = ` and a path after a template. */
const NEXT_LINE = /^[\w-]+\/\S+ (?:\S+ )+= | = [\w-]+\/(?:data|creds|issue)\//;
/** After a template: `NAME = ` and a path, or the name of a variable or file and a template that reads its own secret. */
const AFTER_TEMPLATE = [
  /\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+\/[^\s#{]+#\w|= +[\w-]+\/[\w-]+\/)/,
  /\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) /,
];
const QUOTED_ARGUMENT = / \w+=(?:"[^"]*"|'[^']*')(?!\S)/g;
const STRAY_QUOTE = /^["'`“‘]|["'`”’]$/;
const FOLDED =
  'this looks like several lines in one: give each file its own line, and in YAML write | instead of >';

/**
 * Reads the text of `VAULT_SECRETS`, and reports the problems of all lines.
 * @param delimiter what begins an action of a template, such as `{{`
 */
export function parseSecrets(text: string, delimiter: string, reserved = RESERVED): ParsedSecrets {
  return parseLines(text, 'file', (line) => [parseLine(line, delimiter, reserved)]);
}

/** @param parse gets each line that is neither empty nor a comment, and throws a LineError for a mistake */
export function parseLines(
  text: string,
  noun: 'file' | 'variable',
  parse: (line: string) => readonly SecretFile[],
): ParsedSecrets {
  const files: SecretFile[] = [];
  const problems: string[] = [];
  for (const [index, raw] of text.split(/\r?\n/).entries()) {
    const trimmed = raw.trim();
    if (trimmed === '' || trimmed.startsWith('#')) continue;
    try {
      for (const file of parse(raw.trimEnd())) {
        const other = files.find(({ path }) => overlap(path, file.path))?.path;
        if (other !== undefined) {
          throw new LineError(
            `the ${noun} ${file.path} is a duplicate: another line writes ${other}`,
          );
        }
        files.push(file);
      }
    } catch (error) {
      if (!(error instanceof LineError)) throw error;
      problems.push(`line ${index + 1}: ${error.message}`);
    }
    if (files.length + problems.length > MAX_LINES) {
      problems.push(`line ${index + 1}: there are more than ${MAX_LINES} ${noun}s`);
      break;
    }
  }
  return { files: files.slice(0, MAX_LINES), problems };
}

export class LineError extends Error {}

/**
 * @param defaultField if the path is not followed by `#FIELD`
 * @throws LineError
 */
export function parseLine(
  line: string,
  delimiter: string,
  reserved: readonly string[],
  defaultField?: string,
): SecretFile {
  const { file: name = '', options = '', source = '' } = LINE.exec(cleanText(line))?.groups ?? {};
  const file = cleanText(name);
  if (file === '' || source === '') {
    throw new LineError('write FILE = PATH, such as db.json = database/creds/shop');
  }
  if (NEXT_LINE.test(source.replace(QUOTED_ARGUMENT, ''))) throw new LineError(FOLDED);
  const problem = STRAY_QUOTE.test(file) ? 'has a stray quote' : fileProblem(file, reserved);
  if (problem !== undefined) throw new LineError(`the file ${sanitize(file)} ${problem}`);
  const { mode, ...rest } = parseOptions(options);
  if (!source.includes(delimiter)) {
    const variable = unexpandedVariable(line);
    if (variable !== undefined) {
      throw new LineError(`define the variable ${variable} before VAULT_SECRETS in the same list`);
    }
    return {
      path: file,
      mode,
      source: parseSource(source, rest, file.endsWith('/'), defaultField),
    };
  }
  if (AFTER_TEMPLATE.some((next) => next.test(source))) throw new LineError(FOLDED);
  if (file.endsWith('/')) throw new LineError('a folder takes a path in Vault, not a template');
  if (rest.base64 || rest.optional || rest.only !== undefined) {
    throw new LineError('a template takes no option but a mode');
  }
  return { path: file, mode, source: { kind: 'template', text: source } };
}

/** Why a file of this name must not be written; undefined if it may be. */
export function fileProblem(path: string, reserved = RESERVED): string | undefined {
  if (path.startsWith('/')) return 'is absolute: name it relative to CREDENTIALS_PATH';
  const [first = '', ...others] = path.replace(/\/$/, '').split('/');
  if (reserved.includes(first)) return 'has the name of a file that the init container writes';
  const isGood = isFileName(first) && others.every(isFileName);
  return isGood ? undefined : 'has a part that cannot be the name of a file';
}

/** `..data` and other names with two dots in front hold the sets of files. */
export function isFileName(name: string): boolean {
  const isPlain = !/[/\p{Cc}]/u.test(name) && name !== '.' && !name.startsWith('..');
  return name !== '' && isPlain && Buffer.byteLength(name) <= 255;
}

/** Whether one is the other, or a folder with the other in it. */
export function overlap(one: string, other: string): boolean {
  const asFolder = (path: string) => `${path.replace(/\/$/, '')}/`;
  return asFolder(one).startsWith(asFolder(other)) || asFolder(other).startsWith(asFolder(one));
}

type Options = Pick<SecretSource, 'only' | 'base64' | 'optional'>;

function parseOptions(text: string): Options & Pick<SecretFile, 'mode'> {
  const words: string[] = text.match(/\S+/g) ?? [];
  let mode: number | undefined;
  let only: string[] | undefined;
  for (const word of words) {
    if (word.startsWith('only=')) only = word.slice(5).split(',').filter(Boolean);
    else if (word !== 'base64' && word !== 'optional') mode = modeOf(word);
    if (only?.length === 0) throw new LineError('only= names no field: write only=A,B');
  }
  return { mode, only, base64: words.includes('base64'), optional: words.includes('optional') };
}

function modeOf(word: string): number {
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
  isFolder: boolean,
  defaultField: string | undefined,
): SecretSource {
  const [target = '', ...words] = cleanText(text).match(WORD) ?? [];
  const {
    written = '',
    query = '',
    field = defaultField,
  } = TARGET.exec(cleanText(target))?.groups ?? {};
  const path = cleanText(written).replace(/^\/+|\/+$/g, '');
  if (!path.includes('/')) {
    // The text is not repeated: it may be an argument, and so a password.
    throw new LineError('= must be followed by a Vault path, such as secret/data/shop');
  }
  const request = { path, query, args: argumentsOf(path, words) };
  const problem = requestProblem(request);
  if (problem !== undefined) throw new LineError(problem);
  if (words.length > 0 && query !== '')
    throw new LineError('a path cannot have both arguments and a query');
  if (field === undefined && options.base64) {
    throw new LineError('base64 decodes a single field: add #FIELD to the path');
  }
  if (field !== undefined && (isFolder || options.only !== undefined)) {
    throw new LineError('a folder, and only=, take all fields: leave out #FIELD');
  }
  return { kind: 'secret', request, field: field && cleanText(field), ...options };
}

function argumentsOf(path: string, words: readonly string[]): SecretRequest['args'] {
  if (words.length === 0) return undefined;
  const pairs = words.map((word) => {
    const [, name, value = ''] = /^([^=]+)=(.*)$/.exec(word) ?? [];
    if (name === undefined) {
      throw new LineError(
        'arguments after the path must have the form NAME=VALUE; for a space in the name of a field, use a template with index',
      );
    }
    const isFileAndPath = /[./-]/.test(name) && value.includes('/');
    const isSameMount = value.startsWith(path.slice(0, path.indexOf('/') + 1));
    // An ARN, a URL or a ciphertext has a colon before its first slash, and a quoted value is meant as it is.
    const mayBePath = !/^[^/]*:|^["']/.test(value);
    if (mayBePath && (isFileAndPath || isSameMount || looksLikeKv(value)))
      throw new LineError(FOLDED);
    return [name, cleanText(value)];
  });
  return Object.fromEntries(pairs);
}

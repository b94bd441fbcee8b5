import { sanitize } from '../base/sanitize.ts';
import { isFileName, type SecretSource } from './grammar.ts';

/** A secret's fields, as Vault's JSON has them. */
export type SecretData = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is SecretData {
  return typeof value === 'object' && value !== null;
}

/** A file to write, below the credentials' folder. */
export interface RenderedFile {
  readonly path: string;
  readonly mode: number | undefined;
  readonly content: string | Buffer;
}

/** A secret lacks a field, or has one that the file cannot hold. The message contains no value. */
export class UnusableSecretError extends Error {
  override readonly name = 'UnusableSecretError';
}

/**
 * The files of one line: a single one, or one for each field if `path` names a folder.
 * @throws UnusableSecretError
 */
export function renderSecret(
  path: string,
  mode: number | undefined,
  { field, only, base64 }: SecretSource,
  data: SecretData,
): RenderedFile[] {
  if (field !== undefined) {
    const text = fileText(field, fieldOf({ ...fullChainOf(data), ...data }, field));
    return [{ path, mode, content: base64 ? decode(text, field) : text }];
  }
  const fields = only === undefined ? data : pick(data, only);
  if (!path.endsWith('/')) {
    const format = FORMATS[/\.(?:env|ya?ml|properties)$/.exec(path)?.[0] ?? ''] ?? json;
    return [{ path, mode, content: format(fields, only !== undefined) }];
  }
  return Object.entries(fields).map(([name, value]) => {
    if (!isFileName(name)) throw unusable(name, 'cannot be the name of a file');
    return { path: `${path}${name}`, mode, content: fileText(name, value) };
  });
}

/** `#full_chain`: a certificate and then its CAs, as TLS servers read them. */
function fullChainOf({ certificate, issuing_ca, ca_chain }: SecretData): SecretData {
  const all = [certificate, ca_chain ?? issuing_ca].flat().join('\n');
  const pems = all.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  return pems === null ? {} : { full_chain: [...new Set(pems)] };
}

/** A value as a whole file. The chains of the PKI engine become PEM, and other lists stay JSON. */
function fileText(field: string, value: unknown): string {
  if (field !== 'ca_chain' && field !== 'full_chain') return bareText(value);
  const isPem = (item: unknown) => typeof item === 'string' && item.startsWith('-----BEGIN ');
  if (!Array.isArray(value) || value.length === 0 || !value.every(isPem)) return bareText(value);
  return value.map((pem: string) => `${pem.trimEnd()}\n`).join('');
}

function json(data: SecretData): string {
  return JSON.stringify(data);
}

type Format = (data: SecretData, isChosen: boolean) => string;

const FORMATS: Readonly<Record<string, Format>> = {
  '.env': (data, isChosen) => lines(data, (name, text) => environmentLine(name, text, isChosen)),
  '.yaml': yaml,
  '.yml': yaml,
  '.properties': (data) =>
    lines(data, (name, text) => {
      const key = escapeAscii(name, /[\\:=#! ]/g);
      return `${key}=${escapeAscii(text, /\\|^ /g)}`;
    }),
};

/** JSON strings are YAML strings once they are ASCII: YAML has more line breaks than JSON. */
function yaml(data: SecretData): string {
  const ascii = (value: unknown) => JSON.stringify(value).replace(/[^ -~]/gu, unicodeEscape);
  return Object.entries(data)
    .map(([name, value]) => `${ascii(name)}: ${ascii(value)}\n`)
    .join('');
}

function lines(data: SecretData, line: (name: string, text: string) => string): string {
  return Object.entries(data)
    .map(([name, value]) => `${line(name, bareText(value))}\n`)
    .join('');
}

/**
 * Variables by which a program loads or runs other code. Who may write the secret must not get
 * into the app by adding one.
 */
const RUNS_CODE =
  /^(?:PATH|LD_.*|BASH_ENV|NODE_OPTIONS|NODE_PATH|PYTHON(?:PATH|HOME|STARTUP)|PERL5(?:OPT|LIB|DB)|RUBY(?:OPT|LIB)|.*JAVA_.*OPTIONS|GIT_(?:SSH|EXEC|CONFIG).*)$/;

/** A line that a shell and Node's `--env-file` read alike. */
function environmentLine(name: string, text: string, isChosen: boolean): string {
  if (!/^[A-Za-z_]\w*$/.test(name)) throw unusable(name, 'cannot be the name of a variable');
  if (!isChosen && RUNS_CODE.test(name)) {
    throw unusable(name, 'can make the app run other code: choose the fields with [only=A,B]');
  }
  if (/^[\w@%+:,./-]*$/.test(text)) return `${name}=${text}`;
  if (!/['\r\0]/.test(text)) return `${name}='${text}'`;
  if (!/["$`\\\r\0]/.test(text)) return `${name}="${text}"`;
  throw unusable(
    name,
    'has quotes or a carriage return that no .env file can hold: write a .json file',
  );
}

/** Java escapes each half of a surrogate pair, which YAML forbids. */
function escapeAscii(text: string, special: RegExp): string {
  return text.replace(special, '\\$&').replace(/[^ -~]/g, unicodeEscape);
}

function unicodeEscape(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16);
  return hex.length > 4 ? `\\U${hex.padStart(8, '0')}` : `\\u${hex.padStart(4, '0')}`;
}

/** The value alone, without a line end; JSON for a list or an object. */
function bareText(value: unknown): string {
  if (typeof value === 'string') return value;
  return value === null ? '' : JSON.stringify(value);
}

function pick(data: SecretData, names: readonly string[]): SecretData {
  return Object.fromEntries(names.map((name) => [name, fieldOf(data, name)]));
}

/** @param field a name, or a JSON pointer (RFC 6901) */
function fieldOf(data: SecretData, field: string): unknown {
  const steps = field.startsWith('/')
    ? field
        .slice(1)
        .split('/')
        .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'))
    : [field];
  let value: unknown = data;
  for (const step of steps) {
    if (!isObject(value) || !Object.hasOwn(value, step)) {
      throw unusable(field, 'is not in the secret');
    }
    value = value[step];
  }
  return value;
}

function decode(text: string, field: string): Buffer {
  const compact = text.replace(/\s/g, '');
  if (!/^[\w+/-]*={0,2}$/.test(compact)) throw unusable(field, 'is not base64');
  return Buffer.from(compact, 'base64');
}

function unusable(field: string, problem: string): UnusableSecretError {
  return new UnusableSecretError(`the field ${sanitize(field)} ${problem}`);
}

import { isUtf8 } from 'node:buffer';
import type { Fields } from '../base/json.ts';
import { nearestName } from '../base/nearest-name.ts';
import { sanitize } from '../base/sanitize.ts';
import { InitError } from '../wire/termination.ts';
import { isFileName, type SecretSource } from './grammar.ts';
import { unicodeEscape } from './template/format.ts';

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

/** Repeats only a name like the one that was asked for: the others may say too much about the secret. */
export class MissingFieldError extends UnusableSecretError {
  /** The field that was probably meant; sanitised. */
  readonly meant: string | undefined;

  constructor(field: string, near: string | undefined) {
    const meant = near && sanitize(near);
    super(`the field ${sanitize(field)} is not in the secret${meant ? `, but ${meant} is` : ''}`);
    this.meant = meant;
  }
}

/**
 * The files of one line: a single one, or one for each field if `path` names a folder.
 * @throws UnusableSecretError
 */
export function renderSecret(
  path: string,
  mode: number | undefined,
  { field, only, base64 }: SecretSource,
  data: Fields,
): RenderedFile[] {
  if (field !== undefined) {
    const text = fileText(field, fieldOf({ ...fullChainOf(data), ...data }, field));
    return [{ path, mode, content: base64 ? decode(text, field) : text }];
  }
  const fields = only === undefined ? data : pick(data, only);
  if (!path.endsWith('/'))
    return [{ path, mode, content: fileOf(path, fields, only !== undefined) }];
  return Object.entries(fields).map(([name, value]) => {
    if (!isFileName(name)) throw unusable(name, 'cannot be the name of a file');
    return { path: `${path}${name}`, mode, content: fileText(name, value) };
  });
}

/** `#full_chain`: a certificate and then its CAs, as TLS servers read them. */
function fullChainOf({ certificate, issuing_ca, ca_chain }: Fields): Fields {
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

/** All fields, in the format that the file's name stands for. */
function fileOf(path: string, data: Fields, isChosen: boolean): string {
  const lines = (line: (name: string, value: unknown) => string) =>
    Object.entries(data)
      .map(([name, value]) => `${line(name, value)}\n`)
      .join('');
  if (/\.ya?ml$/.test(path)) return lines(yamlLine);
  if (path.endsWith('.properties')) return lines(propertiesLine);
  if (!path.endsWith('.env')) return JSON.stringify(data);
  return lines((name, value) => environmentLine(name, bareText(value), isChosen));
}

/** JSON strings are YAML strings once they are ASCII: YAML has more line breaks than JSON. */
function yamlLine(name: string, value: unknown): string {
  return `${JSON.stringify(name)}: ${JSON.stringify(value)}`.replace(/[^ -~]/gu, unicodeEscape);
}

/** Java escapes each half of a surrogate pair, which YAML forbids. */
function propertiesLine(name: string, value: unknown): string {
  const key = name.replace(/[\\:=#! ]/g, '\\$&');
  const text = bareText(value).replace(/\\|^ /g, '\\$&');
  return `${key}=${text}`.replace(/[^ -~]/g, unicodeEscape);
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
  const problem = 'has quotes or a carriage return that no .env file can hold';
  throw unusable(name, `${problem}: write a .json file`);
}

/** The value alone, without a line end; JSON for a list or an object. */
function bareText(value: unknown): string {
  if (typeof value === 'string') return value;
  return value === null ? '' : JSON.stringify(value);
}

function pick(data: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(names.map((name) => [name, fieldOf(data, name)]));
}

/** @param field a name, or a JSON pointer (RFC 6901) */
function fieldOf(data: Fields, field: string): unknown {
  const unescaped = (step: string) => step.replaceAll('~1', '/').replaceAll('~0', '~');
  const steps = field.startsWith('/') ? field.slice(1).split('/').map(unescaped) : [field];
  let value: unknown = data;
  for (const step of steps) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, step)) {
      throw new MissingFieldError(field, nearestName(field, Object.keys(data)));
    }
    value = Reflect.get(value, step);
  }
  return value;
}

function decode(text: string, field: string): Buffer {
  const compact = text.replace(/\s/g, '');
  // Node would drop a last character that stands alone, which only a value that was cut off can have.
  const isCut = compact.replace(/=+$/, '').length % 4 === 1;
  if (isCut || !/^[\w+/-]*={0,2}$/.test(compact)) throw unusable(field, 'is not base64');
  return Buffer.from(compact, 'base64');
}

function unusable(field: string, problem: string): UnusableSecretError {
  return new UnusableSecretError(`the field ${sanitize(field)} ${problem}`);
}

/** The kubelet reads lines of up to 64 KiB, including the name. */
const LARGEST_VALUE = 63 * 1024;

/** @throws InitError if the kubelet would not read the variable's value as it is */
export function kubeletLine({ path: name, content }: RenderedFile): string {
  const bytes = Buffer.from(content);
  const problem = valueProblem(bytes);
  if (problem === undefined) return `${name}='${bytes.toString()}'\n`;
  const advice = 'change the secret, or ask for a file with vault-secrets';
  const message = `the value of ${name} has ${problem}, which the kubelet cannot put into a variable`;
  throw new InitError('secret-unusable', `${message}: ${advice}`);
}

/** The kubelet's format has no escapes, and drops a carriage return at the end of a line. */
function valueProblem(bytes: Buffer): string | undefined {
  if (bytes.length > LARGEST_VALUE) return 'more than 63 KiB';
  if (bytes.includes(0) || !isUtf8(bytes)) return 'binary data';
  if (bytes.includes("'")) return 'a single quote';
  return bytes.includes('\r\n') ? 'Windows line endings' : undefined;
}

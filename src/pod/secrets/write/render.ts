/** Turns the fields of a secret into the content of files: a single value, JSON, YAML, .properties or .env. */

import { isUtf8 } from 'node:buffer';
import type { Fields } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { diagnose } from '../../../shared/wire/diagnosis.ts';
import type { MistakeKind } from '../../../shared/wire/mistakes.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import { isFileName, type SecretSource } from '../plan/grammar.ts';
import { unicodeEscape } from '../template/format.ts';

/** A file to write. Its path is relative to CREDENTIALS_PATH. */
export interface RenderedFile {
  readonly path: string;
  readonly mode: number | undefined;
  readonly content: string | Buffer;
}

/**
 * Thrown if a secret lacks a field, or has one that the file's format cannot hold. The message never contains a value.
 */
export class UnusableSecretError extends Error {
  override readonly name = 'UnusableSecretError';
}

export class MissingFieldError extends UnusableSecretError {
  readonly field: string;
  readonly isNull: boolean;

  constructor(field: string, isNull = false) {
    super(`the field ${sanitize(field)} is ${isNull ? 'null' : 'not'} in the secret`);
    this.field = field;
    this.isNull = isNull;
  }
}

/**
 * Renders the files that one line of the pod's settings, such as `NAME = PATH#FIELD`, asks for: a single file, or one
 * file for each field if `path` is a folder.
 * @throws UnusableSecretError
 */
export function renderSecret(
  path: string,
  mode: number | undefined,
  { field, only, base64, format = formatField, acceptsNull = false }: SecretSource,
  data: Fields,
): RenderedFile[] {
  if (field !== undefined) {
    const text = format(field, fieldOf({ ...fullChainOf(data), ...data }, field, acceptsNull));
    return [{ path, mode, content: base64 ? decodeBase64(text, field) : text }];
  }
  const fields = only === undefined ? data : pick(data, only, acceptsNull || canHoldNull(path));
  if (!path.endsWith('/'))
    return [{ path, mode, content: formatFields(path, fields, only !== undefined) }];
  return Object.entries(fields).map(([name, value]) => {
    if (!isFileName(name)) throw nameError(name, 'file');
    return { path: `${path}${name}`, mode, content: formatField(name, value) };
  });
}

/** JSON and YAML have a null of their own. In the other formats, it would become an empty string. */
function canHoldNull(path: string): boolean {
  return !/(?:\/|\.env|\.properties)$/.test(path);
}

/** Builds the extra field `full_chain`: the certificate followed by its CAs, in the order that TLS servers expect. */
function fullChainOf({ certificate, issuing_ca, ca_chain }: Fields): Fields {
  const all = [certificate, ca_chain ?? issuing_ca].flat().join('\n');
  const pems = all.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  return pems === null ? {} : { full_chain: [...new Set(pems)] };
}

/** Renders one field as a whole file. Certificate chains of the PKI engine become PEM, and other lists become JSON. */
export function formatField(field: string, value: unknown): string {
  if (field !== 'ca_chain' && field !== 'full_chain') return plainText(value);
  const isPem = (item: unknown) => typeof item === 'string' && item.startsWith('-----BEGIN ');
  if (!Array.isArray(value) || value.length === 0 || !value.every(isPem)) return plainText(value);
  return value.map((pem: string) => `${pem.trimEnd()}\n`).join('');
}

/** Renders all fields in the format that the file's extension implies. The default is JSON. */
function formatFields(path: string, data: Fields, isSelectedByOnly: boolean): string {
  const lines = (line: (name: string, value: unknown) => string) =>
    Object.entries(data)
      .map(([name, value]) => `${line(name, value)}\n`)
      .join('');
  if (/\.ya?ml$/.test(path)) return lines(yamlLine);
  if (path.endsWith('.properties')) return lines(propertiesLine);
  if (!path.endsWith('.env')) return JSON.stringify(data);
  return lines((name, value) => environmentLine(name, plainText(value), isSelectedByOnly));
}

/** A JSON string is valid YAML once non-ASCII characters are escaped. YAML treats some of those as line breaks. */
function yamlLine(name: string, value: unknown): string {
  return `${JSON.stringify(name)}: ${JSON.stringify(value)}`.replace(/[^ -~]/gu, unicodeEscape);
}

/** Unlike YAML, Java expects each half of a surrogate pair to be escaped separately, so the pattern has no `u` flag. */
function propertiesLine(name: string, value: unknown): string {
  const key = name.replace(/[\\:=#! ]/g, '\\$&');
  const text = plainText(value).replace(/\\|^ /g, '\\$&');
  return `${key}=${text}`.replace(/[^ -~]/g, unicodeEscape);
}

/**
 * These variables make a program load or run other code. They are written only if `only=` names them, so that someone
 * who can write the secret cannot take over the app by adding a field.
 */
export const CODE_LOADING_VARIABLE =
  /^(?:PATH|LD_.*|BASH_ENV|NODE_OPTIONS|NODE_PATH|PYTHON(?:PATH|HOME|STARTUP)|PERL5(?:OPT|LIB|DB)|RUBY(?:OPT|LIB)|(?=.*JAVA_).*OPTIONS|GIT_(?:SSH|EXEC|CONFIG).*)$/;

/** Renders a `.env` line that a shell and Node's `--env-file` read in the same way. */
function environmentLine(name: string, text: string, isSelectedByOnly: boolean): string {
  if (!/^[A-Za-z_]\w*$/.test(name)) throw nameError(name, 'variable');
  if (!isSelectedByOnly && CODE_LOADING_VARIABLE.test(name)) {
    throw fieldError(name, 'can make the app run other code: choose the fields with [only=A,B]');
  }
  if (/^[\w@%+:,./-]*$/.test(text)) return `${name}=${text}`;
  if (!/['\r\0]/.test(text)) return `${name}='${text}'`;
  if (!/["$`\\\r\0]/.test(text)) return `${name}="${text}"`;
  const problem = 'has quotes, a carriage return or a NUL that no .env file can hold';
  throw fieldError(name, `${problem}: write a .json file`);
}

/** Returns a value without quotes or a trailing newline. A list or an object becomes JSON. */
function plainText(value: unknown): string {
  if (typeof value === 'string') return value;
  return value === null ? '' : JSON.stringify(value);
}

function pick(data: Fields, names: readonly string[], acceptsNull: boolean): Fields {
  return Object.fromEntries(names.map((name) => [name, fieldOf(data, name, acceptsNull)]));
}

/** @param field the name of a field, or a JSON pointer (RFC 6901) */
function fieldOf(data: Fields, field: string, acceptsNull: boolean): unknown {
  const unescaped = (step: string) => step.replaceAll('~1', '/').replaceAll('~0', '~');
  const steps = field.startsWith('/') ? field.slice(1).split('/').map(unescaped) : [field];
  let value: unknown = data;
  for (const step of steps) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, step)) {
      throw new MissingFieldError(field);
    }
    value = Reflect.get(value, step);
  }
  if (value === null && !acceptsNull) throw new MissingFieldError(field, true);
  return value;
}

function decodeBase64(text: string, field: string): Buffer {
  const compact = text.replace(/\s/g, '');
  // A single leftover character means that the value was truncated. Node would silently drop that character.
  const isTruncated = compact.replace(/(?<!=)=+$/, '').length % 4 === 1;
  if (isTruncated || !/^[\w+/-]*={0,2}$/.test(compact)) throw fieldError(field, 'is not base64');
  return Buffer.from(compact, 'base64');
}

function nameError(field: string, of: 'file' | 'variable'): UnusableSecretError {
  const remedy = 'rename it in Vault, or choose the other fields with [only=A,B]';
  return fieldError(field, `cannot be the name of a ${of}: ${remedy}`);
}

function fieldError(field: string, problem: string): UnusableSecretError {
  return new UnusableSecretError(`the field ${sanitize(field)} ${problem}`);
}

/** The kubelet reads lines of up to 64 KiB, including the name. */
const MAX_VALUE_BYTES = 63 * 1024;

/**
 * Renders a variable as a line of the env file from which the kubelet sets the app's variables (`fileKeyRef`).
 * @throws InitError if the kubelet would not read the value back unchanged
 */
export function kubeletLine({ path: name, content }: RenderedFile): string {
  const bytes = Buffer.from(content);
  const kind = valueProblem(bytes);
  if (kind === undefined) return `${name}='${bytes.toString()}'\n`;
  throw new InitError('secret-unusable', diagnose({ kind, name }));
}

/** The kubelet's format has no escapes, and drops a carriage return at the end of a line. */
function valueProblem(bytes: Buffer): MistakeKind | undefined {
  if (bytes.length > MAX_VALUE_BYTES) return 'value-too-large';
  if (bytes.includes(0) || !isUtf8(bytes)) return 'value-binary';
  if (bytes.includes("'")) return 'value-with-quote';
  return bytes.includes('\r\n') ? 'value-with-crlf' : undefined;
}

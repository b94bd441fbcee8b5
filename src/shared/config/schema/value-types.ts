import { isIP } from 'node:net';
import * as z from 'zod/mini';
import { parseGoDuration } from '../../base/duration.ts';
import { compileGlob, type Pattern, type WatchedNamespaces } from '../../base/pattern.ts';
import { Secret } from '../../base/secret.ts';
import { credentialProblem, isPem, parseBoolean } from '../../base/user-text.ts';
import { parseLayout } from '../../wire/namespace-folder.ts';
import {
  parseAuthMount,
  parseMountPath,
  parseServerName,
  readVaultAddress,
} from '../../wire/vault-address.ts';
import { compileGoRegex, compileWholeGoRegex } from '../go-regex.ts';
import { parsePort } from '../ports.ts';
import { InvalidValue } from './invalid-value.ts';

/** The schema of a single value. `title` names its type in the reference, such as `port`. */
export function value<T>(title: string, read: (text: string) => T | InvalidValue) {
  const result = z.transform((text: string): unknown =>
    text === '' ? new InvalidValue('is empty') : read(text),
  );
  const accepted = z.custom<T>((one) => !(one instanceof InvalidValue));
  return z.pipe(z.pipe(z.string(), result), accepted).check(z.meta({ title }));
}

/** Reads with `parse`, which returns undefined if the value is wrong in the way that `message` says. */
function reading<T>(title: string, parse: (text: string) => T | undefined, message: string) {
  return value(title, (text) => parse(text) ?? new InvalidValue(message, { text }));
}

function readLine(text: string): string | InvalidValue {
  if (!/\p{Cc}/u.test(text)) return text;
  return new InvalidValue('holds a line break or a control character', { text });
}

/** Single-line text. Numbers and booleans count as text, too. */
export const textLine = value('text', readLine);

/** The path of a file. */
export const file = value('file', (text) =>
  isPem(text) ? new InvalidValue('holds the content of a file, not its path') : readLine(text),
);

export const flag = reading('boolean', parseBoolean, 'is neither true nor false');

/** One of a few words, whatever its case. */
export function word<const T extends string>(words: readonly T[]) {
  return reading(
    words.map((word) => `\`${word}\``).join(', '),
    (text) => words.find((word) => word.toLowerCase() === text.toLowerCase()),
    `is not one of ${words.join(', ')}`,
  ).check(z.meta({ enum: words }));
}

export const port = reading('port', parsePort, 'is not a port, a whole number from 1 to 65535');

export const portOrOff = reading(
  'port',
  (text) => (text === '0' ? 0 : parsePort(text)),
  'is neither a port, a whole number from 1 to 65535, nor 0 for none',
);

export const countUpTo1000 = reading(
  '1 to 1000',
  (text) => {
    const number = Number(text);
    return Number.isInteger(number) && number >= 1 && number <= 1_000 ? number : undefined;
  },
  'is not a whole number from 1 to 1000',
);

export const ipAddress = value('IP address', (text) => {
  const address = text.replace(/^\[(.*)\]$/, '$1');
  return isIP(address) === 0 ? new InvalidValue('is not an IP address', { text }) : address;
});

/** A credential. Messages never show it. */
export const secret = value('text', (text) => {
  const problem = credentialProblem(text);
  return problem === undefined ? new Secret(text) : new InvalidValue(problem);
});

function readName(text: string): string | InvalidValue {
  const name = text.toLowerCase();
  if (/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name)) return name;
  const message = 'is not a Kubernetes name (letters, digits and `-` inside, 63 at most)';
  return new InvalidValue(message, { text });
}

/** The name of a namespace or Service (RFC 1123 label). Converted to lower case. */
export const kubernetesName = value('name', readName);

export const nameOrAll = value('name', (text) => (text === '*' ? text : readName(text)));

/** A namespace's name, or its start and a `*`, which is the only pattern that Vault's policies know. */
export const nameOrPrefix = value('name', (text) =>
  /^[a-z0-9-]*\*$/.test(text) ? text : readName(text),
);

/** Go's time.Duration ends at 2^63 ns. */
const MAX_MS = 2 ** 63 / 1e6;

/** Parses a Go duration, or a number of seconds, to milliseconds. */
export function durationOfAtLeast(seconds: number) {
  const tooShort = `is shorter than ${seconds === 1 ? 'a second' : `${seconds} seconds`}`;
  return value('duration', (text) => {
    const ms = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 1_000 : parseGoDuration(text);
    const message = 'is not a duration: a Go duration such as 90s or 1h30m, or seconds as a number';
    if (ms === undefined) return new InvalidValue(message, { text });
    if (ms <= 0) return new InvalidValue('is not positive', { text });
    if (ms < seconds * 1_000) return new InvalidValue(tooShort, { text });
    return ms > MAX_MS ? new InvalidValue('is too long', { text }) : ms;
  });
}

export const vaultAddress = value('URL', (text) => {
  const address = readVaultAddress(text);
  if ('text' in address) return address;
  const mayHoldPassword = text.includes('@');
  return new InvalidValue(address.message, mayHoldPassword ? {} : { text, meant: address.meant });
});

/** A mount or a namespace in Vault, without leading and trailing slashes. */
export const vaultPath = reading(
  'mount',
  parseMountPath,
  'is not a path in Vault such as pki or team/pki',
);

/** Where the namespaces' folders are. */
export const folderLayout = reading(
  'path',
  parseLayout,
  'is not a folder such as secret/apps, or a path with {namespace} as one whole part after the mount',
);

/** A secret, or with `/*` at its end a folder. */
export const grantedPath = reading(
  'path',
  (text) => {
    const path = parseMountPath(text.replace(/\/\*$/, ''));
    return path !== undefined && text.endsWith('/*') ? `${path}/*` : path;
  },
  'is not a path in Vault such as secret/shared/mail or secret/shared/*',
);

/** A name that a certificate can have. */
export const hostName = reading(
  'name',
  parseServerName,
  'is not a host name without a scheme and a port',
);

/** The mount of an auth method. It may begin with `auth/`. */
export const authMount = reading(
  'mount',
  parseAuthMount,
  'is not the path of an auth method such as approle',
);

/** The name of one policy. Converted to lower case, as Vault stores it. */
export const policyName = reading(
  'name',
  (text) => (/^[\w./-]+$/.test(text) ? text.toLowerCase() : undefined),
  'is not the name of one policy (letters, digits, `_`, `.`, `/`, `-`)',
);

/** A SHA-256 fingerprint with or without colons. Converted to lower-case hex. */
export const fingerprint = reading(
  'fingerprint',
  // `openssl x509 -fingerprint` prints a name before it.
  (text) => /^[0-9a-f]{64}$/.exec(text.replace(/^.*=|:/g, '').toLowerCase())?.[0],
  'is not a SHA-256 fingerprint (64 hexadecimal digits)',
);

const NO_REGEX = 'has no regular expression after the ~';
const REGEX = '~^(staging|default)$';

/**
 * A name, a glob, or `~` and a regular expression. As in the original kubernetes-vault, the
 * expression is not anchored and ignores case.
 */
export const watchedNamespace = value('name', (text): WatchedNamespaces | InvalidValue => {
  if (text.startsWith('~')) return unanchoredPattern(text);
  if (/[\^$|()\\]/.test(text)) {
    const message = 'needs a ~ before it if it is a regular expression';
    return new InvalidValue(message, { text, example: REGEX });
  }
  // `**name**` is bold text that was copied, and would match more than the name.
  if (!/[*?]/.test(text) || text.includes('**')) {
    const name = readName(text);
    return name instanceof InvalidValue ? name : { kind: 'one', name };
  }
  const glob = readNamespaceGlob(text.toLowerCase());
  return glob instanceof InvalidValue ? glob : { kind: 'matching', regex: glob.matches };
});

function unanchoredPattern(text: string): WatchedNamespaces | InvalidValue {
  if (text === '~') return new InvalidValue(NO_REGEX, { example: '"~.*"' });
  const compiled = compileGoRegex(text.slice(1));
  if (typeof compiled === 'string') return unusable(text, compiled, REGEX);
  return { kind: 'matching', regex: compiled };
}

function globOver(allowed: RegExp, what: string): (text: string) => Pattern | InvalidValue {
  const message = `is not a glob over ${what}, with \`*\` and \`?\`)`;
  return (text) => (allowed.test(text) ? compileGlob(text) : new InvalidValue(message, { text }));
}

const readApproleGlob = globOver(
  /^[A-Za-z0-9_.*?-]+$/,
  'AppRole names (letters, digits, `_`, `.`, `-`',
);
const readNamespaceGlob = globOver(/^[a-z0-9*?-]+$/, 'namespaces (lower-case letters, digits, `-`');
export const serviceAccountPattern = value(
  'glob',
  globOver(/^[a-z0-9.*?-]+$/, 'service accounts (lower-case letters, digits, `-`, `.`'),
);

/** A glob for AppRoles. Compared in lower case, because Vault stores role names so. */
export const approlePattern = value('glob', (text): Pattern | InvalidValue => {
  const glob = readApproleGlob(text);
  return glob instanceof InvalidValue ? glob : { ...compileGlob(text.toLowerCase()), source: text };
});

/** A glob or `~` and a regular expression, for whole names of namespaces. */
export const namespacePattern = value('glob', (text): Pattern | InvalidValue => {
  if (!text.startsWith('~')) return readNamespaceGlob(text);
  if (text === '~') return new InvalidValue(NO_REGEX, { example: '"*"' });
  const compiled = compileWholeGoRegex(text.slice(1));
  if (typeof compiled === 'string') return unusable(text, compiled, '"~team-(eu|us)"');
  return { source: text, matches: compiled };
});

function unusable(text: string, reason: string, example: string): InvalidValue {
  const message = `is not a supported regular expression: ${reason}`;
  return new InvalidValue(message, { text, example });
}

const NAME = '[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?';
const PREFIX = '(?=.{1,253}/)[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?/';
const KEY = `(?:${PREFIX})?${NAME}`;
const VALUE = `(?:${NAME})?`;
/** The spaces around an empty value must match in only one way, or a list of such values takes exponential time. */
const SPACED_VALUE = `\\s*(?:${NAME}\\s*)?`;

/** The syntax of one requirement, as in Kubernetes' labels.Parse. */
const REQUIREMENTS: readonly RegExp[] = [
  new RegExp(`^!?\\s*${KEY}$`),
  new RegExp(`^${KEY}\\s*(?:=|==|!=)\\s*${VALUE}$`),
  new RegExp(`^${KEY}\\s+(?:in|notin)\\s*\\(${SPACED_VALUE}(?:,${SPACED_VALUE})*\\)$`),
  new RegExp(`^${KEY}\\s*[<>]\\s*\\d+$`),
];

/**
 * A label selector, as in `kubectl -l`. Checked here, because the API server only answers with 400.
 */
export const labelSelector = value('label selector', (text) => {
  const requirements = Array.from(
    `${text},`.matchAll(/((?:[^,(]|\([^()]*\)|\()*),/g),
    ([, part = '']) => part.trim(),
  );
  const unfit = requirements.find((part) => !REQUIREMENTS.some((form) => form.test(part)));
  if (unfit === undefined) return text;
  const message =
    'is not a requirement such as app=web, tier!=test, env in (a, b), team or !legacy';
  return new InvalidValue(message, { text: unfit, isPart: true });
});

/** The documentation of a key, for the reference, the chart's schema and error messages. */
interface About {
  /** Such as `list of globs`. By default, the title of the value's schema. */
  readonly title?: string;
  readonly description: string;
  /** A value in YAML syntax. */
  readonly example: string;
  /** Describes a default that cannot be written as a value. */
  readonly otherwise?: string;
}

export function key<S extends z.ZodMiniType>(schema: S, about: About): S {
  return schema.check(z.meta({ ...about }));
}

/** A key that may be left out. Its default is also its example, unless `about` has a better one. */
export function withDefault<T>(
  schema: z.ZodMiniType<T, string>,
  otherwise: string | number,
  about: Omit<About, 'example'> & Partial<About>,
) {
  return key(z.prefault(schema, String(otherwise)), { example: String(otherwise), ...about });
}

/** A boolean that is false by default. */
export function toggle(description: string) {
  return withDefault(flag, 'false', { description, example: 'true' });
}

/** Keys that belong together. Any other key among them is an error. */
export function group<S extends z.core.$ZodShape>(description: string, keys: S) {
  return z.strictObject(keys).check(z.describe(description));
}

/** A group that may be left out. Each of its keys then counts as missing. */
export function section<S extends z.core.$ZodShape>(description: string, keys: S) {
  const orNoKeys = z.transform((written) => written ?? {});
  return z.pipe(orNoKeys, group(description, keys));
}

/** Values, of which `example` is one. */
export function list<S extends z.ZodMiniType>(item: S, example: string, { atLeast = 0 } = {}) {
  const items = z.array(item.check(z.meta({ example }))).check(z.minLength(atLeast));
  return z.pipe(z.transform(itemsOf), items).check(z.meta({ type: ['string', 'array'] }));
}

/** Instead of a list, people also write one value, or several with commas. */
function itemsOf(written: unknown): unknown {
  return typeof written === 'string' ? splitList(written) : written;
}

/** A regular expression may contain commas. */
export function splitList(text: string): string[] {
  return text.startsWith('~') ? [text] : text.split(',').map((item) => item.trim());
}

import { isIP } from 'node:net';
import { parseGoDuration } from '../base/duration.ts';
import type { WatchedNamespaces } from '../base/pattern.ts';
import { compileGlob, type Pattern } from '../base/pattern.ts';
import { Secret } from '../base/secret.ts';
import { credentialProblem, isPem, parseBoolean } from '../base/user-text.ts';
import { parseAuthMount, parseMountPath, readVaultAddress } from '../wire/vault-address.ts';
import { compileGoRegex, compileWholeGoRegex } from './go-regex.ts';
import { repeatable } from './problem.ts';
import type { Scalar } from './yaml/tree.ts';

/** The parsed value, or what is wrong with it. */
type Reading<T> =
  | { readonly ok: true; readonly value: T }
  | {
      readonly ok: false;
      readonly wrong: string;
      /** An example of a valid value. By default, the example in the reference. */
      readonly example?: string;
    };

export interface Read<T> {
  (scalar: Scalar): Reading<T>;
  /** For the reference, such as `port`. */
  readonly type: string;
}

function good<T>(value: T): Reading<T> {
  return { ok: true, value };
}

function bad(wrong: string, example?: string): Reading<never> {
  return example === undefined ? { ok: false, wrong } : { ok: false, wrong, example };
}

/**
 * Quotes a value for a message. Values from environment variables are not shown: the wrong variable
 * may hold a secret.
 */
function quoted({ text, expandedFrom }: Scalar): string {
  return expandedFrom === undefined
    ? `"${repeatable(text)}"`
    : `the value of ${repeatable(expandedFrom)}`;
}

/** Reads with `parse`, which returns undefined if the value is wrong in the way that `wrong` says. */
function reading<T>(type: string, parse: (text: string) => T | undefined, wrong: string): Read<T> {
  return typed(type, (scalar) => {
    const value = parse(scalar.text);
    return value === undefined ? bad(`${quoted(scalar)} ${wrong}`) : good(value);
  });
}

function typed<T>(type: string, read: (scalar: Scalar) => Reading<T>): Read<T> {
  return Object.assign(read, { type });
}

/** Single-line text. Numbers and booleans count as text, too. */
export const text = reading(
  'text',
  (text) => (/\p{Cc}/u.test(text) ? undefined : text),
  'holds a line break or a control character',
);

/** The path of a file. */
export const file = typed('file', (scalar) =>
  isPem(scalar.text) ? bad('holds the content of a file, not its path') : text(scalar),
);

export const flag = reading('boolean', parseBoolean, 'is neither true nor false');

/** One of a few words, whatever its case. */
export function word<const T extends string>(words: readonly T[]): Read<T> {
  return reading(
    words.map((word) => `\`${word}\``).join(', '),
    (text) => words.find((word) => word.toLowerCase() === text.toLowerCase()),
    `is not one of ${words.join(', ')}`,
  );
}

export const port = reading(
  'port',
  (text) => {
    const number = Number(text);
    return Number.isInteger(number) && number > 0 && number < 65_536 ? number : undefined;
  },
  'is not a port, a whole number from 1 to 65535',
);

export const ipAddress = reading(
  'IP address',
  (text) => {
    const address = text.replace(/^\[(.*)\]$/, '$1');
    return isIP(address) === 0 ? undefined : address;
  },
  'is not an IP address',
);

/** A credential. Messages never show it. */
export const secret = typed('text', ({ text }) => {
  const problem = credentialProblem(text);
  return problem === undefined ? good(new Secret(text)) : bad(problem);
});

/** The name of a namespace or Service (RFC 1123 label). Converted to lower case. */
export const kubernetesName = reading(
  'name',
  (text) => /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.exec(text.toLowerCase())?.[0],
  'is not a Kubernetes name (letters, digits and `-` inside, 63 at most)',
);

/** Go's time.Duration ends at 2^63 ns. */
const LONGEST_MS = 2 ** 63 / 1e6;

/**
 * Parses a Go duration, or a number of seconds, to milliseconds. At least 1 s, which is Vault's
 * unit.
 */
export const duration = typed('duration', (scalar) => {
  const ms = /^\d+(\.\d+)?$/.test(scalar.text)
    ? Number(scalar.text) * 1_000
    : parseGoDuration(scalar.text);
  if (ms === undefined) {
    return bad(
      `${quoted(scalar)} is not a duration: a Go duration such as 90s or 1h30m, or seconds as a number`,
    );
  }
  if (ms <= 0) return bad(`${quoted(scalar)} is not positive`);
  if (ms < 1_000) return bad(`${quoted(scalar)} is shorter than a second`);
  return ms > LONGEST_MS ? bad(`${quoted(scalar)} is too long`) : good(ms);
});

export const vaultAddress = typed('URL', (scalar) => {
  const address = readVaultAddress(scalar.text);
  if ('text' in address) return good(address);
  const mayHoldPassword = scalar.text.includes('@');
  return bad(mayHoldPassword ? address.wrong : `${quoted(scalar)} ${address.wrong}`);
});

/** A mount or a namespace in Vault, without leading and trailing slashes. */
export const vaultPath = reading(
  'mount',
  parseMountPath,
  'is not a path in Vault such as pki or team/pki',
);

/** The mount of an auth method. It may begin with `auth/`. */
export const authMount = reading(
  'mount',
  parseAuthMount,
  'is not the path of an auth method such as approle',
);

/** A SHA-256 fingerprint with or without colons. Converted to lower-case hex. */
export const fingerprint = reading(
  'fingerprint',
  // `openssl x509 -fingerprint` prints a name before it.
  (text) => /^[0-9a-f]{64}$/.exec(text.replace(/^.*=|:/g, '').toLowerCase())?.[0],
  'is not a SHA-256 fingerprint (64 hexadecimal digits)',
);

const REGEX = '~^(staging|default)$';

/**
 * A name, a glob, or `~` and a regular expression. As in the original kubernetes-vault, the
 * expression is not anchored and ignores case.
 */
export const watchedNamespace = typed('name', (scalar): Reading<WatchedNamespaces> => {
  if (scalar.text.startsWith('~')) return unanchoredPattern(scalar);
  if (/[\^$|()\\]/.test(scalar.text)) {
    return bad(`${quoted(scalar)} needs a ~ before it if it is a regular expression`, REGEX);
  }
  // `**name**` is bold text that was copied, and would match more than the name.
  if (!/[*?]/.test(scalar.text) || scalar.text.includes('**')) {
    const name = kubernetesName(scalar);
    return name.ok ? good({ kind: 'one', name: name.value }) : name;
  }
  const glob = namespacePattern({ ...scalar, text: scalar.text.toLowerCase() });
  return glob.ok ? good({ kind: 'matching', regex: glob.value.matches }) : glob;
});

function unanchoredPattern(scalar: Scalar): Reading<WatchedNamespaces> {
  const source = scalar.text.slice(1);
  if (source === '') return bad('has no regular expression after the ~', '"~.*"');
  const compiled = compileGoRegex(source);
  return compiled.ok
    ? good({ kind: 'matching', regex: compiled.regex })
    : bad(unusable(scalar, compiled.reason), REGEX);
}

/** Several namespaces are watched as one pattern that matches each of them. */
export function watchScope(all: readonly WatchedNamespaces[]): WatchedNamespaces {
  const sources = all.map((one) => (one.kind === 'one' ? `^${one.name}$` : one.regex.source));
  const different = [...new Set(sources)];
  if (different.length === 1 && all[0] !== undefined) return all[0];
  return { kind: 'matching', regex: new RegExp(different.join('|'), 'iu') };
}

function globOver(allowed: RegExp, what: string): Read<Pattern> {
  const wrong = `is not a glob over ${what}, with \`*\` and \`?\`)`;
  return reading('glob', (text) => (allowed.test(text) ? compileGlob(text) : undefined), wrong);
}

const approleGlob = globOver(
  /^[A-Za-z0-9_.*?-]+$/,
  'AppRole names (letters, digits, `_`, `.`, `-`',
);
const namespaceGlob = globOver(/^[a-z0-9*?-]+$/, 'namespaces (lower-case letters, digits, `-`');
export const serviceAccountPattern = globOver(
  /^[a-z0-9.*?-]+$/,
  'service accounts (lower-case letters, digits, `-`, `.`',
);

/** A glob for AppRoles. Compared in lower case, because Vault stores role names so. */
export const approlePattern = typed('glob', (scalar) => {
  const glob = approleGlob(scalar);
  const { matches } = compileGlob(scalar.text.toLowerCase());
  return glob.ok ? good({ source: scalar.text, matches }) : glob;
});

/** A glob or `~` and a regular expression, for whole names of namespaces. */
export const namespacePattern = typed('glob', (scalar) => {
  if (!scalar.text.startsWith('~')) return namespaceGlob(scalar);
  const source = scalar.text.slice(1);
  if (source === '') return bad('has no regular expression after the ~', '"*"');
  const compiled = compileWholeGoRegex(source);
  return compiled.ok
    ? good({ source: scalar.text, matches: compiled.regex })
    : bad(unusable(scalar, compiled.reason), '"~team-(eu|us)"');
});

function unusable(scalar: Scalar, reason: string): string {
  return `${quoted(scalar)} is not a regular expression that can be used here: ${reason}`;
}

const NAME = '[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?';
const PREFIX = '(?=.{1,253}/)[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?/';
const KEY = `(?:${PREFIX})?${NAME}`;
const VALUE = `(?:${NAME})?`;

/** The syntax of one requirement, as in Kubernetes' labels.Parse. */
const REQUIREMENTS: readonly RegExp[] = [
  new RegExp(`^!?\\s*${KEY}$`),
  new RegExp(`^${KEY}\\s*(?:=|==|!=)\\s*${VALUE}$`),
  new RegExp(`^${KEY}\\s+(?:in|notin)\\s*\\(\\s*${VALUE}\\s*(?:,\\s*${VALUE}\\s*)*\\)$`),
  new RegExp(`^${KEY}\\s*[<>]\\s*\\d+$`),
];

/**
 * A label selector, as in `kubectl -l`. Checked here, because the API server only answers with 400.
 */
export const labelSelector = typed('label selector', (scalar) => {
  const requirements = scalar.text.split(/,(?![^(]*\))/).map((part) => part.trim());
  const unfit = requirements.find((part) => !REQUIREMENTS.some((form) => form.test(part)));
  if (unfit === undefined) return good(scalar.text);
  const which = scalar.expandedFrom === undefined ? `"${repeatable(unfit)}"` : 'a part of it';
  return bad(
    `${which} is not a requirement such as app=web, tier!=test, env in (a, b), team or !legacy`,
  );
});

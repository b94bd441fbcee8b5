import { parseGoDuration } from '../../shared/base/duration.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { nearestName } from '../../shared/base/nearest-name.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import {
  cleanText,
  type Environment,
  isPem,
  unexpandedVariable,
} from '../../shared/base/user-text.ts';
import type { Mistake } from '../../shared/wire/mistakes.ts';

/** The longest duration that the original Go version of kubernetes-vault accepts, which is about 292 years. */
const MAX_TIMEOUT_MS = 2 ** 63 / 1e6;

/** An invalid variable. `problem` continues a sentence that begins with the variable's name, as in "is not a port". */
export interface Problem {
  readonly variable: string;
  readonly problem: string;
  readonly mistake?: Mistake;
}

type Parse<T> = (text: string) => T;

/**
 * Reads environment variables and collects their problems, at most one for each variable. Values are cleaned with
 * `cleanText`, and an empty variable counts as unset.
 */
export class EnvironmentReader {
  readonly problems: Problem[] = [];
  readonly warnings: string[] = [];
  readonly #environment: Environment;
  readonly #known = new Set<string>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** Reads a value that may have several lines, such as a PEM certificate. */
  content(variable: string): string | undefined {
    this.#known.add(variable);
    return cleanText(this.#environment[variable] ?? '') || undefined;
  }

  /** Reads a value that must be a single line. */
  text(variable: string): string | undefined {
    const value = this.content(variable) ?? '';
    const addProblem = (problem: string) => this.addProblem(variable, problem);
    const unexpanded = unexpandedVariable(value);
    if (unexpanded !== undefined) {
      const missing = `holds ${unexpanded}, which Kubernetes could not expand`;
      addProblem(`${missing}: define that variable before this one in the same env list`);
    }
    if (isPem(value)) addProblem('holds the content of a file: mount the file, and write its path');
    if (value.includes('\n')) addProblem('holds several lines: write one value');
    return value || undefined;
  }

  /**
   * Reads and parses a single-line value. Returns undefined if the variable is unset or if `parse` throws. The error's
   * message, such as "is not a port", is recorded as the variable's problem.
   */
  parsed<T>(variable: string, parse: Parse<T>): T | undefined {
    const value = this.text(variable);
    if (value === undefined) return undefined;
    try {
      return parse(value);
    } catch (error) {
      this.addProblem(variable, messageOf(error));
      return undefined;
    }
  }

  addProblem(variable: string, problem: string): void {
    if (this.problems.some((other) => other.variable === variable)) return;
    this.problems.push({ variable, problem });
  }

  warn(variable: string, problem: string): void {
    this.warnings.push(`${variable} ${problem}`);
  }

  /**
   * Warns about variables that were never read but seem to be meant for this container, such as `VAULT_APROLE` or
   * `BAO_ADDR`. They are not errors, because pods share variables between containers (`envFrom`).
   */
  warnAboutUnknown(readElsewhere: readonly string[]): void {
    const names = Object.keys(this.#environment).filter((name) => this.#environment[name]);
    const known = [...this.#known, ...readElsewhere];
    const unset = known.filter((name) => !names.includes(name));
    for (const name of names) {
      if (known.includes(name) || SERVICE_LINK.test(name)) continue;
      const advice = adviceFor(name, unset);
      if (advice !== undefined) this.warn(sanitize(name), `has no effect: ${advice}`);
    }
  }
}

/** Turns a function that returns undefined for invalid text into a parser that throws `problem`. */
export function parser<T>(read: Parse<T | undefined>, problem: string): Parse<T> {
  return (text) => {
    const value = read(text);
    if (value === undefined) throw new Error(problem);
    return value;
  };
}

/**
 * Allows file modes that the owner can read and that stay within 0664: not executable, world-writable, setuid or
 * setgid.
 */
export function isAllowedMode(mode: number): boolean {
  return (mode & 0o400) !== 0 && (mode & ~0o664) === 0;
}

/** Parses a positive duration in Go's syntax, and returns it in milliseconds. */
export function parseTimeout(text: string): number {
  const ms = parseGoDuration(text);
  if (ms !== undefined && ms > 0 && ms <= MAX_TIMEOUT_MS) return ms;
  throw new Error('is not a positive duration, such as 5m or 1m30s');
}

const VAULT_OR_BAO_PREFIX = /^(?:VAULT|BAO)_/i;

/** Matches the variables that Kubernetes sets for each Service in the namespace, such as VAULT_SERVICE_HOST. */
const SERVICE_LINK =
  /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w{1,63})?|PORT(?:_\d+_(?:TCP|UDP|SCTP)\w{0,63})?)$/;

/** Advice for variables of Vault's own client that this container ignores. The keys omit the prefix VAULT_ or BAO_. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  CAPATH: 'put the certificates into one file, and name it in VAULT_CACERT',
  SKIP_VERIFY:
    'Vault is always verified; set VAULT_CACERT to its CA, and VAULT_TLS_SERVER_NAME if its certificate has another name',
  HTTP_PROXY: 'write VAULT_PROXY_ADDR',
  TOKEN: 'the init container logs in to get its token, so remove it',
  SECRET_ID: 'the controller pushes the secret_id, so remove it',
};

function adviceFor(name: string, unset: readonly string[]): string | undefined {
  const equivalent = unset.find((known) => normalizeName(known) === normalizeName(name));
  if (equivalent !== undefined) return `write ${equivalent}`;
  if (!VAULT_OR_BAO_PREFIX.test(name)) return undefined;
  const alternative = ALTERNATIVES[withoutPrefix(name)];
  if (alternative !== undefined) return alternative;
  // Compare the names without their common prefix, which would make all short names look alike.
  const candidates = unset.filter((known) => VAULT_OR_BAO_PREFIX.test(known)).map(withoutPrefix);
  const nearest = nearestName(withoutPrefix(name), candidates);
  if (nearest !== undefined) return `did you mean VAULT_${nearest}?`;
  return '`kubernetes-vault-init --help` lists the variables that this container reads';
}

function withoutPrefix(name: string): string {
  return name.toUpperCase().replace(VAULT_OR_BAO_PREFIX, '');
}

function normalizeName(name: string): string {
  return name.toUpperCase().replace(/^BAO/, 'VAULT').replaceAll('_', '');
}

import { parseGoDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import { nearestName } from '../base/nearest-name.ts';
import { sanitize } from '../base/sanitize.ts';
import { cleanText, type Environment, isPem, unexpandedVariable } from '../base/user-text.ts';

/** The longest duration in Go, in which the original is written: 292 years. */
const LONGEST_TIMEOUT_MS = 2 ** 63 / 1e6;

/** A variable whose value cannot be used, and what it should be. */
export interface Problem {
  readonly variable: string;
  readonly problem: string;
}

type Parse<T> = (text: string) => T;

/**
 * Reads variables, cleaned, and collects what is wrong with them: one problem for each. An empty
 * variable counts as unset.
 */
export class EnvironmentReader {
  readonly problems: Problem[] = [];
  readonly warnings: string[] = [];
  readonly #environment: Environment;
  readonly #known = new Set<string>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** A value that may be the content of a file. */
  content(variable: string): string | undefined {
    this.#known.add(variable);
    return cleanText(this.#environment[variable] ?? '') || undefined;
  }

  /** A value of one line. */
  text(variable: string): string | undefined {
    const value = this.content(variable) ?? '';
    const complain = (problem: string) => this.complain(variable, problem);
    const unexpanded = unexpandedVariable(value);
    if (unexpanded !== undefined) {
      const missing = `holds ${unexpanded}, which Kubernetes could not expand`;
      complain(`${missing}: define that variable before this one in the same env list`);
    }
    if (isPem(value)) complain('holds the content of a file: mount the file, and write its path');
    if (value.includes('\n')) complain('holds several lines: write one value');
    return value || undefined;
  }

  /** Undefined if the variable is unset, or `parse` throws what follows its name: `is not a port`. */
  parsed<T>(variable: string, parse: Parse<T>): T | undefined {
    const value = this.text(variable);
    if (value === undefined) return undefined;
    try {
      return parse(value);
    } catch (error) {
      this.complain(variable, messageOf(error));
      return undefined;
    }
  }

  complain(variable: string, problem: string): void {
    if (this.problems.some((other) => other.variable === variable)) return;
    this.problems.push({ variable, problem });
  }

  warn(variable: string, problem: string): void {
    this.warnings.push(`${variable} ${problem}`);
  }

  /**
   * Warns of variables that were never asked for, but seem to be meant for this container, such as `VAULT_APROLE`
   * or `BAO_ADDR`. They are not errors, because pods share variables between containers (`envFrom`).
   */
  warnOfUnknown(readElsewhere: readonly string[]): void {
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

/** A `parse` for the reader, from a function that returns undefined for a text with that `problem`. */
export function parser<T>(read: Parse<T | undefined>, problem: string): Parse<T> {
  return (text) => {
    const value = read(text);
    if (value === undefined) throw new Error(problem);
    return value;
  };
}

/** The bits beyond 0664 are executable, writable by all, and set-id. */
export function isAllowedMode(mode: number): boolean {
  return (mode & 0o400) !== 0 && (mode & ~0o664) === 0;
}

export function parseTimeout(text: string): number {
  const ms = parseGoDuration(text);
  if (ms !== undefined && ms > 0 && ms <= LONGEST_TIMEOUT_MS) return ms;
  throw new Error('is not a positive duration, such as 5m or 1m30s');
}

const PREFIX = /^(?:VAULT|BAO)_/i;

/** What Kubernetes sets in every container for the Services of its namespace, such as `vault` or `vault-active`. */
const SERVICE_LINK = /_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_(?:TCP|UDP|SCTP)\w*)?)$/;

/** Variables of Vault's own client, and what to use instead. */
const INSTEAD: Readonly<Record<string, string>> = {
  CAPATH: 'put the certificates into one file, and name it in VAULT_CACERT',
  SKIP_VERIFY:
    'Vault is always verified; set VAULT_CACERT to its CA, and VAULT_TLS_SERVER_NAME if its certificate has another name',
  HTTP_PROXY: 'write VAULT_PROXY_ADDR',
  TOKEN: 'the init container logs in to get its token, so remove it',
  SECRET_ID: 'the controller pushes the secret_id, so remove it',
};

function adviceFor(name: string, unset: readonly string[]): string | undefined {
  const same = unset.find((known) => letters(known) === letters(name));
  if (same !== undefined) return `write ${same}`;
  if (!PREFIX.test(name)) return undefined;
  const instead = INSTEAD[withoutPrefix(name)];
  if (instead !== undefined) return instead;
  // The common prefix would make all short names look alike.
  const candidates = unset.filter((known) => PREFIX.test(known)).map(withoutPrefix);
  const near = nearestName(withoutPrefix(name), candidates);
  if (near !== undefined) return `did you mean VAULT_${near}?`;
  return '`kubernetes-vault-init --help` lists the variables that this container reads';
}

function withoutPrefix(name: string): string {
  return name.toUpperCase().replace(PREFIX, '');
}

function letters(name: string): string {
  return name.toUpperCase().replace(/^BAO/, 'VAULT').replaceAll('_', '');
}

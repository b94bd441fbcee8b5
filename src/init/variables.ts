import { isIP } from 'node:net';
import { parseGoDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import { LOG_LEVELS, type LogLevel } from '../base/logger.ts';
import { certificateBundle, checkPrivateKey } from '../base/pem.ts';
import type { Environment, ReadFile } from '../base/user-text.ts';
import {
  cleanText,
  credentialProblem,
  isPem,
  parseBoolean,
  unexpandedVariable,
} from '../base/user-text.ts';
import { parseRoleName, type RoleName } from '../wire/role-name.ts';
import {
  isHeaderText,
  parseAuthMount,
  readVaultAddress,
  type VaultAddress,
} from '../wire/vault-address.ts';
import { unknownVariables } from './unknown-variables.ts';

/** The longest duration in Go, in which the original is written: 292 years. */
const LONGEST_TIMEOUT_MS = 2 ** 63 / 1e6;

/** A variable whose value cannot be used, and what it should be. */
export interface Problem {
  readonly variable: string;
  readonly problem: string;
}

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
  parsed<T>(variable: string, parse: (text: string) => T): T | undefined {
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

  /** Warns of variables that were never asked for, such as `VAULT_APROLE` or `BAO_ADDR`. */
  warnOfUnknown(readElsewhere: readonly string[]): void {
    const names = Object.keys(this.#environment).filter((name) => this.#environment[name]);
    this.warnings.push(...unknownVariables(names, [...this.#known, ...readElsewhere]));
  }
}

/** Stricter than the original's switches: a typo would otherwise show only when the token has expired. */
export function boolean(text: string): boolean {
  const value = parseBoolean(text);
  if (value !== undefined) return value;
  throw new Error('is neither true nor false: use one of the two');
}

/** Only JSON is refused: an AppRole may have any other text as its role_id. */
export function oneId(text: string): string {
  if (!/^[[{]/.test(text)) return text;
  throw new Error(credentialProblem(text) ?? '');
}

/** Octal, as chmod takes it. Kubernetes shows modes as decimal numbers: 0440 as 288. */
export function fileMode(text: string): number {
  const octal = /^(?:0o?)?([0-7]{3})$/.exec(text)?.[1] ?? '';
  const decimal = /^[1-9]\d\d$/.test(text) ? Number(text) : Number.NaN;
  const mode = [Number.parseInt(octal, 8), decimal].find(isAllowedMode);
  if (mode !== undefined) return mode;
  throw new Error('is not an octal mode within 0664 that its owner may read, such as 0440');
}

/** The bits beyond 0664 are executable, writable by all, and set-id. */
export function isAllowedMode(mode: number): boolean {
  return (mode & 0o400) !== 0 && (mode & ~0o664) === 0;
}

export function timeout(text: string): number {
  const ms = parseGoDuration(text);
  if (ms !== undefined && ms > 0 && ms <= LONGEST_TIMEOUT_MS) return ms;
  throw new Error('is not a positive duration, such as 5m or 1m30s');
}

export function logLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((known) => known === text.toLowerCase());
  if (level !== undefined) return level;
  throw new Error(`is not one of ${LOG_LEVELS.join(', ')}`);
}

export function ipAddress(text: string): string {
  const address = text.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) !== 0 && !address.includes('%')) return address;
  throw new Error('is not an IP address');
}

export function port(text: string): number {
  const number = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (number >= 1 && number <= 65_535) return number;
  throw new Error('is not a port from 1 to 65535');
}

export function vaultAddress(text: string): VaultAddress {
  const address = readVaultAddress(text);
  if ('wrong' in address) {
    throw new Error(
      `${address.wrong}: write it as ${address.meant ?? 'https://vault.example:8200'}`,
    );
  }
  return address;
}

export function hostName(text: string): string {
  if (/^[\w.-]+$/.test(text) || isIP(text) !== 0) return text.replace(/\.$/, '');
  throw new Error('is not a host name without scheme and port, such as vault.example');
}

export function bundle(path: string, readFile: ReadFile): string {
  return pemFile(path, readFile, certificateBundle);
}

export function privateKey(
  path: string,
  certificate: string | undefined,
  readFile: ReadFile,
): string {
  return pemFile(path, readFile, (pem) => {
    checkPrivateKey(pem, certificate);
    return pem;
  });
}

/** @param read throws what is wrong with the content, as in "holds no PEM certificate" */
function pemFile(path: string, readFile: ReadFile, read: (pem: string) => string): string {
  let pem: string;
  try {
    pem = readFile(path);
  } catch (error) {
    throw new Error(`names a file that cannot be read: ${messageOf(error)}`);
  }
  try {
    return read(pem);
  } catch (error) {
    throw new Error(`names a file that ${messageOf(error)}`);
  }
}

export function mount(text: string): string {
  const path = parseAuthMount(text);
  if (path !== undefined) return path;
  throw new Error('is not the path of an auth method, such as approle');
}

export function role(text: string): RoleName {
  const name = parseRoleName(text);
  if (name !== undefined) return name;
  throw new Error('is not the name of a role, such as web');
}

export function namespace(text: string): string {
  if (isHeaderText(text)) return text;
  throw new Error('is not a name of printable ASCII characters');
}

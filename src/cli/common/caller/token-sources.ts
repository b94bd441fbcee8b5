/** Finds the token that `vault login` or `bao login` has stored, in a file or with a token helper. */
import { type ExecFileException, execFile } from 'node:child_process';
import { isAbsolute, join } from 'node:path';
import { promisify } from 'node:util';
import { Secret } from '../../../shared/base/secret.ts';
import {
  type Environment,
  encodingProblem,
  type ReadFile,
} from '../../../shared/base/user-text.ts';
import { whyUnreadable } from '../../../shared/config/unreadable.ts';

export interface TokenSource {
  /** For messages, such as `the token helper /usr/local/bin/keychain`. */
  readonly name: string;
  /** Returns the token, or the reason why there is none as a phrase that follows the name. */
  read(): Promise<Secret | string>;
}

/**
 * Lists the sources in the order in which they are tried. Vault's CLI ignores ~/.vault-token if it has a helper. Here,
 * the file remains a fallback, because scripts may rely on versions that read only that file.
 */
export function storedTokens(variables: Environment, readFile: ReadFile): TokenSource[] {
  const { VAULT_ADDR, VAULT_CONFIG_PATH, BAO_ADDR, BAO_CONFIG_PATH, BAO_TOKEN_PATH } = variables;
  const home = variables['HOME'] ?? variables['USERPROFILE'] ?? '';
  const helperIn = (config: string): TokenSource | undefined => {
    // Without a home directory, the path would be relative, and a repository could supply the program to run.
    if (!home && config.startsWith('~/')) return undefined;
    const path = configuredHelper(
      config.startsWith('~/') ? join(home, config.slice(2)) : config,
      readFile,
    );
    return path
      ? { name: `the token helper ${path}`, read: () => runHelper(path, variables) }
      : undefined;
  };
  const file = tokenFile(join(home, '.vault-token'), readFile);
  const ofVault = VAULT_ADDR && helperIn(VAULT_CONFIG_PATH || '~/.vault');
  if (ofVault) return [ofVault, file];
  const ofBao =
    helperIn(BAO_CONFIG_PATH || VAULT_CONFIG_PATH || '~/.bao') ??
    (BAO_TOKEN_PATH && tokenFile(BAO_TOKEN_PATH, readFile));
  if (!ofBao) return [file];
  // OpenBao's CLI also accepts VAULT_ADDR, but for that address, a `vault login` takes precedence.
  return BAO_ADDR ? [ofBao, file] : [file, ofBao];
}

export function tokenIn(content: string): Secret | string {
  const token = content.trim();
  if (token === '') return 'has no token';
  return /^[ -~]+$/.test(token)
    ? new Secret(token)
    : (encodingProblem(token) ?? 'has a token with several lines or invalid characters');
}

function tokenFile(path: string, readFile: ReadFile): TokenSource {
  const read = async () => {
    try {
      return tokenIn(readFile(path));
    } catch (error) {
      return whyUnreadable(error);
    }
  };
  return { name: `the file ${path}`, read };
}

/** The configuration is HCL or JSON, and has only this key. Comments are matched so that a key inside one is skipped. */
const COMMENT_OR_HELPER =
  /(?:#|\/\/)[^\n]*|\/\*.*?\*\/|\btoken_helper"?\s*[=:]\s*("(?:[^"\\]|\\.)*")/gs;

function configuredHelper(config: string, readFile: ReadFile): string | undefined {
  try {
    const quoted = [...readFile(config).matchAll(COMMENT_OR_HELPER)].findLast(
      ([, value]) => value,
    )?.[1];
    return quoted && (JSON.parse(quoted) as string);
  } catch {
    // Most users have no such file, and some have a directory with its name.
    return undefined;
  }
}

/** Leaves time to unlock a keychain. */
const HELPER_SECONDS = 60;

/** No message quotes the helper's output, because either stream can contain the token. */
async function runHelper(path: string, env: Environment): Promise<Secret | string> {
  if (!isAbsolute(path)) return 'must be specified with an absolute path';
  const options = { env, timeout: HELPER_SECONDS * 1000, killSignal: 'SIGKILL' } as const;
  try {
    const running = promisify(execFile)(path, ['get'], options);
    running.child.stdin?.end();
    return tokenIn((await running).stdout);
  } catch (error) {
    const { killed, code, signal } = error as ExecFileException;
    if (code === 'ENOENT') return 'or its interpreter does not exist';
    if (code === 'EACCES') return 'is not executable';
    if (killed) return `did not finish within ${HELPER_SECONDS} seconds`;
    const cause = typeof code === 'number' ? `exit code ${code}` : (code ?? signal);
    return `failed with ${cause} (to see why, run it with the argument "get")`;
  }
}

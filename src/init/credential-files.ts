import { dirname, join } from 'node:path';
import { codeOf, messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { Secret } from '../base/secret.ts';
import type { ClientToken } from '../vault/token.ts';
import { InitError } from '../wire/termination.ts';
import type { Files } from './files.ts';
import type { Mode, Settings } from './settings.ts';

type FileSettings = Pick<
  Settings,
  'mode' | 'roleId' | 'credentialsPath' | 'credentialsMode' | 'tokenFile' | 'writeToken' | 'writeCa'
>;

/** The Vault that a credential comes from. */
export interface IssuingVault {
  readonly address: string;
  /** The PEM bundle that verifies Vault now; undefined if the system's roots do. */
  readonly ca: () => string | undefined;
}

/** What the app gets, by mode. */
export type Credential =
  | { readonly kind: 'token'; readonly token: ClientToken }
  | { readonly kind: 'secret-id'; readonly secretId: Secret; readonly accessor: string }
  | {
      readonly kind: 'wrapped-secret-id';
      readonly wrappingToken: Secret;
      readonly ttlSeconds: number;
    };

const CREDENTIAL_FILE: Readonly<Record<Mode, string>> = {
  token: 'vault-token',
  'secret-id': 'vault-secret-id',
  'wrapped-secret-id': 'vault-wrapped-secret-id',
};
const CA_FILE = 'ca.crt';

/** A file to write, and the variable that says where. */
interface Content {
  readonly variable: 'CREDENTIALS_PATH' | 'TOKEN_FILE';
  readonly path: string;
  readonly content: Secret;
}

const ADVICE: Readonly<Record<string, string>> = {
  ENOENT: 'the directory is missing: mount a volume there',
  ENOTDIR: 'it is not a directory',
  EISDIR: 'it is a directory: remove it',
  EACCES: 'this user cannot write there',
  EROFS: 'it is read-only',
  EBUSY: 'it is mounted as a single file (subPath), which cannot be replaced: mount its folder',
  ENOSPC: 'it is full',
  EDQUOT: 'it is full',
};

/**
 * Finds out before a push arrives whether its credential can be written.
 * @throws InitError if a directory is missing or cannot be written to, or if a file cannot be replaced
 */
export function requireDirectories(files: Files, settings: FileSettings): void {
  const { credentialsPath, tokenFile, mode } = settings;
  const own = [CA_FILE, CREDENTIAL_FILE[mode]].map((name) => join(credentialsPath, name));
  explainWriteError('CREDENTIALS_PATH', credentialsPath, () =>
    files.requireWritable(credentialsPath),
  );
  for (const path of own)
    explainWriteError('CREDENTIALS_PATH', path, () => files.requireReplaceable(path));
  if (tokenFile === undefined) return;
  explainWriteError('TOKEN_FILE', tokenFile, () => files.requireReplaceable(tokenFile));
  explainWriteError('TOKEN_FILE', dirname(tokenFile), () =>
    files.requireWritable(dirname(tokenFile)),
  );
}

/**
 * Writes the CA bundle that verified Vault (or removes one that did not), the token file, and the
 * credential last. All are whole on the disk before the first gets its name.
 * @throws InitError: the credential's own file has not appeared, but the other two may have
 */
export function writeCredential(
  files: Files,
  settings: FileSettings,
  credential: Credential,
  source: IssuingVault,
): void {
  const { credentialsPath, credentialsMode, tokenFile, roleId, writeToken, writeCa } = settings;
  const ca = source.ca();
  const contents: Content[] = [];
  if (writeCa && ca !== undefined) contents.push(inDirectory(settings, CA_FILE, ca));
  if (tokenFile !== undefined && credential.kind === 'token') {
    contents.push({ variable: 'TOKEN_FILE', path: tokenFile, content: credential.token.token });
  }
  if (writeToken) {
    const content = JSON.stringify(fieldsOf(credential, roleId, source.address));
    contents.push(inDirectory(settings, CREDENTIAL_FILE[credential.kind], content));
  }
  const obsolete = writeCa && ca === undefined ? join(credentialsPath, CA_FILE) : undefined;
  replaceAll(files, contents, credentialsMode, obsolete);
}

function replaceAll(files: Files, contents: Content[], mode: number, obsolete?: string): void {
  const written: (Content & { readonly temporary: string })[] = [];
  try {
    for (const file of contents) {
      const temporary = join(dirname(file.path), `.${files.randomName()}`);
      written.push({ ...file, temporary });
      explainWriteError(file.variable, file.path, () =>
        files.create(temporary, file.content.reveal(), mode),
      );
    }
    if (obsolete !== undefined)
      explainWriteError('CREDENTIALS_PATH', obsolete, () => files.remove(obsolete));
    for (const { variable, path, temporary } of written) {
      explainWriteError(variable, path, () => files.rename(temporary, path));
    }
  } catch (error) {
    for (const { temporary } of written) removeQuietly(files, temporary);
    throw error;
  }
}

/**
 * Replaces `ca.crt` alone, if that file is ours.
 * @throws InitError
 */
export function writeCa(files: Files, settings: FileSettings, ca: string): void {
  if (!settings.writeCa) return;
  replaceAll(files, [inDirectory(settings, CA_FILE, ca)], settings.credentialsMode);
}

/** Replaces a file that the app already has. A failure does little harm, so it is only logged. */
export function rewriteOrWarn(log: Logger, warning: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof InitError)) throw error;
    log.warn({ reason: error.message }, warning);
  }
}

function inDirectory({ credentialsPath }: FileSettings, name: string, text: string): Content {
  const path = join(credentialsPath, name);
  return { variable: 'CREDENTIALS_PATH', path, content: new Secret(text) };
}

/** @throws InitError that says what to do about an error of Node */
export function explainWriteError(
  variable: Content['variable'],
  path: string,
  act: () => void,
): void {
  try {
    act();
  } catch (cause) {
    const code = codeOf(cause) || 'no code';
    const advice = ADVICE[code] ?? messageOf(cause);
    const message = `cannot write ${path} (${variable}): ${advice} (${code})`;
    throw new InitError('write-failed', message);
  }
}

/** Ignores errors: the first failure is the one to report. */
function removeQuietly(files: Files, path: string): void {
  try {
    files.remove(path);
  } catch {
    // The temporary file was most likely never created.
  }
}

/**
 * The credential as its file holds it: the original's JSON, in its order of keys.
 * vault-sidekick reads the first (`AUTH_FORMAT=kubernetes-vault`).
 */
function fieldsOf(credential: Credential, roleId: string, vaultAddr: string): object {
  switch (credential.kind) {
    case 'token': {
      const { token, accessor, leaseDurationSeconds: leaseDuration, renewable } = credential.token;
      return { clientToken: token.reveal(), accessor, leaseDuration, renewable, vaultAddr };
    }
    case 'secret-id': {
      const { secretId, accessor } = credential;
      return { roleId, secretId: secretId.reveal(), accessor, vaultAddr };
    }
    case 'wrapped-secret-id': {
      const { wrappingToken, ttlSeconds: ttl } = credential;
      return { roleId, wrappedSecretId: wrappingToken.reveal(), vaultAddr, ttl };
    }
  }
}

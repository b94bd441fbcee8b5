/** Writes the pod's Vault credential, and the CA that verifies Vault, into the volume that the app reads. */
import { basename, dirname, join } from 'node:path';
import { codeOf, messageOf } from '../../shared/base/errors.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { Secret } from '../../shared/base/secret.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import { COPY_FOLDER } from '../../shared/wire/copy-folder.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { Files } from '../base/files.ts';
import type { Mode, Settings } from '../settings/settings.ts';

type FileSettings = Pick<
  Settings,
  | 'mode'
  | 'roleId'
  | 'credentialsPath'
  | 'credentialsMode'
  | 'subPathCopy'
  | 'tokenFile'
  | 'writeToken'
  | 'writeCa'
>;

/** The Vault that a credential comes from. */
export interface IssuingVault {
  readonly address: string;
  /** Returns the PEM bundle that currently verifies Vault, or undefined if the system's root CAs are used. */
  readonly ca: () => string | undefined;
}

/** The credential that the app gets. RETRIEVE_TOKEN and UNWRAP_SECRET choose its kind. */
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

/** A file to write. Error messages name `variable`, the environment variable that sets the file's location. */
interface FileToWrite {
  readonly variable: 'CREDENTIALS_PATH' | 'TOKEN_FILE';
  readonly path: string;
  readonly content: Secret;
}

const ADVICE_BY_ERROR_CODE: Readonly<Record<string, string>> = {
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
 * Checks that the credential can be written, so that a bad volume is reported before the single-use token that the
 * controller pushes is spent.
 * @throws InitError if a directory is missing or not writable, or if a file cannot be replaced
 */
export function requireDirectories(files: Files, settings: FileSettings): void {
  const { credentialsPath, tokenFile, mode } = settings;
  const paths = [CA_FILE, CREDENTIAL_FILE[mode]].map((name) => join(credentialsPath, name));
  explainWriteError('CREDENTIALS_PATH', credentialsPath, files.requireWritable);
  for (const path of paths) {
    explainWriteError('CREDENTIALS_PATH', path, files.requireReplaceable);
  }
  if (tokenFile === undefined) return;
  explainWriteError('TOKEN_FILE', tokenFile, files.requireReplaceable);
  explainWriteError('TOKEN_FILE', dirname(tokenFile), files.requireWritable);
}

/**
 * Writes `ca.crt`, TOKEN_FILE and the credential's JSON file, in that order. If the system's root CAs verified Vault,
 * an existing `ca.crt` is removed. All files are complete on disk before the first is renamed into place.
 * @throws InitError, in which case the JSON file was not written, but the other two files may have been
 */
export function writeCredential(
  files: Files,
  settings: FileSettings,
  credential: Credential,
  source: IssuingVault,
): void {
  const { credentialsPath, tokenFile, roleId, writeToken, writeCa } = settings;
  const ca = source.ca();
  const toWrite: FileToWrite[] = [];
  if (writeCa && ca !== undefined) toWrite.push(fileInCredentialsPath(settings, CA_FILE, ca));
  if (tokenFile !== undefined && credential.kind === 'token') {
    toWrite.push({ variable: 'TOKEN_FILE', path: tokenFile, content: credential.token.token });
  }
  if (writeToken) {
    const content = JSON.stringify(credentialFields(credential, roleId, source.address));
    toWrite.push(fileInCredentialsPath(settings, CREDENTIAL_FILE[credential.kind], content));
  }
  const obsolete = writeCa && ca === undefined ? join(credentialsPath, CA_FILE) : undefined;
  replaceAll(files, settings, toWrite, obsolete);
}

/** Writes all files under temporary names, removes the `obsolete` file, and then renames the new files into place. */
function replaceAll(
  files: Files,
  settings: FileSettings,
  toWrite: FileToWrite[],
  obsolete?: string,
): void {
  const { credentialsPath, credentialsMode: mode, subPathCopy } = settings;
  const copyFolder = join(credentialsPath, COPY_FOLDER);
  if (subPathCopy) explainWriteError('CREDENTIALS_PATH', copyFolder, files.makeFolder);
  const withCopy = (path: string) =>
    subPathCopy && files.isSameDirectory(dirname(path), credentialsPath)
      ? [join(copyFolder, basename(path)), path]
      : [path];
  const all = toWrite.flatMap((file) => withCopy(file.path).map((path) => ({ ...file, path })));
  const written: (FileToWrite & { readonly temporary: string })[] = [];
  try {
    for (const file of all) {
      const [folder, prefix] = [dirname(file.path), `.${basename(file.path)}.new-`];
      // A killed process may have left a temporary file, which holds a credential.
      for (const name of files.list(folder)) {
        if (name.startsWith(prefix)) removeQuietly(files, join(folder, name));
      }
      const temporary = join(folder, prefix + files.randomName());
      written.push({ ...file, temporary });
      explainWriteError(file.variable, file.path, () =>
        files.create(temporary, file.content.reveal(), mode),
      );
    }
    for (const path of obsolete === undefined ? [] : withCopy(obsolete)) {
      explainWriteError('CREDENTIALS_PATH', path, files.remove);
    }
    for (const { variable, path, temporary } of written) {
      explainWriteError(variable, path, () => files.rename(temporary, path));
    }
  } catch (error) {
    for (const { temporary } of written) removeQuietly(files, temporary);
    throw error;
  }
}

/**
 * Replaces only `ca.crt`, unless the settings say that this container does not write that file.
 * @throws InitError
 */
export function writeCa(files: Files, settings: FileSettings, ca: string): void {
  if (!settings.writeCa) return;
  replaceAll(files, settings, [fileInCredentialsPath(settings, CA_FILE, ca)]);
}

/** Replaces a file that the app already has. The app can keep using the old file, so a failure is only logged. */
export function rewriteOrWarn(log: Logger, warning: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof InitError)) throw error;
    log.warn({ reason: error.message }, warning);
  }
}

function fileInCredentialsPath(
  { credentialsPath }: FileSettings,
  name: string,
  text: string,
): FileToWrite {
  const path = join(credentialsPath, name);
  return { variable: 'CREDENTIALS_PATH', path, content: new Secret(text) };
}

/** Runs an operation on a path, and turns its error into an InitError that names the path and says what to do. */
export function explainWriteError(
  variable: FileToWrite['variable'],
  path: string,
  operation: (path: string) => void,
): void {
  try {
    operation(path);
  } catch (cause) {
    const code = codeOf(cause) || 'no code';
    const advice = ADVICE_BY_ERROR_CODE[code] ?? messageOf(cause);
    const message = `cannot write ${path} (${variable}): ${advice} (${code})`;
    throw new InitError('write-failed', message);
  }
}

/** Ignores errors, so that the cleanup does not hide the failure that caused it. */
function removeQuietly(files: Files, path: string): void {
  try {
    files.remove(path);
  } catch {
    // The temporary file was most likely never created.
  }
}

/**
 * Returns the JSON fields of the credential's file, with the same keys and order as the original Go version of
 * kubernetes-vault. vault-sidekick reads the token's format (`AUTH_FORMAT=kubernetes-vault`).
 */
function credentialFields(credential: Credential, roleId: string, vaultAddr: string): object {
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

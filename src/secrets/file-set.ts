import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { explainWriteError } from '../init/credential-files.ts';
import { createFile, randomName } from '../init/files.ts';
import type { PodSecretsDeps } from '../init/pod-secrets.ts';
import { InitError } from '../wire/termination.ts';
import type { SecretPlan } from './plan.ts';
import type { RenderedFile } from './render.ts';

/** This symlink points to the folder with the current set of files, as in the kubelet's projected volumes. */
const DATA_LINK = '..data';

/**
 * The previous set is kept for this long, because an app may have resolved a path in it and not opened the file yet.
 */
const KEEP_PREVIOUS_MS = 60_000;

/**
 * Brings the pod's files up to date, and returns whether existing files were replaced.
 * @throws InitError
 */
export function writeFiles(
  { clock, log, plan, settings }: PodSecretsDeps & { readonly plan: SecretPlan },
  files: readonly RenderedFile[],
): boolean {
  const { credentialsPath: root, credentialsMode: mode } = settings;
  // `agentRoot` is set if the files must be written as Vault Agent writes them, without symlinks.
  if (plan.agentRoot !== undefined) return writePlainFiles(root, plan.agentRoot, files, mode);
  const previous = replaceFiles(root, files, mode)?.previous;
  if (previous === undefined) return false;
  const remove = () => removeSet(root, previous, log);
  // An app can be reading the previous files only if this process is a sidecar.
  if (settings.keepRenewing) clock.callAt(clock.now() + KEEP_PREVIOUS_MS, remove);
  else remove();
  return true;
}

/**
 * Replaces all files atomically, by writing them to a new folder and then pointing one symlink at that folder. Nothing
 * changes if the new set is identical to the current one or cannot be written.
 * @returns undefined if the sets are identical; otherwise the previous set's folder, if any, which apps may still use
 * @throws InitError
 */
export function replaceFiles(
  root: string,
  files: readonly RenderedFile[],
  defaultMode: number,
): { readonly previous: string | undefined } | undefined {
  const previous = currentSet(root);
  if (previous !== undefined && isSameSet(join(root, previous), files)) return undefined;
  const folder = writeSet(root, files, defaultMode);
  try {
    replaceLink(root, DATA_LINK, folder);
  } catch (error) {
    rmSync(join(root, folder), { recursive: true, force: true });
    throw error;
  }
  updateRootLinks(root, folder);
  return { previous };
}

/**
 * Writes the files to a new folder, and returns the folder's name. After a failure, the folder is removed.
 * @throws InitError
 */
function writeSet(root: string, files: readonly RenderedFile[], defaultMode: number): string {
  const folder = randomHiddenName();
  // The app may run as another user, and must be able to enter the folders whatever umask this process inherited.
  const umask = process.umask(0o022);
  try {
    explainWriteError('CREDENTIALS_PATH', root, () => mkdirSync(join(root, folder)));
    for (const { path, mode, content } of files) {
      const file = join(root, folder, path);
      explainWriteError('CREDENTIALS_PATH', join(root, path), () => {
        mkdirSync(dirname(file), { recursive: true });
        createFile(file, content, mode ?? defaultMode);
      });
    }
    return folder;
  } catch (error) {
    rmSync(join(root, folder), { recursive: true, force: true });
    throw error;
  } finally {
    process.umask(umask);
  }
}

/** Creates a symlink in the volume's root for each top-level entry of the set, and removes the obsolete symlinks. */
function updateRootLinks(root: string, folder: string): void {
  const names = readdirSync(join(root, folder));
  for (const name of names) {
    const target = join(DATA_LINK, name);
    if (linkTarget(join(root, name)) !== target) replaceLink(root, name, target);
  }
  for (const name of readdirSync(root)) {
    if (linkTarget(join(root, name)) === join(DATA_LINK, name) && !names.includes(name)) {
      modifyFile(join(root, name), rmSync);
    }
  }
}

/**
 * Writes the files without symlinks, as Vault Agent does. That way, an app that deletes its file after reading it
 * leaves no copy behind, and a folder mounted with `subPath` stays current. The files cannot be replaced atomically as
 * a set, but all are written in full before the first is replaced.
 * @param agentRoot the folder under which files with absolute paths are written
 * @returns whether an existing file was replaced
 * @throws InitError
 */
export function writePlainFiles(
  root: string,
  agentRoot: string,
  files: readonly RenderedFile[],
  defaultMode: number,
): boolean {
  const changed = files
    .map((file, index) => {
      const path = join(isAbsolute(file.path) ? agentRoot : root, file.path);
      // The temporary name is predictable, so that the next run removes a file that a killed process left behind.
      return { ...file, path, temporary: join(dirname(path), `..new-${index}`) };
    })
    .filter(({ path, content }) => !hasContent(path, content));
  const umask = process.umask(0o022);
  try {
    for (const { path, temporary, content, mode } of changed) {
      explainWriteError('CREDENTIALS_PATH', path, () => {
        mkdirSync(dirname(path), { recursive: true });
        rmSync(temporary, { force: true });
        createFile(temporary, content, mode ?? defaultMode);
      });
    }
    const replaces = changed.some(({ path }) => existsSync(path));
    for (const { path, temporary } of changed) modifyFile(path, () => renameSync(temporary, path));
    return replaces;
  } finally {
    process.umask(umask);
    for (const { temporary } of changed) if (existsSync(temporary)) rmSync(temporary);
  }
}

/** Removes every set except the current one. Such sets are left behind when a process is killed. */
export function removeLeftovers(root: string, log: Logger): void {
  const current = currentSet(root);
  for (const name of readdirSync(root)) {
    if (name.startsWith('..') && name !== DATA_LINK && name !== current) removeSet(root, name, log);
  }
}

/** Removes a set. A failure is only logged, because a leftover set should not keep the app from starting. */
function removeSet(root: string, folder: string, log: Logger): void {
  try {
    modifyFile(join(root, folder), (path) => rmSync(path, { recursive: true, force: true }));
  } catch (error) {
    log.warn({ reason: messageOf(error) }, 'could not remove old secrets from the volume');
  }
}

/**
 * Runs an operation that replaces or removes a file. If it fails on another user's file, the error names that user: a
 * volume that outlives its pod can contain such files.
 * @throws InitError
 */
function modifyFile(path: string, operation: (path: string) => void): void {
  try {
    explainWriteError('CREDENTIALS_PATH', path, () => operation(path));
  } catch (cause) {
    const owner = lstatSync(path, { throwIfNoEntry: false })?.uid;
    if (owner === undefined || owner === process.geteuid?.()) throw cause;
    const advice = `delete it, set runAsUser: ${owner}, or use an emptyDir volume`;
    throw new InitError('write-failed', `${path} belongs to user ${owner}: ${advice}`);
  }
}

function randomHiddenName(): string {
  return `..${randomName()}`;
}

/**
 * Returns the folder of the current set. The name is validated, because an app with write access to the volume could
 * otherwise redirect the symlink and choose what gets removed.
 */
function currentSet(root: string): string | undefined {
  const folder = linkTarget(join(root, DATA_LINK));
  return folder !== undefined && /^\.\.[0-9a-f]{32}$/.test(folder) ? folder : undefined;
}

/** Creates a symlink, atomically replacing any file or symlink of the same name. */
function replaceLink(root: string, name: string, target: string): void {
  const temporary = join(root, randomHiddenName());
  modifyFile(join(root, name), (path) => {
    symlinkSync(target, temporary);
    try {
      renameSync(temporary, path);
    } catch (error) {
      rmSync(temporary, { force: true });
      throw error;
    }
  });
}

function linkTarget(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}

function isSameSet(folder: string, files: readonly RenderedFile[]): boolean {
  try {
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    const present = names.filter((name) => lstatSync(join(folder, name)).isFile());
    const isUnchanged = ({ path, content }: RenderedFile) =>
      hasContent(join(folder, path), content);
    return present.length === files.length && files.every(isUnchanged);
  } catch {
    return false;
  }
}

function hasContent(path: string, content: RenderedFile['content']): boolean {
  try {
    return readFileSync(path).equals(Buffer.from(content));
  } catch {
    return false;
  }
}

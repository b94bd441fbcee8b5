import {
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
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
  const inVolume = (name: string) =>
    files
      .filter(({ path }) => path.startsWith(`/${name}/`))
      .map((file) => ({ ...file, path: file.path.slice(`/${name}/`.length) }));
  const sets = [
    { root, files: files.filter(({ path }) => !isAbsolute(path)), mountPoints: undefined },
    ...plan.volumes.map((volume) => ({ ...volume, files: inVolume(volume.name) })),
  ];
  let hasReplaced = false;
  for (const set of sets) {
    const previous = replaceFiles(set.root, set.files, mode, {
      mountPoints: set.mountPoints,
    })?.previous;
    if (previous === undefined) continue;
    hasReplaced = true;
    const remove = () => removeSet(set.root, previous, log);
    // An app can be reading the previous files only if this process is a sidecar.
    if (settings.keepRenewing) clock.callAt(clock.now() + KEEP_PREVIOUS_MS, remove);
    else remove();
  }
  return hasReplaced;
}

interface Layout {
  /**
   * Set for a volume that replaces a Secret: the folders to create for the volumes that are mounted inside it. As in the
   * kubelet's volume, a folder that exists then takes precedence over a file of the same name.
   */
  readonly mountPoints?: readonly string[] | undefined;
  /** Whether the app gets hard links instead of symlinks. By default it does if it could not follow a symlink. */
  readonly useHardLinks?: boolean;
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
  { mountPoints, useHardLinks = blocksSymlinks(root) }: Layout = {},
): { readonly previous: string | undefined } | undefined {
  const previous = currentSet(root);
  if (previous !== undefined && isSameSet(join(root, previous), files)) return undefined;
  const folder = writeSet(root, files, defaultMode);
  const isTaken = (path: string) =>
    mountPoints !== undefined &&
    lstatSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() === true;
  try {
    for (const path of mountPoints ?? []) makeFolder(join(root, path));
    // The hard links come before `..data`, so that a run which is killed in between is repeated by the next one.
    if (useHardLinks) updateHardLinks(root, folder, previous, isTaken);
    replaceLink(root, DATA_LINK, folder);
  } catch (error) {
    rmSync(join(root, folder), { recursive: true, force: true });
    throw error;
  }
  if (!useHardLinks) updateRootLinks(root, folder, isTaken);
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
function updateRootLinks(root: string, folder: string, isTaken: (name: string) => boolean): void {
  const names = readdirSync(join(root, folder));
  for (const name of names) {
    const target = join(DATA_LINK, name);
    if (linkTarget(join(root, name)) !== target && !isTaken(name)) replaceLink(root, name, target);
  }
  for (const name of readdirSync(root)) {
    if (linkTarget(join(root, name)) === join(DATA_LINK, name) && !names.includes(name)) {
      modifyFile(join(root, name), rmSync);
    }
  }
}

/**
 * Whether other users can't follow the symlinks that this process creates in the folder. With fs.protected_symlinks, which
 * most distributions turn on, Linux forbids that in a sticky, world-writable folder of another user. The root of an
 * emptyDir in memory is such a folder. The kubelet's own symlinks are exempt, because the folder is root's too.
 */
export function blocksSymlinks(
  folder: string,
  setting = '/proc/sys/fs/protected_symlinks',
): boolean {
  const { mode = 0, uid } = statSync(folder, { throwIfNoEntry: false }) ?? {};
  // Older kernels let only root read the setting, and then it counts as on.
  return (mode & 0o1002) === 0o1002 && uid !== process.geteuid?.() && !hasContent(setting, '0\n');
}

/**
 * Gives each file of the set a hard link at its path in the volume, and removes those of the previous set that are gone.
 * Each file is replaced atomically, but the files are replaced one after the other.
 */
function updateHardLinks(
  root: string,
  folder: string,
  previous: string | undefined,
  isTaken: (path: string) => boolean,
): void {
  const paths = new Set(filesIn(join(root, folder)));
  const previousPaths =
    previous && existsSync(join(root, previous)) ? filesIn(join(root, previous)) : [];
  for (const path of previousPaths.filter((path) => !(paths.has(path) || isTaken(path)))) {
    modifyFile(join(root, path), (file) => rmSync(file, { force: true }));
    for (
      let parent = dirname(path);
      parent !== '.' && isEmpty(join(root, parent));
      parent = dirname(parent)
    ) {
      modifyFile(join(root, parent), rmdirSync);
    }
  }
  for (const path of paths) {
    makeFolder(dirname(join(root, path)));
    if (!isTaken(path)) replaceLink(root, path, join(root, folder, path), linkSync);
  }
}

function isEmpty(folder: string): boolean {
  return existsSync(folder) && readdirSync(folder).length === 0;
}

/** Creates a folder and its parents, which an app must be able to enter whatever umask this process has inherited. */
function makeFolder(path: string): void {
  const umask = process.umask(0o022);
  try {
    explainWriteError('CREDENTIALS_PATH', path, () => mkdirSync(path, { recursive: true }));
  } finally {
    process.umask(umask);
  }
}

function filesIn(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => lstatSync(join(folder, name)).isFile());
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

/** Creates a link, atomically replacing any file or symlink of the same name. */
function replaceLink(
  root: string,
  name: string,
  target: string,
  link: (target: string, path: string) => void = symlinkSync,
): void {
  const temporary = join(root, randomHiddenName());
  modifyFile(join(root, name), (path) => {
    link(target, temporary);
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
    const isUnchanged = ({ path, content }: RenderedFile) =>
      hasContent(join(folder, path), content);
    return filesIn(folder).length === files.length && files.every(isUnchanged);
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

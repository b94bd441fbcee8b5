/**
 * The links through which an app reaches the current set of files (file-set.ts). They are symlinks, as in the kubelet's
 * volumes, or hard links where the kernel would not let the app follow a symlink.
 */
import {
  existsSync,
  linkSync,
  lstatSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { makeFolder, tryOr } from '../../base/files.ts';
import { filesIn, hasContent, modifyFile, randomHiddenName } from './file-operations.ts';

/** The current set of files: a symlink to its folder, as in the kubelet's volumes, or with hard links the folder itself. */
export const DATA_LINK = '..data';

/** Whether a path in the volume gets no link, because a folder has taken its place. */
type IsTaken = (path: string) => boolean;

/**
 * Creates the folders for the volumes that are mounted inside a volume which replaces a Secret. The kubelet gives a
 * Secret's file no link if the first part of its path is such a folder, or one that it has created for a `subPath`.
 */
export function makeMountPoints(root: string, mountPoints: readonly string[]): IsTaken {
  const firstPart = (path: string) => path.split('/')[0];
  for (const path of mountPoints) modifyFile(join(root, path), makeFolder);
  return (path) =>
    mountPoints.some((mountPoint) => firstPart(mountPoint) === firstPart(path)) ||
    lstatSync(join(root, path), { throwIfNoEntry: false })?.isDirectory() === true;
}

/** Creates a symlink in the volume's root for each top-level entry of the set, and removes the obsolete symlinks. */
export function updateSymlinks(root: string, folder: string, isTaken: IsTaken): void {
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
 * emptyDir in memory is such a folder. The rule also binds an app that runs as root. It doesn't affect the kubelet's
 * symlinks, which belong to the folder's owner.
 */
export function blocksSymlinks(
  folder: string,
  setting = '/proc/sys/fs/protected_symlinks',
): boolean {
  const { mode = 0, uid } = statSync(folder, { throwIfNoEntry: false }) ?? {};
  // Older kernels let only root read the setting, and then it counts as on.
  return (mode & 0o1002) === 0o1002 && uid !== process.geteuid?.() && !hasContent(setting, '0\n');
}

/** Gives each file of the set a hard link at its path in the volume. Each is replaced atomically, one after the other. */
export function updateHardLinks(root: string, folder: string, isTaken: IsTaken): void {
  const inodeOf = (path: string) => lstatSync(path, { bigint: true, throwIfNoEntry: false })?.ino;
  for (const path of filesIn(join(root, folder))) {
    const [link, file] = [join(root, path), join(root, folder, path)];
    if (isTaken(path) || inodeOf(link) === inodeOf(file)) continue;
    modifyFile(dirname(link), makeFolder);
    replaceLink(root, path, file, linkSync);
  }
}

/** Removes the hard links of a set's files, except for those to keep, and the folders that are then empty. */
export function removeHardLinks(
  root: string,
  folder: string,
  keep: (path: string) => boolean,
): void {
  if (!lstatSync(join(root, folder), { throwIfNoEntry: false })?.isDirectory()) return;
  for (const path of filesIn(join(root, folder)).filter((path) => !keep(path))) {
    if (existsSync(join(root, path))) modifyFile(join(root, path), rmSync);
    for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) {
      if (isEmpty(join(root, parent))) modifyFile(join(root, parent), rmdirSync);
    }
  }
}

function isEmpty(folder: string): boolean {
  return existsSync(folder) && lstatSync(folder).isDirectory() && readdirSync(folder).length === 0;
}

/** Creates a link, atomically replacing any file or symlink of the same name. */
export function replaceLink(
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

export function linkTarget(path: string): string | undefined {
  return tryOr(undefined, () => readlinkSync(path));
}

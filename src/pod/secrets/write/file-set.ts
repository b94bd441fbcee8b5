/** A set is all the files of one volume, in a hidden folder. Each update writes a new set, as the kubelet does. */
import { lstatSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Logger } from '../../../shared/base/logger.ts';
import { COPY_FOLDER } from '../../../shared/wire/copy-folder.ts';
import { createFile, tryOr } from '../../base/files.ts';
import { explainWriteError } from '../../credential/credential-files.ts';
import {
  blocksSymlinks,
  DATA_LINK,
  linkTarget,
  makeMountPoints,
  removeHardLinks,
  replaceLink,
  updateHardLinks,
  updateSymlinks,
} from './file-links.ts';
import { filesIn, hasContent, modifyFile, randomHiddenName } from './file-operations.ts';
import type { RenderedFile } from './render.ts';

interface Layout {
  /** Set for a volume that replaces a Secret: the folders at which other volumes are mounted inside it. */
  readonly mountPoints?: readonly string[] | undefined;
  /** Whether the app gets hard links instead of symlinks. By default it does if it could not follow a symlink. */
  readonly useHardLinks?: boolean;
}

/**
 * Replaces all files atomically, by writing them to a new folder and then pointing one symlink at that folder. The
 * current set stays if the new one is identical or cannot be written. With hard links, each file is replaced atomically,
 * but not all at once. A run that was killed at any point is repaired, even if no content has changed since.
 * @returns whether a set was replaced
 * @throws InitError
 */
export function replaceFiles(
  root: string,
  files: readonly RenderedFile[],
  defaultMode: number,
  log: Logger,
  { mountPoints, useHardLinks = blocksSymlinks(root) }: Layout = {},
): boolean {
  const isTaken = mountPoints === undefined ? () => false : makeMountPoints(root, mountPoints);
  const paths = new Set(files.map(({ path }) => path));
  const unlink = (set: string) => {
    if (useHardLinks) removeHardLinks(root, set, (path) => paths.has(path) || isTaken(path));
  };
  // A set that a killed process has left could take the space that the new one needs.
  removeLeftovers(root, log, unlink);
  const previous = currentSet(root);
  if (previous !== undefined && isSameSet(join(root, previous), files)) {
    (useHardLinks ? updateHardLinks : updateSymlinks)(root, previous, isTaken);
    return false;
  }
  const folder = randomHiddenName();
  try {
    writeSet(root, folder, files, defaultMode);
    if (previous !== undefined) unlink(previous);
    // The hard links come before `..data`, so that the next run still sees a change if this one is killed in between.
    if (useHardLinks) updateHardLinks(root, folder, isTaken);
    // A rename can't replace a folder, or put one in the place of a symlink.
    if (useHardLinks || previous === DATA_LINK)
      renameIfPresent(root, DATA_LINK, randomHiddenName());
    // A symlink that the app may not follow would make every program fail that walks through the volume.
    if (useHardLinks) renameIfPresent(root, folder, DATA_LINK);
    else replaceLink(root, DATA_LINK, folder);
  } catch (error) {
    rmSync(join(root, folder), { recursive: true, force: true });
    throw error;
  }
  if (!useHardLinks) updateSymlinks(root, folder, isTaken);
  // Like the kubelet, we remove the previous set at once: an app that watches a file reloads when that file is removed.
  removeLeftovers(root, log);
  return previous !== undefined;
}

function renameIfPresent(root: string, from: string, to: string): void {
  if (lstatSync(join(root, from), { throwIfNoEntry: false }) === undefined) return;
  modifyFile(join(root, from), (path) => renameSync(path, join(root, to)));
}

/**
 * Creates the folder, and writes the files to it.
 * @throws InitError
 */
function writeSet(
  root: string,
  folder: string,
  files: readonly RenderedFile[],
  defaultMode: number,
): void {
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
  } finally {
    process.umask(umask);
  }
}

/**
 * Removes every set except the current one. A failure is only logged, because a leftover should not keep the app from
 * starting.
 * @param unlink is called first, because only the set itself tells which hard links it may have
 */
function removeLeftovers(root: string, log: Logger, unlink?: (set: string) => void): void {
  const inUse = [DATA_LINK, currentSet(root), COPY_FOLDER];
  for (const name of readdirSync(root)) {
    if (!name.startsWith('..') || inUse.includes(name)) continue;
    try {
      unlink?.(name);
      modifyFile(join(root, name), (path) => rmSync(path, { recursive: true, force: true }));
    } catch (error) {
      log.warn({ reason: messageOf(error) }, 'could not remove old secrets from the volume');
    }
  }
}

/**
 * Returns the folder of the current set. The name is validated, because an app with write access to the volume could
 * otherwise redirect the symlink and choose what gets removed.
 */
function currentSet(root: string): string | undefined {
  if (lstatSync(join(root, DATA_LINK), { throwIfNoEntry: false })?.isDirectory()) return DATA_LINK;
  const folder = linkTarget(join(root, DATA_LINK));
  return folder !== undefined && /^\.\.[0-9a-f]{32}$/.test(folder) ? folder : undefined;
}

function isSameSet(folder: string, files: readonly RenderedFile[]): boolean {
  const isUnchanged = ({ path, content }: RenderedFile) => hasContent(join(folder, path), content);
  return tryOr(false, () => filesIn(folder).length === files.length && files.every(isUnchanged));
}

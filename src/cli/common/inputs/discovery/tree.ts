/** The directory tree that discovery never leaves. All paths are absolute, and directories are without symlinks. */
import { readdirSync, realpathSync } from 'node:fs';
import { dirname, isAbsolute, join, matchesGlob, relative, resolve, sep } from 'node:path';
import { codeOf } from '../../../../shared/base/errors.ts';
import { has, isFolder, isWithin, shown } from '../paths.ts';
import type { Skipped } from '../skipped.ts';

export const IGNORED: readonly string[] = ['.git', 'node_modules'];

/** The directories that contain the path, from the outermost to the innermost. */
export function parentsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [] : [...parentsOf(parent), parent];
}

/** @param patterns match a path, relative to the current directory, or one of the directories around it */
export function isExcluded(path: string, patterns: readonly string[] = []): boolean {
  return patterns
    .map((pattern) => shown(resolve(pattern)))
    .some((pattern) =>
      [...parentsOf(path), path]
        .map(shown)
        .some((one) => isAbsolute(one) === isAbsolute(pattern) && matchesGlob(one, pattern)),
    );
}

/** The Git repository of a path on the command line. Without one, it is that directory, or for a file the current one. */
export function rootOf(path: string): string {
  const repository = [...parentsOf(path), path].findLast((one) => has(one, '.git'));
  if (repository !== undefined) return repository;
  if (isFolder(path)) return path;
  return isWithin(process.cwd(), path) ? process.cwd() : dirname(path);
}

/** Resolves symlinks. Undefined if the target is missing, outside the tree, or in `.git`, which can hold a CI job's token. */
export function targetIn(root: string, path: string): string | undefined {
  try {
    const target = realpathSync.native(path);
    // A name that isn't UTF-8 is decoded to that of another file, which would be inspected in its place.
    if (`${path}${target}`.includes('\ufffd')) return undefined;
    const steps = relative(root, target).toLowerCase().split(sep);
    return isWithin(root, target) && !steps.includes('.git') ? target : undefined;
  } catch {
    return undefined;
  }
}

/** The directory in the tree that a symlink leads to. One that contains the symlink would be a loop. */
export function linkedFolder(root: string, link: string): string | undefined {
  const target = targetIn(root, link);
  return target !== undefined && isFolder(target) && !isWithin(target, link) ? target : undefined;
}

/** Lists everything but directories, in the order of the names. Symlinks are listed, and not followed. */
export function filesUnder(folder: string, onUnreadable?: (skipped: Skipped) => void): string[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
      .filter(({ name }) => !IGNORED.includes(name))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
      .flatMap((entry) => {
        const path = join(folder, entry.name);
        return entry.isDirectory() ? filesUnder(path, onUnreadable) : path;
      });
  } catch (error) {
    const reason = `it can't be read (${codeOf(error)})`;
    onUnreadable?.({ path: shown(folder), kind: 'not-read', reason });
    return [];
  }
}

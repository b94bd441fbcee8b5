/** Applies `.gitignore` files to directories. Git itself may be missing, and would run what a repository's configuration names. */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import ignore, { type Ignore } from 'ignore';
import { isFile } from '../paths.ts';
import { targetIn } from './tree.ts';

export interface IgnoreFile {
  readonly folder: string;
  readonly rules: Ignore;
}

/** The directory's own `.gitignore`. There is none outside the tree. */
export function ignoreFileIn(root: string, folder: string): IgnoreFile[] {
  const file = targetIn(root, join(folder, '.gitignore'));
  if (file === undefined || !isFile(file)) return [];
  try {
    return [{ folder, rules: ignore({ ignorecase: false }).add(readFileSync(file, 'utf8')) }];
  } catch {
    return [];
  }
}

/** @param files from the outermost to the innermost */
export function isIgnored(path: string, files: readonly IgnoreFile[]): boolean {
  const results = files.map(({ folder, rules }) => rules.test(`${relative(folder, path)}/`));
  return results.findLast(({ ignored, unignored }) => ignored || unignored)?.ignored ?? false;
}

/** Applies `.gitignore` files to directories. Git itself may be missing, and would run what a repository's configuration names. */
import { readFileSync } from 'node:fs';
import { basename, join, matchesGlob, relative } from 'node:path';
import { isFile } from '../paths.ts';
import { targetIn } from './tree.ts';

export interface IgnoreRule {
  readonly matches: (folder: string) => boolean;
  readonly isNegated: boolean;
}

/** The rules of the directory's own `.gitignore`. There are none outside the tree. */
export function ignoreRulesIn(root: string, folder: string): IgnoreRule[] {
  const file = targetIn(root, join(folder, '.gitignore'));
  if (file === undefined || !isFile(file)) return [];
  try {
    return readFileSync(file, 'utf8')
      .split('\n')
      .map((line) => line.trimEnd())
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => ruleFrom(line, folder));
  } catch {
    return [];
  }
}

/** @param rules from the outermost file to the innermost */
export function isIgnored(folder: string, rules: readonly IgnoreRule[]): boolean {
  return rules.findLast(({ matches }) => matches(folder))?.isNegated === false;
}

function ruleFrom(line: string, base: string): IgnoreRule {
  const pattern = line.replace(/^!|\/$/g, '');
  const isAnchored = pattern.includes('/');
  // Git has no alternatives in braces or parentheses.
  const glob = pattern.replace(/^\//, '').replace(/[{(]/g, '[$&]');
  // Matching a glob is slow, and most directories don't even have its first word.
  const word = /[\w.-]+/.exec(glob.replace(/\[.*\]/, '*'))?.[0] ?? '';
  return {
    isNegated: line.startsWith('!'),
    matches: (folder) =>
      folder.includes(word, base.length) &&
      matchesGlob(isAnchored ? relative(base, folder) : basename(folder), glob),
  };
}

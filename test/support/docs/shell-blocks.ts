import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');

/** An archive of a release, with a * for its version. Both shells expand this glob, because the reader has the file. */
export const RELEASE_ARCHIVE: RegExp = /(?<= )[\w/-]+-\*[\w-]*\.(?:tgz|tar)\b/g;

export interface ShellBlock {
  /** Such as README.md:12. */
  readonly place: string;
  readonly commands: string;
}

/** The shell blocks of all pages, including those in lists, as a reader copies them. */
export function shellBlocks(): ShellBlock[] {
  const pages = globSync(['*.md', '{docs,deploy,bench,e2e}/**/*.md'], { cwd: ROOT });
  return pages.flatMap((page) => {
    const text = readFileSync(join(ROOT, page), 'utf8');
    return [...text.matchAll(/^( *)```(?:sh|bash|shell)\n(.*?)^\1```$/gms)].map((block) => {
      const [, indent = '', commands = ''] = block;
      return {
        place: `${page}:${text.slice(0, block.index).split('\n').length}`,
        commands: commands.replace(new RegExp(`^${indent}`, 'gm'), ''),
      };
    });
  });
}

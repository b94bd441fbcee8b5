import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Generator } from './generators.ts';

/**
 * The new text of each file below `root` that is out of date. Several generators may work on one file.
 * @throws Error if a generator finds no file, as after a rename
 */
export function regenerate(root: string, generators: readonly Generator[]): Map<string, string> {
  const changed = new Map<string, string>();
  for (const { files, rewrite } of generators) {
    const paths = globSync(files, { cwd: root });
    if (paths.length === 0)
      throw new Error(`no file matches ${files} (tools/generate/generators.ts)`);
    for (const path of paths) {
      const text = changed.get(path) ?? readFileSync(join(root, path), 'utf8');
      const rewritten = rewrite(text);
      if (rewritten !== text) changed.set(path, rewritten);
    }
  }
  return changed;
}

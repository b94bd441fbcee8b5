/**
 * Compiles the init container's scripts in a folder, and writes a code cache beside each:
 * `node --random-seed=1 tools/code-cache.ts FOLDER`. Without a fixed seed, no two builds have the same bytes.
 */
import { globSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { filesOfScript, loadScript, SCRIPTS } from '../src/bin/init/scripts.ts';

const [folder = ''] = process.argv.slice(2);
// V8 would take an old cache for any source of the same length.
for (const file of globSync('*.code-cache', { cwd: folder })) rmSync(join(folder, file));
for (const name of SCRIPTS) {
  // Otherwise V8 compiles a function only when it is first called.
  setFlagsFromString('--no-lazy');
  const script = loadScript(folder, name);
  // A cache records the current flags, and fits only a process that has the same ones.
  setFlagsFromString('--lazy');
  writeFileSync(join(folder, filesOfScript(name).cache), script.createCachedData());
}

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Script } from 'node:vm';

/**
 * The files of this folder that the build makes into scripts, of which a pod runs one. They are not ES modules, because
 * Node has no stable way to give those a code cache (docs/adr/0006-init-container.md).
 */
export const SCRIPTS = ['token-only', 'with-secrets'] as const;

export type ScriptName = (typeof SCRIPTS)[number];

/**
 * The names of a built script and of its code cache, which holds V8's bytecode for it. The cache is named after the Node
 * that runs this: V8 sometimes accepts the cache of another version, and then crashes (nodejs/node#62781).
 */
export function filesOfScript(name: ScriptName): Record<'source' | 'cache', string> {
  const stem = `kubernetes-vault-init.${name}`;
  const node = `${process.version}-${process.platform}-${process.arch}`;
  return { source: `${stem}.js`, cache: `${stem}.${node}.code-cache` };
}

/** V8 compiles the source as usual if there is no cache, or if it was made with other options. */
export function loadScript(folder: string, name: ScriptName): Script {
  const { source, cache } = filesOfScript(name);
  const cacheFile = join(folder, cache);
  const cachedData = existsSync(cacheFile) ? readFileSync(cacheFile) : undefined;
  return new Script(readFileSync(join(folder, source), 'utf8'), { filename: source, cachedData });
}

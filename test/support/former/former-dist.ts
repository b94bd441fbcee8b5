import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { untar } from '../../../tools/images/engine/archive.ts';
import { cacheFolder, isExecutable } from '../../../tools/servers/cache.ts';
import { placeAtOnce } from '../../../tools/servers/place.ts';
import { run } from '../../../tools/servers/run.ts';
import former from './former-version.json' with { type: 'json' };

const ROOT = join(import.meta.dirname, '..', '..', '..');

export const FORMER_VERSION = former.version;
export const FORMER_COMMIT = former.commit;

/**
 * The folder with the programs of the previous version. If they are missing, builds them from git with the
 * libraries of its own lock file.
 * @throws Error in one line, if the history is too short, or they cannot be built
 */
export async function formerDist(): Promise<string> {
  const name = `former-${former.version}-${former.commit.slice(0, 12)}`;
  const target = join(cacheFolder(process.env), name);
  if (!isExecutable(join(target, 'kubernetes-vault.mjs'))) await placeAtOnce(target, buildFormer);
  return target;
}

async function buildFormer(content: string, scratch: string): Promise<void> {
  const [archive, checkout] = [join(scratch, 'former.tar'), join(scratch, 'checkout')];
  const { commit, version } = former;
  const exported = await run('git', ['archive', `--output=${archive}`, commit], { cwd: ROOT });
  if (!exported.ok) {
    const advice = `get it, as by 'git fetch --unshallow'`;
    throw new Error(`${version} is not in the history (commit ${commit}): ${advice}`);
  }
  mkdirSync(checkout);
  await untar(archive, checkout);
  const installed = await run('npm', ['ci', '--ignore-scripts', '--no-audit'], { cwd: checkout });
  if (!installed.ok) throw new Error(`npm ci failed for ${version}: ${installed.tail}`);
  const built = await run(process.execPath, ['tools/build.ts', content], { cwd: checkout });
  if (!built.ok) throw new Error(`${version} cannot be built any more: ${built.tail}`);
}

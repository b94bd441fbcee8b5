import { existsSync, globSync, mkdirSync, renameSync } from 'node:fs';
import { basename, join } from 'node:path';
import { untar } from '../../../tools/images/engine/archive.ts';
import { cacheFolder, isExecutable } from '../../../tools/servers/cache.ts';
import { placeAtOnce } from '../../../tools/servers/place.ts';
import { run } from '../../../tools/servers/run.ts';
import former from './former-version.json' with { type: 'json' };

const ROOT = join(import.meta.dirname, '..', '..', '..');

export const FORMER_VERSION = former.version;
export const FORMER_COMMIT = former.commit;

/** A version in the history. */
export interface Release {
  readonly version: string;
  readonly commit: string;
}

/** The first version that promised to stay compatible. */
export const FIRST_RELEASE: Release = {
  version: '1.0.0-rc.1',
  commit: '0f07ac94e2eb600201bca89f958b5f1436ed6e96',
};

/** The last version whose pods report no leases, and whose writers report no changes. */
export const BEFORE_LEASE_REPORTS: Release = {
  version: '1.0.0-rc.2',
  commit: '607afa4a1e3b76cd70ce34e5cbd023bac41ed9f5',
};

/** The last version whose pods don't list their variables, and whose writers don't notice a restore into another namespace. */
export const BEFORE_RESTORES: Release = {
  version: '1.0.0-rc.4',
  commit: 'a915dbb6889ce874c57e8492977e9f1dc90857ed',
};

/**
 * The folder with the programs of a release, by default the previous one. If they are missing, builds them from git
 * with the libraries of its own lock file.
 * @throws Error in one line, if the history is too short, or they cannot be built
 */
export async function formerDist(release: Release = former): Promise<string> {
  const name = `former-${release.version}-${release.commit.slice(0, 12)}`;
  const target = join(cacheFolder(process.env), name);
  if (!isExecutable(join(target, 'kubernetes-vault.mjs'))) {
    await placeAtOnce(target, (content, scratch) => buildFormer(release, content, scratch));
  }
  return target;
}

/** The archives of a release's images, by default the previous one's. If they are missing, builds them by its own `make images`. */
export async function formerImages(release: Release = former): Promise<string[]> {
  const target = `${await formerDist(release)}-images`;
  if (!existsSync(target)) {
    await placeAtOnce(target, async (content, scratch) => {
      const cwd = await formerCheckout(release, scratch);
      const settings = ['ENGINE=buildah', `REVISION=${release.commit}`];
      const built = await run('make', ['images', ...settings], { cwd });
      if (!built.ok) throw new Error(`make images failed for ${release.version}: ${built.tail}`);
      for (const archive of globSync(join(cwd, 'dist/images/*.tar')))
        renameSync(archive, join(content, basename(archive)));
    });
  }
  return globSync(join(target, '*.tar'));
}

/**
 * Puts the files of a release into a new folder in `scratch`, and returns its path.
 * @throws Error in one line, if the history is too short
 */
export async function formerCheckout({ commit, version }: Release, scratch: string) {
  const [archive, checkout] = [join(scratch, 'former.tar'), join(scratch, 'checkout')];
  const exported = await run('git', ['archive', `--output=${archive}`, commit], { cwd: ROOT });
  if (!exported.ok) {
    const advice = `get it, as by 'git fetch --unshallow'`;
    throw new Error(`${version} is not in the history (commit ${commit}): ${advice}`);
  }
  mkdirSync(checkout);
  await untar(archive, checkout);
  return checkout;
}

async function buildFormer(release: Release, content: string, scratch: string): Promise<void> {
  const { version } = release;
  const checkout = await formerCheckout(release, scratch);
  const installed = await run('npm', ['ci', '--ignore-scripts', '--no-audit'], { cwd: checkout });
  if (!installed.ok) throw new Error(`npm ci failed for ${version}: ${installed.tail}`);
  const built = await run(process.execPath, ['tools/build.ts', content], { cwd: checkout });
  if (!built.ok) throw new Error(`${version} cannot be built any more: ${built.tail}`);
}

import { isFolder } from '../images/build-all.ts';
import { platformNames } from '../images/platform.ts';
import { readSettings, type Settings } from '../images/settings.ts';
import { Failure } from '../servers/failure.ts';
import { type CliPlatform, cliPlatforms } from './cli-archives.ts';

/** The settings of a release. */
export interface ReleaseSettings {
  /** The settings of the images, for each platform. */
  readonly platforms: readonly [Settings, ...Settings[]];
  /** The platforms of the command line's archives. */
  readonly cli: readonly CliPlatform[];
  /** The environment in which images are built. */
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Reads the settings from the environment. They are those of `make images`, except that PLATFORM can have
 * several values, separated by commas, and is by default all of them, and ENGINE is by default buildah.
 * @throws Failure if they cannot make the same release twice
 */
export async function readReleaseSettings(
  env: NodeJS.ProcessEnv,
  checkout: string,
): Promise<ReleaseSettings> {
  const engine = env['ENGINE'] || 'buildah';
  if (engine === 'docker') {
    throw new Failure('ENGINE=docker builds different images each time: use podman or buildah');
  }
  const names = env['PLATFORM']?.split(',') ?? platformNames();
  const [first, ...others] = await Promise.all(
    names.map((name) => readSettings({ ...env, PLATFORM: name.trim() }, checkout)),
  );
  if (first === undefined) throw new Failure('PLATFORM is empty');
  if (first.base && isFolder(first.base) && others.length > 0) {
    throw new Failure('BASE is a folder, which has one architecture: set PLATFORM to it, too');
  }
  return {
    platforms: [first, ...others],
    cli: cliPlatforms(env['PLATFORM']),
    env: { ...env, ENGINE: engine },
  };
}

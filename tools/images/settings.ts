import { run } from '../servers/run.ts';
import { type Platform, platformOf } from './platform.ts';

/** The settings from the environment and the checkout. */
export interface Settings {
  readonly platform: Platform;
  /** Whether the images are for another architecture than this machine's. */
  readonly isForeign: boolean;
  /** BASE: an image's name, or the folder of a root filesystem. */
  readonly base: string | undefined;
  /** The prefix of an image's name, with its slash. */
  readonly prefix: string;
  /** The time of the images, in seconds since 1970. */
  readonly time: number;
  readonly revision: string;
  /** SOURCE: where the source can be found, for a label. */
  readonly source: string | undefined;
}

/**
 * Reads the settings from the environment: PLATFORM, BASE, IMAGE_PREFIX, SOURCE, SOURCE_DATE_EPOCH and
 * REVISION. The last two are by default those of the current commit.
 * @throws Failure if there is no such platform
 */
export async function readSettings(env: NodeJS.ProcessEnv, checkout: string): Promise<Settings> {
  const platform = platformOf(env['PLATFORM'], process.arch);
  const prefix = env['IMAGE_PREFIX'];
  return {
    platform,
    isForeign: platform.node !== process.arch,
    base: env['BASE'] || undefined,
    prefix: prefix ? `${prefix.replace(/\/+$/, '')}/` : '',
    time: await buildTime(env, checkout),
    revision: env['REVISION'] || (await revisionOf(checkout)) || 'unknown',
    source: env['SOURCE'] || undefined,
  };
}

/** The time of all built files, in seconds since 1970: SOURCE_DATE_EPOCH, or that of the current commit. */
export async function buildTime(env: NodeJS.ProcessEnv, checkout: string): Promise<number> {
  return Number(
    env['SOURCE_DATE_EPOCH'] || (await git(checkout, 'log', '-1', '--format=%ct')) || 0,
  );
}

function revisionOf(checkout: string): Promise<string> {
  return git(checkout, 'describe', '--always', '--dirty', '--abbrev=40', '--exclude=*');
}

/** The output of git, or nothing without git or a repository. */
async function git(cwd: string, ...args: readonly string[]): Promise<string> {
  try {
    const { ok, stdout } = await run('git', args, { cwd });
    return ok ? stdout.trim() : '';
  } catch {
    return '';
  }
}

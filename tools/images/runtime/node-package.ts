import { copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Failure } from '../../servers/failure.ts';
import { run } from '../../servers/run.ts';
import { step } from '../../servers/step.ts';
import type { Platform } from '../platform.ts';

export interface NodePlatform extends Platform {
  /** By default Linux. */
  readonly os?: 'linux' | 'darwin';
}

/** The workspace whose dependencies are Node's binaries for Linux, one for each architecture. */
const WORKSPACE = 'tools/pinned-node';
const MANIFESTS = ['package.json', 'package-lock.json'];

/** For each system, the npm project that pins its binaries, and what `npm ci` needs to install only those. */
const PROJECTS = {
  linux: {
    root: '.',
    files: [...MANIFESTS, `${WORKSPACE}/package.json`],
    flags: [`--workspace=${WORKSPACE}`],
  },
  darwin: { root: 'tools/macos-node', files: MANIFESTS, flags: [] },
} as const;

/** The npm package with Node's binary for a platform. */
export function nodePackageName({ os = 'linux', node }: NodePlatform): string {
  return os === 'darwin' ? `node-bin-darwin-${node}` : `node-linux-${node}`;
}

/**
 * The folder of the package with Node's binary, as pinned by the lock file. If the installed one is for
 * another platform, installs it into `scratch`.
 * @throws Failure if npm cannot install it
 */
export async function nodePackage(
  checkout: string,
  platform: NodePlatform,
  scratch: string,
): Promise<string> {
  const name = nodePackageName(platform);
  const installed = join(checkout, 'node_modules', name);
  if (existsSync(installed)) return installed;
  const folder = join(scratch, name);
  const { os = 'linux' } = platform;
  const { root, files, flags } = PROJECTS[os];
  for (const file of files) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    copyFileSync(join(checkout, root, file), join(folder, file));
  }
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--include=optional', ...flags];
  const args = ['ci', ...options, `--os=${os}`, `--cpu=${platform.node}`];
  const { tail } = await step(`Fetching ${name}: about 10 seconds`, name, () =>
    run('npm', args, { cwd: folder }),
  );
  const fetched = join(folder, 'node_modules', name);
  if (!existsSync(fetched)) throw new Failure(`npm 10 or later could not install ${name}: ${tail}`);
  return fetched;
}

import { chmodSync, cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Platform, platformOf } from '../../../tools/images/platform.ts';
import { makeDebianRoot } from '../../../tools/images/runtime/debian-root.ts';
import { nodePackage } from '../../../tools/images/runtime/node-package.ts';
import { buildahEnvironment } from '../../../tools/servers/buildah.ts';
import { obtained } from '../../../tools/servers/obtained.ts';
import { run } from '../../../tools/servers/run.ts';

const CHECKOUT = join(import.meta.dirname, '../../..');

/** The programs that `RUN` needs besides npm: a shell, `dirname` and `uname`. */
const SHELL_PACKAGES = ['dash', 'coreutils'];

/** Arguments: a list of libraries for the dynamic linker, and the command. */
const WITH_LIBRARIES = 'mount --bind "$1" /etc/ld.so.cache && shift && exec "$@"';

/**
 * Buildah as if someone builds images by hand: it runs the Dockerfile's commands, has network access, and
 * knows the Dockerfile's base image.
 */
export interface PlainEngine {
  /** @throws Error with buildah's message, if it does not exit with 0 */
  call(args: readonly string[], cwd?: string): Promise<void>;
}

/** @param folder an empty folder for its images and settings */
export async function plainEngine(folder: string): Promise<PlainEngine> {
  const isRoot = process.getuid?.() === 0;
  const environment = buildahEnvironment(join(folder, 'buildah'), isRoot ? 'overlay' : 'vfs');
  const env = { ...environment, BUILDAH_ISOLATION: 'chroot', BUILDAH_LAYERS: 'true' };
  const words = await enteringWords(await obtained('buildah', process.env), folder, isRoot);
  const call = async (args: readonly string[], cwd = folder) => {
    await succeeds([...words, ...args], { cwd, env });
  };
  const root = join(folder, 'base');
  await makeNodeSystem(root, platformOf(undefined, process.arch), folder);
  const file = join(folder, 'base.Dockerfile');
  writeFileSync(file, 'FROM scratch\nCOPY . /\n');
  await call(['build', `--file=${file}`, `--tag=localhost/${baseOfDockerfile()}`, root]);
  return { call };
}

/**
 * The commands of a RUN find libraries only by the dynamic linker's list, and the machine's list does not
 * have those of an unpacked Debian package. Only buildah sees the list with both.
 */
async function enteringWords(buildah: string, folder: string, isRoot: boolean): Promise<string[]> {
  const packages = join(dirname(buildah), 'packages');
  const libraries = globSync('**/*.so*', { cwd: packages }).map((name) => join(packages, name));
  const folders = new Set(libraries.map((file) => dirname(file)));
  const list = join(folder, 'ld.so.cache');
  await succeeds(['/sbin/ldconfig', '-X', '-C', list, ...folders]);
  const user = isRoot ? [] : ['--user', '--map-root-user'];
  return ['unshare', '--mount', ...user, 'sh', '-c', WITH_LIBRARIES, 'sh', list, buildah];
}

/** The name of the Dockerfile's base image. */
export function baseOfDockerfile(): string {
  const dockerfile = readFileSync(join(CHECKOUT, 'Dockerfile'), 'utf8');
  return /^ARG BASE=(.+)$/m.exec(dockerfile)?.[1] ?? '';
}

/** Makes what the Dockerfile uses of Docker's Node image, with this machine's settings of npm. */
export async function makeNodeSystem(
  root: string,
  platform: Platform,
  scratch: string,
): Promise<void> {
  await makeDebianRoot(root, platform, scratch, SHELL_PACKAGES);
  const local = join(root, 'usr/local');
  for (const name of ['bin', 'etc']) mkdirSync(join(local, name), { recursive: true });
  const node = await nodePackage(CHECKOUT, platform, scratch);
  cpSync(join(node, 'bin/node'), join(local, 'bin/node'));
  await succeeds(['npm', 'install', '--global', '--silent', `--prefix=${local}`, 'npm@11']);
  const settings = [`registry=${await npmSetting('registry')}`];
  // npm trusts what either of them names.
  const cafile = await npmSetting('cafile');
  const authorities = cafile === 'null' ? process.env['NODE_EXTRA_CA_CERTS'] : cafile;
  if (authorities) {
    cpSync(authorities, join(local, 'etc/ca.pem'));
    settings.push('cafile=/usr/local/etc/ca.pem');
  }
  writeFileSync(join(local, 'etc/npmrc'), `${settings.join('\n')}\n`);
  chmodSync(join(root, 'tmp'), 0o1777);
}

async function npmSetting(name: string): Promise<string> {
  return (await succeeds(['npm', 'config', 'get', name])).trim();
}

async function succeeds(
  [program = '', ...args]: readonly string[],
  place: { readonly cwd?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<string> {
  const { ok, stdout, tail } = await run(program, args, place);
  if (!ok) throw new Error(`${program} ${args.join(' ')} failed: ${tail}`);
  return stdout;
}

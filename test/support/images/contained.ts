import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Program } from '../program.ts';
import type { UnpackedImage } from './built-images.ts';

/** A user that is in no image, and the group that OpenShift gives to such users. */
export const ANY_USER = { uid: 1_234_567, gid: 0 } as const;

/** A folder of this machine, and its path in a container. */
export interface Mount {
  readonly from: string;
  readonly at: string;
}

export interface Container {
  readonly args?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly mounts?: readonly Mount[];
  /** A statically linked QEMU on this machine, which runs the entrypoint of another architecture's image. */
  readonly emulator?: string;
}

/** The emulator's path in the container. */
const EMULATOR = '/emulator';

/** Arguments: the root, then pairs of a mount's two ends, `--`, a Node of this machine, the command. */
const ENTER = `
set -e
root=$1; shift
mount --bind "$root" "$root"
mount -o remount,bind,ro "$root"
while [ "$1" != -- ]; do mount --bind "$1" "$root$2"; shift 2; done
shift 2
exec setpriv --no-new-privs $AS_USER"$root" "$@"`;

const { uid, gid } = ANY_USER;
/** Changes the root and the user. The working directory follows at once. */
const BY_ROOT = `chroot --userspec=${uid}:${gid} `;
const BY_ANOTHER = `unshare --user --map-user=${uid} --map-group=${gid} --root=`;

/**
 * Starts an image's entrypoint like a strict Kubernetes: with a read-only root filesystem, any user, and no
 * capabilities. It shares this machine's network.
 */
export function contained(image: UnpackedImage, container: Container = {}): Program {
  const { args = [], environment = {}, mounts = [], emulator } = container;
  const { name, root, config } = image;
  for (const { at } of mounts) mkdirSync(join(root, at), { recursive: true });
  if (emulator) copyFileSync(emulator, join(root, EMULATOR));
  const [file = '', ...rest] = [...(emulator ? [EMULATOR] : []), ...config.Entrypoint];
  const isRoot = process.getuid?.() === 0;
  const own = isRoot ? [] : ['--user', '--map-root-user'];
  const ends = mounts.flatMap(({ from, at }) => [from, at]);
  return new Program({
    name,
    enter: ['unshare', '--mount', ...own, 'sh', '-c', ENTER, 'enter', root, ...ends, '--'],
    file,
    args: [...rest, ...args],
    environment: {
      PATH: '/usr/sbin:/usr/bin:/sbin:/bin',
      AS_USER: isRoot ? BY_ROOT : BY_ANOTHER,
      ...environment,
    },
  });
}

/** Turns a folder into a volume of a pod with these files, which any user can write. */
export function makeVolume(path: string, files: Readonly<Record<string, string>> = {}): string {
  mkdirSync(path);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  chmodSync(path, 0o777);
  return path;
}

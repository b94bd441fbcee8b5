/**
 * Makes a volume that we fill behave like the kubelet's volume for a Secret. The kubelet's files belong to root, and
 * ours to the user of our container, so the same mode would not let the same containers read them.
 */
import { join, normalize } from 'node:path/posix';
import { DEFAULT_CREDENTIALS_PATH } from '../../../shared/wire/credentials-path.ts';
import type { References, VolumeReader } from './references.ts';

/** The user and group of the files that this process creates in a pod without an fsGroup. */
export interface FileOwner {
  readonly user: number;
  readonly group: number;
}

export function readersOf(volume: string, { readers }: References): VolumeReader[] {
  return readers.filter(({ mounts }) => mounts.some((mount) => mount.volume === volume));
}

/** How far the permission bits of the owner and of the group are shifted in a mode. Those of others are the last three. */
const [OWNER, GROUP] = [6, 3];
const READ_AND_EXECUTE = 0o5;

/**
 * Returns the mode that lets each container read and execute our file if it could do so with the kubelet's.
 * @param requested the mode in the pod's manifest
 * @param kubeletUser the owner of the kubelet's file, which is root unless the manifest names another
 */
export function modeFor(
  requested: number,
  volume: string,
  references: References,
  owner: FileOwner,
  kubeletUser = 0,
): number {
  const { fsGroup } = references;
  // With an fsGroup, the kubelet lets the owner and the group read every file.
  const kubeletMode = fsGroup === undefined ? requested : requested | 0o440;
  // Root needs no permission. But it may change to any user, as nginx does, and must then still read a public file.
  const isPublic = (kubeletMode & 0o004) !== 0;
  const readers = readersOf(volume, references).filter((one) => isPublic || !isFullRoot(one));
  // PostgreSQL and ssh refuse a key of their own user if anyone else may read it, but accept such a key from root.
  const isOnlyForOwner = readers.length > 0 && readers.every(({ user }) => user === owner.user);
  // This process must be able to read the file, to see whether a new value differs.
  let mode = (isOnlyForOwner ? kubeletMode & 0o700 : kubeletMode) | 0o400;
  for (const reader of readers.filter((one) => !isFullRoot(one))) {
    // If our file has the named owner too, then the owner's permissions need not be given to anyone else.
    const sharedMode =
      kubeletUser > 0 && kubeletUser === owner.user ? kubeletMode & 0o077 : kubeletMode;
    const access = kubeletAccess(sharedMode, kubeletUser, reader, fsGroup);
    mode |= access << OWNER;
    if (reader.user === owner.user) continue;
    mode |= access << GROUP;
    if (fsGroup === undefined && !reader.groups.includes(owner.group)) mode |= access;
  }
  return mode;
}

function isFullRoot({ user, rootReadsAll }: VolumeReader): boolean {
  return user === 0 && rootReadsAll;
}

/** The permissions that the container may have on the kubelet's file, as far as its manifest tells. */
function kubeletAccess(
  mode: number,
  owner: number,
  reader: VolumeReader,
  fsGroup: number | undefined,
): number {
  const { user, runAsNonRoot, rootReadsAll } = reader;
  const mayBeOwner =
    user === undefined ? owner > 0 || !(runAsNonRoot || rootReadsAll) : user === owner;
  const asOwner = mayBeOwner ? mode >> OWNER : 0;
  if (user === owner) return asOwner & READ_AND_EXECUTE;
  // Without an fsGroup, the file has the group 0. So does a container, unless its manifest or its image names another.
  const asOthers = fsGroup === undefined ? mode : 0;
  return (asOwner | (mode >> GROUP) | asOthers) & READ_AND_EXECUTE;
}

const SERVICE_ACCOUNT_FOLDER = '/var/run/secrets/kubernetes.io/serviceaccount';

/**
 * Lists the folders of the volume at which a container mounts another volume. The container runtime can't create them in
 * a read-only mount, so the kubelet creates them in the volume of a Secret.
 * @param appFolder where the apps get the files of the annotations, if vault-folder names a place
 */
export function mountPointsIn(
  volume: string,
  references: References,
  appFolder?: string,
): string[] {
  // These are mounted after the policy has described the pod, or after `inject` has.
  const laterMounts = [SERVICE_ACCOUNT_FOLDER, appFolder || DEFAULT_CREDENTIALS_PATH];
  const asFolder = (path: string) => normalize(join('/', path, '/'));
  const folders = readersOf(volume, references).flatMap(({ mounts }) => {
    const all = [...mounts.map(({ path }) => path), ...laterMounts].map(asFolder);
    return mounts
      .filter((mount) => mount.volume === volume)
      .flatMap(({ path }) => {
        const outer = asFolder(path);
        const inner = all.filter((other) => other !== outer && other.startsWith(outer));
        // A mount inside another inner mount gets its folder from that one.
        return inner
          .filter((one) => !inner.some((other) => other !== one && one.startsWith(other)))
          .map((one) => one.slice(outer.length, -1));
      });
  });
  return [...new Set(folders)];
}

/**
 * The files of a real Secret belong to root, and ours to the init container's user. Some programs, such as PostgreSQL
 * and sshd, accept a key only from root or from their own user. This file finds the containers that may run one.
 */
import { count, type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';

/** The user of the init container's image. */
const IMAGE_USER = 65_532;
const DEFAULT_MODE = 0o644;
/** sshd checks the owner of these files whatever their mode is. */
const SSH_PATH = /(?:^|\/)(?:\.ssh(?:\/|$)|authorized_keys)/;
const GUIDE = 'docs/how-to/charts.md#owners-and-modes';

interface Reader {
  readonly name: string;
  /** Undefined if only the image names the user. */
  readonly user: number | undefined;
  readonly mountPaths: readonly string[];
}

/** Returns a sentence for each container that may refuse the files in this volume. The manifest can have any shape. */
export function doubtsAboutOwner(spec: Fields, volume: Fields): string[] {
  const files = filesIn(volume);
  // The files get an owner that the volume names, or else the admission policy warns.
  if (files.some(({ user }) => user)) return [];
  const isStrict = files.some(({ mode }) => (mode & 0o004) === 0);
  const readers = readersOf(spec, volume);
  // The admission policy chooses in the same way: see userForVolumes in deploy/policies/pieces/secret-references.yaml.
  const firstUser = isStrict ? readers.find(({ user }) => user)?.user : undefined;
  const owner = firstUser ?? (userOf(spec) || IMAGE_USER);
  return readers.flatMap(({ name, user, mountPaths }) => {
    const isForSsh = [...mountPaths, ...files.map(({ path }) => path)].some((path) =>
      SSH_PATH.test(path),
    );
    if (user === owner || !(isStrict || isForSsh)) return [];
    const remedy =
      isStrict && user === undefined && firstUser === undefined
        ? "set its runAsUser to the program's user, or use a real Secret if that is root"
        : 'use a real Secret';
    return `the container ${sanitize(name)} gets files that belong to the user ${owner}, not to root. If it runs a program that checks the owner, such as PostgreSQL or sshd, ${remedy} (${GUIDE})`;
  });
}

/** A Secret without `items` counts as one file without a name. */
function filesIn(
  volume: Fields,
): { readonly path: string; readonly mode: number; readonly user: number | undefined }[] {
  const { secret, projected } = volume;
  const defaultMode = count(fields(secret ?? projected)['defaultMode']) ?? DEFAULT_MODE;
  const sources = secret ? [volume] : listOf(fields(projected), 'sources');
  return sources.flatMap((source) => {
    const items = listOf(fields(source['secret']), 'items');
    return (items.length > 0 ? items : [fields({})]).map(({ path, mode, user }) => ({
      path: text(path) ?? '',
      mode: count(mode) ?? defaultMode,
      user: count(user ?? fields(secret ?? projected)['defaultUser']),
    }));
  });
}

/** The containers that mount the volume, with the init containers last. */
function readersOf(spec: Fields, volume: Fields): Reader[] {
  return [...listOf(spec, 'containers'), ...listOf(spec, 'initContainers')]
    .map((container) => ({
      name: text(container['name']) ?? '',
      user: userOf(container) ?? userOf(spec),
      mountPaths: listOf(container, 'volumeMounts')
        .filter(({ name }) => name === volume['name'])
        .map(({ mountPath }) => text(mountPath) ?? ''),
    }))
    .filter(({ mountPaths }) => mountPaths.length > 0);
}

function userOf(podOrContainer: Fields): number | undefined {
  return count(fields(podOrContainer['securityContext'])['runAsUser']);
}

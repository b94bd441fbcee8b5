/** Finds the pod's paths in variables, and decides which directories above a mount have a local equivalent. */
import { basename, resolve } from 'node:path/posix';
import type { Files } from './render-files.ts';

/** An absolute path that stands alone, or in a list, an option or a `file:` URL. The path of another URL doesn't match. */
export const ABSOLUTE_PATH =
  /(?<=^|[\s=:,;"'([@]|file:\/\/)(?<!classpath\*?:)\/(?!\/)[^\s:,;"'&?*)[\]]+/g;

export function pathsNamedIn(value: string): string[] {
  return (value.match(ABSOLUTE_PATH) ?? []).map((path) => resolve(path));
}

export interface FilesWithParents extends Files {
  /** The directories above a mount that may contain the image's files too, such as `/app`. They are never replaced. */
  readonly sharedParents: ReadonlySet<string>;
}

/** A laptop has these too, and a variable that names one is not about secrets. */
const SYSTEM_DIRECTORY =
  /^\/(etc(\/ssl(\/certs)?|\/pki(\/tls)?)?|home|mnt|opt|root|run|srv|tmp|usr(\/local|\/share)?|var(\/lib|\/run|\/tmp)?)?$/;
const FOR_SECRETS = /secret|binding|credential|vault/i;

/**
 * Adds the directories above a mount that a variable names, such as `/bindings` for a mount at `/bindings/db`. The manifest
 * doesn't show what else the image has there, so the name of the directory or the variable must show that it is for secrets.
 * @param isCopied whether to copy the files that such a directory doesn't yet contain locally
 */
export function withParents(
  delivered: Files,
  variables: ReadonlyMap<string, string>,
  isCopied: boolean,
): FilesWithParents {
  const files = new Map(delivered.files.map((file) => [resolve('/', file.path), file]));
  const copies = new Map<string, Files['files'][number]>();
  const paths = new Map(delivered.paths);
  const sharedParents = new Set<string>();
  for (const [name, value] of variables) {
    for (const parent of pathsNamedIn(value)) {
      const inside = [...delivered.paths].filter(([path]) => path.startsWith(`${parent}/`));
      if (inside.length === 0 || paths.has(parent) || SYSTEM_DIRECTORY.test(parent)) continue;
      const isBlocked = files.keys().some((file) => `${parent}/`.startsWith(`${file}/`));
      if (isBlocked || !(FOR_SECRETS.test(basename(parent)) || FOR_SECRETS.test(name))) {
        sharedParents.add(parent);
        continue;
      }
      paths.set(parent, parent);
      // The files of the annotations are at the top of the private directory, wherever the pod mounts them.
      for (const [path, local] of inside) {
        const file = files.get(local);
        if (file && isCopied && !files.has(path)) copies.set(path, { ...file, path });
      }
    }
  }
  return { files: [...delivered.files, ...copies.values()], paths, sharedParents };
}

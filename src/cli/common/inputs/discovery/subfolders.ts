/** Looks for requests in the subdirectories of a directory that was given without `-R`. It renders nothing. */
import { type Dirent, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { isYamlOrTemplateName } from '../../manifests/manifest-files.ts';
import { isFile, isKustomizationFile, shown } from '../paths.ts';
import { fileAsksForSecrets } from '../plain-files.ts';
import { type IgnoreFile, ignoreFileIn, isIgnored } from './git-ignore.ts';
import { Kustomizations } from './kustomizations.ts';
import { IGNORED, linkedFolder, parentsOf, rootOf, targetIn } from './tree.ts';

export interface Subfolder {
  readonly path: string;
  /** Undefined if the search has found no request, but couldn't list every directory. */
  readonly requestsSecrets: true | undefined;
}

/** All paths are absolute, and without symlinks. */
interface Search {
  readonly requestsSecrets: (file: string) => boolean;
  /** Whether to leave out a file or a directory. */
  readonly skips: (path: string) => boolean;
}

/** Leaves out the subdirectories that are known to request no secrets. */
export function subfoldersWithRequests(
  path: string,
  search: Search = { requestsSecrets: fileAsksForSecrets, skips: () => false },
): Subfolder[] {
  const given = realpathSync.native(path);
  const root = rootOf(given);
  const kustomizations = new Kustomizations(root);

  const folderToSearch = (
    entry: Dirent,
    path: string,
    rules: readonly IgnoreFile[],
  ): string | undefined => {
    // Hidden directories belong to tools, or to other checkouts.
    if (entry.name.startsWith('.') || IGNORED.includes(entry.name)) return undefined;
    const folder = entry.isSymbolicLink() ? linkedFolder(root, path) : entry.isDirectory() && path;
    return folder && !(isIgnored(path, rules) || [path, folder].some(search.skips))
      ? folder
      : undefined;
  };

  const verdictOn = (subfolder: string, outer: readonly IgnoreFile[]): boolean | undefined => {
    let isComplete = true;
    // Manifests are rarely deep, so the search goes level by level.
    const queue = new Map([[subfolder, outer]]);
    for (const [folder, outer] of queue) {
      const listed = entriesOf(folder);
      isComplete &&= listed !== undefined;
      const rules = [...outer, ...ignoreFileIn(root, folder)];
      for (const entry of listed ?? []) {
        const path = join(folder, entry.name);
        const inner = folderToSearch(entry, path, rules);
        if (inner !== undefined && !queue.has(inner))
          queue.set(inner, rulesFor(inner, path, rules));
        const isYaml = isYamlOrTemplateName(path) || isKustomizationFile(path);
        const file = isYaml && !entry.name.startsWith('.') ? targetIn(root, path) : undefined;
        if (file === undefined || !isFile(file) || search.skips(path)) continue;
        // An overlay's requests are often in a base elsewhere.
        const files = isKustomizationFile(path) ? kustomizations.filesOf(folder) : [file];
        if (files.some(search.requestsSecrets)) return true;
      }
    }
    return isComplete ? false : undefined;
  };

  // A file that ignores the given directory, such as one of rendered manifests, would hide everything under it.
  const rules = parentsOf(given)
    .flatMap((folder) => ignoreFileIn(root, folder))
    .filter((file) => !isIgnored(given, [file]))
    .concat(ignoreFileIn(root, given));
  return (entriesOf(given) ?? []).flatMap((entry) => {
    const subfolder = join(given, entry.name);
    const target = folderToSearch(entry, subfolder, rules);
    const verdict = target !== undefined && verdictOn(target, rulesFor(target, subfolder, rules));
    return verdict === false ? [] : { path: shown(subfolder), requestsSecrets: verdict };
  });
}

/** The rules around a symlink don't apply to its target. */
function rulesFor(
  target: string,
  path: string,
  rules: readonly IgnoreFile[],
): readonly IgnoreFile[] {
  return target === path ? rules : [];
}

function entriesOf(folder: string): Dirent[] | undefined {
  try {
    return readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch {
    return undefined;
  }
}

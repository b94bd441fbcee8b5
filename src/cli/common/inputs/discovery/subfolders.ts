/** Looks for requests in the subdirectories of a directory that was given without `-R`. It renders nothing. */
import { type Dirent, readdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { isYamlOrTemplateName } from '../../manifests/manifest-files.ts';
import { isFile, isKustomizationFile, shown } from '../paths.ts';
import { fileAsksForSecrets } from '../plain-files.ts';
import { type IgnoreFile, ignoreFileIn, isIgnored } from './git-ignore.ts';
import { Kustomizations } from './kustomizations.ts';
import { IGNORED, parentsOf, rootOf, targetIn } from './tree.ts';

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

  const verdictOn = (subfolder: string, outer: readonly IgnoreFile[]): boolean | undefined => {
    let isComplete = true;
    // Manifests are rarely deep, so the search goes level by level.
    const queue = [{ folder: subfolder, outer }];
    for (const { folder, outer } of queue) {
      const listed = entriesOf(folder);
      isComplete &&= listed !== undefined;
      const rules = [...outer, ...ignoreFileIn(root, folder)];
      for (const entry of listed ?? []) {
        const path = join(folder, entry.name);
        if (isSearched(entry, path, rules, search)) queue.push({ folder: path, outer: rules });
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
    const verdict = isSearched(entry, subfolder, rules, search) && verdictOn(subfolder, rules);
    return verdict === false ? [] : { path: shown(subfolder), requestsSecrets: verdict };
  });
}

/** Hidden directories belong to tools, or to other checkouts. */
function isSearched(entry: Dirent, path: string, rules: readonly IgnoreFile[], { skips }: Search) {
  return (
    entry.isDirectory() &&
    !(entry.name.startsWith('.') || IGNORED.includes(entry.name)) &&
    !(isIgnored(path, rules) || skips(path))
  );
}

function entriesOf(folder: string): Dirent[] | undefined {
  try {
    return readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch {
    return undefined;
  }
}

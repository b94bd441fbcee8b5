/** Keeps `check DIR` from passing although a subdirectory requests secrets. */
import { existsSync, realpathSync } from 'node:fs';
import type { Inputs } from '../common/inputs/all-inputs.ts';
import { Kustomizations } from '../common/inputs/discovery/kustomizations.ts';
import { subfoldersWithRequests } from '../common/inputs/discovery/subfolders.ts';
import { isExcluded, rootOf } from '../common/inputs/discovery/tree.ts';
import type { Input } from '../common/inputs/inputs.ts';
import { isChartFolder, pathsOf, releaseOf } from '../common/inputs/operands.ts';
import { isFolder } from '../common/inputs/paths.ts';
import type { Skipped } from '../common/inputs/skipped.ts';
import { fileRequestsSecrets } from './unrendered-files.ts';

export function unreadSubfolders(inputs: Inputs, command: Input): Skipped[] {
  if (command.recursive || releaseOf(command)) return [];
  const folders = pathsOf(command).filter((path) => isFolder(path) && !isChartFolder(path));
  let read: ReadonlySet<string> | undefined;
  const skips = (path: string): boolean => {
    read ??= pathsRead(inputs, folders);
    return read.has(path) || isExcluded(path, command.exclude);
  };
  const requestsSecrets = (file: string): boolean =>
    !isExcluded(file, command.exclude) && fileRequestsSecrets(file);
  return folders
    .flatMap((folder) => subfoldersWithRequests(folder, { skips, requestsSecrets }))
    .map((subfolder) => ({
      ...subfolder,
      kind: 'not-read',
      reason: 'subdirectories are read only with -R',
      isRequired: true,
    }));
}

/** @param folders each gets a search of its own */
function pathsRead({ renderings, skipped }: Inputs, folders: readonly string[]): Set<string> {
  const real = (paths: readonly string[]): string[] =>
    [...new Set(paths)].filter((path) => existsSync(path)).map((path) => realpathSync.native(path));
  const sources = renderings.flatMap((rendering) => rendering.sources ?? []);
  const rendered = (kind: 'chart' | 'kustomization'): string[] =>
    real(sources.flatMap(({ input }) => (input?.kind === kind ? input.path : [])));
  return new Set([
    ...real(folders),
    ...real(sources.map(({ file }) => file)),
    ...real(skipped.flatMap(({ files = [] }) => files)),
    ...rendered('chart'),
    ...rendered('kustomization').flatMap((one) => new Kustomizations(rootOf(one)).filesOf(one)),
  ]);
}

/** Decides how each file is checked: through its chart, through the overlays that use it, by itself, or not at all. */
import { realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { isManifestName, isYamlOrTemplateName } from '../../manifests/manifest-files.ts';
import {
  has,
  isFile,
  isFolder,
  isKustomization,
  isKustomizationFile,
  isWithin,
  shown,
} from '../paths.ts';
import {
  type Broken,
  FOREIGN_TEMPLATE,
  fileAsksForSecrets,
  MAX_FILE_BYTES,
  type PlainFile,
  readPlainFile,
  skippedFile,
} from '../plain-files.ts';
import type { Skipped } from '../skipped.ts';
import { chartAround, type FoundChart, isPartOf, isValuesFile } from './charts.ts';
import { type Kustomization, Kustomizations } from './kustomizations.ts';
import { filesUnder, isExcluded, linkedFolder, parentsOf, rootOf, targetIn } from './tree.ts';

export interface FoundOverlay {
  readonly overlay: string;
  readonly kustomizations: Kustomizations;
}

export type Found = FoundChart | FoundOverlay | PlainFile | Skipped | Broken;

interface Options {
  /** Without it, a named file with complete objects is checked as it is written, even if an overlay changes it. */
  readonly isRecursive: boolean;
  readonly exclude: readonly string[] | undefined;
}

/** @param paths regular files, and directories to search */
export function discover(paths: readonly string[], options: Options): Found[] {
  const absolute = paths.map((path) =>
    isFolder(path)
      ? realpathSync.native(path)
      : join(realpathSync.native(dirname(path)), basename(path)),
  );
  return [...Map.groupBy(absolute, rootOf)].flatMap(([root, some]) =>
    discoverIn(root, some, options),
  );
}

function discoverIn(root: string, paths: readonly string[], options: Options): Found[] {
  const unreadable: Skipped[] = [];
  const isIncluded = (path: string): boolean => !isExcluded(path, options.exclude);
  const named = new Set(paths.filter(isFile));
  const listed = listFiles(root, paths.filter(isFolder), isIncluded, (one) => unreadable.push(one));
  const kustomizations = new Kustomizations(root);
  // An overlay can be anywhere in the tree. Without a repository, that tree may be the whole home directory.
  const mayBeUsed = (file: string): boolean =>
    parentsOf(file).some(isKustomization) ||
    (options.isRecursive && isManifestName(file) && has(root, '.git'));
  const needsAll = [...named].some(mayBeUsed);
  const folders = (needsAll ? filesUnder(root) : listed)
    .filter(isKustomizationFile)
    .filter(isIncluded)
    .map(dirname);
  const users = overlaysByFile(folders, kustomizations);
  const resources = new Set(folders.flatMap((folder) => kustomizations.at(folder).resources));

  const classify = (file: string): Found[] => {
    const isNamed = named.has(file);
    const target = targetIn(root, file) ?? (isNamed ? file : undefined);
    if (target === undefined)
      return [
        notRead(file, "it is a symlink that is broken or leads outside the repository's files"),
      ];
    if (isFolder(target)) return [];
    if (!isFile(target)) return [notRead(file, 'it is not a regular file')];
    const chart = chartAround(root, file);
    if (chart !== undefined && isPartOf(chart, file)) {
      const asWritten = options.isRecursive ? undefined : readPlainFile(shown(file));
      if (asWritten && 'source' in asWritten && !asWritten.source.text.includes('{{'))
        return [asWritten];
      return isNamed
        ? withEachValuesFile(root, chart).filter(({ values }) => isIncluded(values ?? chart))
        : [{ root, chart }];
    }
    const overlays = users.get(target) ?? [];
    if (overlays.length > 0 && (options.isRecursive || !resources.has(target)))
      return overlays.map((overlay) => ({ overlay, kustomizations }));
    if (!isNamed && statSync(target).size > MAX_FILE_BYTES)
      return [notRead(file, 'it is too large')];

    if (!(isNamed || isManifestName(file) || isKustomizationFile(file)))
      return fileAsksForSecrets(file)
        ? [skippedFile(shown(file), 'not-read', FOREIGN_TEMPLATE)]
        : [];

    const plain = readPlainFile(shown(file));
    if ('reason' in plain) {
      if (chart !== undefined && hasValuesToCheck(root, chart, file))
        return [{ root, chart, values: file }];
      // A template can include any of the chart's files.
      return chart !== undefined && isNamed ? [plain, { root, chart }] : [plain];
    }
    // It may be a patch that is no longer used.
    const isLeftOver = 'source' in plain && !isNamed && isKustomization(dirname(file));
    if (!isLeftOver) return [plain];
    return [
      skippedFile(shown(file), 'not-read', "the kustomization in its directory doesn't use it"),
    ];
  };
  return [...new Set([...named, ...listed])]
    .filter(isIncluded)
    .flatMap(classify)
    .concat(unreadable.filter(({ path }) => isIncluded(resolve(path))));
}

/** Lists what may be a manifest, and the symlinks to directories. It follows those, except where Helm does. */
function listFiles(
  root: string,
  folders: readonly string[],
  isIncluded: (path: string) => boolean,
  onUnreadable: (skipped: Skipped) => void,
): string[] {
  const queue = [...folders];
  const listed: string[] = [];
  for (const folder of queue) {
    for (const file of filesUnder(folder, onUnreadable)) {
      const isLink = isFolder(file);
      if (isLink || isYamlOrTemplateName(file) || isKustomizationFile(file)) listed.push(file);
      const target = isLink && isIncluded(file) && linkedFolder(root, file);
      if (!target || queue.some((one) => isWithin(one, target))) continue;
      const chart = chartAround(root, file);
      if (chart === undefined || !isPartOf(chart, file)) queue.push(target);
    }
  }
  return listed;
}

/** An overlay is a kustomization that no other one uses. Only its output is complete. */
function overlaysByFile(
  folders: readonly string[],
  kustomizations: Kustomizations,
): Map<string, string[]> {
  const bases = new Set(folders.flatMap((folder) => kustomizations.at(folder).bases));
  const reached = new Set<Kustomization>();
  const users = new Map<string, string[]>();
  // A base that no overlay reaches is part of a cycle. It is treated as an overlay, so that the report lists it.
  for (const folder of [...folders.filter((one) => !bases.has(one)), ...folders]) {
    if (reached.has(kustomizations.at(folder))) continue;
    for (const one of kustomizations.withBases(folder)) {
      reached.add(one);
      for (const file of [...one.resources, ...one.otherFiles])
        users.set(file, [...(users.get(file) ?? []), folder]);
    }
  }
  return users;
}

function withEachValuesFile(root: string, chart: string): FoundChart[] {
  const files = filesUnder(chart).filter((file) => hasValuesToCheck(root, chart, file));
  return [{ root, chart }, ...files.map((values) => ({ root, chart, values }))];
}

function hasValuesToCheck(root: string, chart: string, file: string): boolean {
  if (!isValuesFile(chart, file) || isPartOf(chart, file) || chartAround(root, file) !== chart)
    return false;
  return targetIn(root, file) !== undefined && isFile(file) && 'reason' in readPlainFile(file);
}

/** Whether this is the file of a kustomize component, which can't be rendered alone. */
export function isComponent(file: string): boolean {
  if (!isKustomizationFile(file)) return false;
  const folder = realpathSync.native(dirname(file));
  return new Kustomizations(folder).at(folder).isComponent;
}

function notRead(file: string, reason: string): Skipped {
  return { path: shown(file), kind: 'not-read', reason };
}

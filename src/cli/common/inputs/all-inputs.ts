/** Reads any number of inputs that are deployed separately, and discovers those that the paths contain or belong to. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Environment } from '../../../shared/base/user-text.ts';
import { InputError } from '../manifests/input-error.ts';
import { isManifestName } from '../manifests/manifest-files.ts';
import type { Target } from '../model/target.ts';
import { discover, type Found, isComponent } from './discovery/discover.ts';
import { type Result, renderFound, type Supervision } from './discovery/render-found.ts';
import { subfoldersWithRequests } from './discovery/subfolders.ts';
import { isExcluded } from './discovery/tree.ts';
import {
  type Input,
  manifestsIn,
  noObjectsIn,
  readInput,
  readKustomization,
  readWhole,
  renderingOf,
} from './inputs.ts';
import {
  isChartArchive,
  isChartFolder,
  isNamedPipe,
  pathsOf,
  releaseNameFor,
  releaseOf,
} from './operands.ts';
import { folderOf, isFile, isFolder, isKustomization } from './paths.ts';
import { readPlainFile } from './plain-files.ts';
import { type Rendering, render } from './render.ts';
import type { Skipped } from './skipped.ts';

export const HOW_TO_EXCLUDE =
  "To skip a file or directory that you don't deploy, add --exclude PATH.";

export interface Inputs {
  /** One for all plain files, and one for each kustomization and chart. */
  readonly renderings: readonly Rendering[];
  readonly skipped: readonly Skipped[];
}

/** @throws InputError */
export async function readInputs(
  input: Input & Target,
  variables: Environment,
  supervision: Supervision,
): Promise<Inputs> {
  if (releaseOf(input))
    return { renderings: [await readInput(input, variables)], skipped: takenForRelease(input) };
  const { kustomize = [], recursive: isRecursive = false } = input;
  const paths = pathsOf(input);
  const options = { ...input, ...supervision, variables, valueFlags: capabilitiesIn(input) };
  const renderChart = (chart: string): Promise<Rendering> =>
    render(
      { ...input, valueFlags: options.valueFlags, name: releaseNameFor(chart), chart },
      variables,
    );
  const named: Result[][] = [];
  const searched: string[] = [];
  for (const folder of kustomize) named.push([await readKustomization(folder, variables)]);
  for (const path of paths) {
    const folder = folderOf(path);
    // A pipe or an empty file without objects shows that the program before ours has failed.
    const isStream =
      !(isFile(path) || isFolder(path)) || /^(-$|\/dev\/(fd|stdin)|\/proc\/)/.test(path);
    if (isStream || (!isRecursive && isEmptyManifest(path))) named.push([await readWhole(path)]);
    else if (isChartArchive(path)) named.push([await renderChart(path)]);
    else if (isRecursive || isComponent(path)) searched.push(path);
    else if (isKustomization(folder)) named.push([await readKustomization(folder, variables)]);
    else if (isChartFolder(path)) named.push([await renderChart(path)]);
    else if (isFolder(path)) named.push(readFolder(path, input));
    else searched.push(path);
  }
  const found = await renderFound(
    discover(searched, { isRecursive, exclude: input.exclude }),
    options,
  );
  const folder = searched.find(isFolder);
  // If all manifests are excluded, other steps of the pipeline check them.
  const isEmpty = () => discover(searched, { isRecursive, exclude: [] }).every(isOtherFile);
  if (folder !== undefined && found.every(isOtherFile) && (!input.exclude || isEmpty()))
    throw noObjectsIn(folder);
  return inputsOf(
    [...named.flat(), ...found, ...(isNamedPipe(input) ? takenForRelease(input) : [])],
    isRecursive ? [HOW_TO_EXCLUDE] : [],
  );
}

/** @throws InputError if the directory is probably not the one that the user means */
function readFolder(folder: string, { exclude }: Input): Result[] {
  const results = manifestsIn(folder)
    .filter((file) => !isExcluded(resolve(file), exclude))
    .map(readPlainFile);
  if (results.every((one) => 'reason' in one) && !hasRequestsBelow(folder))
    throw noObjectsIn(folder, ', or add -R');
  return results;
}

/** A release is often named like the directory of its source code, so this requires a sign of manifests. */
function takenForRelease({ operands }: Input): Skipped[] {
  const [path = '', second] = operands;
  if (second === undefined || !isFolder(path) || resolve(path) === resolve(second)) return [];
  const hasManifests =
    isKustomization(path) ||
    isChartFolder(path) ||
    manifestsIn(path).some((file) => 'source' in readPlainFile(file));
  if (!hasManifests && !hasRequestsBelow(path)) return [];
  return [
    {
      path,
      kind: 'not-read',
      reason: `it was taken as a release's name. To check the directory, write ./${path}`,
    },
  ];
}

/** @throws InputError with all broken files */
function inputsOf(results: readonly Result[], advice: readonly string[]): Inputs {
  const errors = new Set(results.flatMap((one) => ('error' in one ? one.error : [])));
  if (errors.size > 0) throw new InputError([...errors, ...advice].join('\n'));
  const plain = results.filter((one) => 'source' in one);
  const rendered = results.filter((one) => 'lookups' in one);
  return {
    renderings: plain.length > 0 ? [renderingOf(plain), ...rendered] : rendered,
    skipped: results.filter((one) => 'reason' in one),
  };
}

const hasRequestsBelow = (folder: string): boolean =>
  subfoldersWithRequests(folder).some(({ requestsSecrets }) => requestsSecrets);
const isOtherFile = (one: Result | Found): boolean =>
  'kind' in one && one.kind === 'not-a-manifest';
const isEmptyManifest = (path: string): boolean =>
  isManifestName(path) && isFile(path) && statSync(path).size === 0;
/** Here, `-f` names manifests. */
const capabilitiesIn = ({ valueFlags }: Input): string[] =>
  valueFlags.filter((flag) => !flag.startsWith('--values='));

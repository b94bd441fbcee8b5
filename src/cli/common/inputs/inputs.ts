/** Reads what the command line names: files, folders and kustomizations as kubectl does, or a chart as Helm does. */
import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { currentNamespace } from '../../../shared/kube/api/credentials.ts';
import { InputError } from '../manifests/input-error.ts';
import { isManifestName, manifestFiles, readManifest } from '../manifests/manifest-files.ts';
import { parseManifest } from '../manifests/manifests.ts';
import type { Target } from '../model/target.ts';
import type { Source } from './helm.ts';
import { buildKustomization, KUSTOMIZATION_FILES } from './kustomize.ts';
import { isStandardInput } from './pipes.ts';
import { type Release, type Rendering, render } from './render.ts';
import { filesOfKustomizations, valuesFilesIn } from './written-files.ts';

export interface Input
  extends Pick<Release, 'chartFlags' | 'valueFlags'>,
    Omit<Target, 'namespace'> {
  /** Paths, or the name of a release and its chart. */
  readonly operands: readonly string[];
  readonly namespace?: string | undefined;
  readonly kustomize?: readonly string[] | undefined;
  readonly recursive?: boolean | undefined;
}

/**
 * The caller's namespace, whatever the manifests say. No kubeconfig is needed.
 * @throws InputError if there is one that can't be read
 */
export function namespaceOf({ namespace }: Input, variables: Environment): string {
  try {
    return namespace ?? currentNamespace(variables);
  } catch (error) {
    throw new InputError(`${messageOf(error)}, or name the namespace with -n`);
  }
}

/** Two operands are a release and its chart, unless one of them clearly isn't. */
export function isChart({ operands, chartFlags }: Input): boolean {
  const [name = '', chart = ''] = operands;
  if (operands.length !== 2 || isStandardInput(chart)) return false;
  if (chartFlags.some((flag) => flag.startsWith('--repo=')) || has(chart, 'Chart.yaml'))
    return true;
  if (isClearlyPath(name) || isManifestName(chart)) return false;
  return !(existsSync(name) && isFolder(chart));
}

/** @throws InputError */
export async function readInput(input: Input & Target, variables: Environment): Promise<Rendering> {
  const {
    operands: [name = '', chart = ''],
    kustomize = [],
    recursive = false,
  } = input;
  if (isChart(input)) {
    if (kustomize.length > 0) throw new InputError('name either a chart or a kustomization');
    return await render({ ...input, name, chart }, variables);
  }
  const paths = pathsOf(input);
  if (paths.length + kustomize.length === 0)
    throw new InputError('name a file, a folder, a kustomization, or a release and its chart');
  const groups: (readonly [name: string, sources: Source[]])[] = [];
  for (const path of kustomize) groups.push([path, [await buildKustomization(path, variables)]]);
  for (const path of paths)
    groups.push([labelOf(path), await sourcesAt(path, recursive, variables)]);
  const objects = groups.flatMap((group) => objectsIn(...group));
  const sources = [
    ...groups.flatMap(([, some]) => some),
    ...filesOfKustomizations([...kustomize, ...paths.map(folderOf)]),
  ];
  return { values: {}, objects, sources, lookups: undefined, deadValues: [], failure: undefined };
}

/** Without operands, `-f` names manifests, as for kubectl. */
function pathsOf({ operands, valueFlags }: Input): readonly string[] {
  const files = valuesFilesIn(valueFlags);
  // A release's name may come before standard input.
  const isNamedPipe =
    operands.length === 2 &&
    isStandardInput(operands[1] ?? '') &&
    !isClearlyPath(operands[0] ?? '');
  const paths = operands.length === 0 ? files : operands.slice(isNamedPipe ? 1 : 0);
  const chart = paths.find((path) => has(path, 'Chart.yaml') && !isKustomization(path));
  if (chart)
    throw new InputError(
      `${chart} is a Helm chart: put a release's name before it, as for helm install`,
    );
  if (valueFlags.some((flag) => flag.startsWith('--set')) || (paths !== files && files.length > 0))
    throw new InputError("values can't change manifests: give them to the program that renders");
  return paths;
}

async function sourcesAt(
  path: string,
  isRecursive: boolean,
  variables: Environment,
): Promise<Source[]> {
  const folder = folderOf(path);
  if (isKustomization(folder)) return [await buildKustomization(folder, variables)];
  try {
    const sources: Source[] = [];
    for (const file of manifestFiles(isStandardInput(path) ? '-' : path, isRecursive)) {
      // Its patches or templates would be taken for whole objects.
      if ([...KUSTOMIZATION_FILES, 'Chart.yaml'].includes(basename(file)))
        throw new Error(`${dirname(file)} has a ${basename(file)}, so name that folder by itself`);
      sources.push({ file: labelOf(file), text: await readManifest(file) });
    }
    return sources;
  } catch (error) {
    throw new InputError(`cannot read ${labelOf(path)}: ${messageOf(error)}`);
  }
}

function objectsIn(name: string, sources: readonly Source[]): Rendering['objects'] {
  const objects = sources.flatMap(
    ({ file, text, input }) => parseManifest(text, file, input).objects,
  );
  if (objects.some((object) => 'kind' in object)) return objects;
  throw new InputError(`${name} has no objects: ${remedyForEmpty(name)}`);
}

function remedyForEmpty(name: string): string {
  // In a pipe, this is all that shows that the program before ours has failed.
  if (name === labelOf('-')) return 'check the command that prints them';
  return isFolder(name)
    ? 'name the folder that has the manifests'
    : 'name only Kubernetes manifests';
}

/** A bare word may be a release's name, even if a folder has the same name. */
function isClearlyPath(operand: string): boolean {
  return isManifestName(operand) || (/^\.|[/\\]/.test(operand) && existsSync(operand));
}

/** A kustomization's own file stands for its folder. */
const folderOf = (path: string): string =>
  KUSTOMIZATION_FILES.includes(basename(path)) ? dirname(path) : path;
const labelOf = (path: string): string => (isStandardInput(path) ? 'standard input' : path);
const has = (folder: string, file: string): boolean => existsSync(join(folder, file));
const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();
const isKustomization = (path: string): boolean =>
  KUSTOMIZATION_FILES.some((file) => has(path, file));

/** Reads what the command line names: files, folders and kustomizations as kubectl does, or a chart as Helm does. */
import { realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Environment, ReadFile } from '../../../shared/base/user-text.ts';
import { currentNamespace } from '../../../shared/kube/api/credentials.ts';
import { InputError } from '../manifests/input-error.ts';
import { filesIn, readManifest } from '../manifests/manifest-files.ts';
import { parseManifest } from '../manifests/manifests.ts';
import type { Source } from '../manifests/origins.ts';
import type { Target } from '../model/target.ts';
import { Kustomizations } from './discovery/kustomizations.ts';
import { rootOf } from './discovery/tree.ts';
import { buildKustomization } from './kustomize.ts';
import type { Limits } from './limits.ts';
import { type Operands, pathsOf, releaseOf } from './operands.ts';
import { folderOf, isFolder, isKustomization, isKustomizationFile } from './paths.ts';
import { isStandardInput } from './pipes.ts';
import { type PlainFile, readPlainFile } from './plain-files.ts';
import { type Rendering, render } from './render.ts';
import { filesOfKustomization } from './written-files.ts';

const STANDARD_INPUT = 'standard input';

export interface Input extends Operands, Omit<Target, 'namespace'> {
  readonly namespace?: string | undefined;
  readonly accessFile?: string | undefined;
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

/**
 * Reads exactly what is named, as one deployment. It discovers no charts or kustomizations.
 * @throws InputError
 */
export async function readInput(input: Input & Target, variables: Environment): Promise<Rendering> {
  const { kustomize = [], recursive = false } = input;
  const release = releaseOf(input);
  if (release) {
    if (kustomize.length > 0) throw new InputError('name either a chart or a kustomization');
    const rendering = await render({ ...input, ...release }, variables);
    const repository = /^Error: repo (\S+) not found/m.exec(rendering.failure ?? '')?.[1];
    if (repository === undefined) return rendering;
    throw new InputError(
      `cannot read ${release.chart}: no such directory, and Helm has no repository named ${repository}`,
    );
  }
  const parts: Rendering[] = [];
  for (const path of [...kustomize, ...pathsOf(input)]) {
    if (kustomize.includes(path) || isKustomization(folderOf(path)))
      parts.push(await readKustomization(folderOf(path), variables));
    else
      parts.push(
        renderingOf(isFolder(path) ? readFolder(path, recursive) : [await readWhole(path)]),
      );
  }
  return {
    ...renderingOf([]),
    objects: parts.flatMap(({ objects }) => objects),
    sources: parts.flatMap(({ sources = [] }) => sources),
  };
}

/** @throws InputError */
export async function readKustomization(
  folder: string,
  variables: Environment,
  discovery?: { readonly limits: Limits; readonly kustomizations: Kustomizations },
): Promise<Rendering> {
  // A kustomization that the user has named can be a URL.
  const local = isFolder(folder) ? realpathSync.native(folder) : undefined;
  const loadsOuterFiles =
    local !== undefined &&
    (discovery?.kustomizations ?? new Kustomizations(rootOf(local))).mayLoadOuterFiles(local);
  const source = await buildKustomization(folder, variables, {
    limits: discovery?.limits,
    loadsOuterFiles,
  });
  const files = filesOfKustomization(folder);
  const output = withObjects(folder, source);
  return { ...renderingOf([output]), sources: [output.source, ...files] };
}

/**
 * Reads a file or a pipe that must be a manifest.
 * @throws InputError
 */
export async function readWhole(path: string): Promise<PlainFile> {
  const file = isStandardInput(path) ? STANDARD_INPUT : path;
  const text = await readManifest(isStandardInput(path) ? '-' : path).catch((error: unknown) => {
    throw new InputError(`cannot read ${file}: ${messageOf(error)}`);
  });
  return withObjects(file, { file, text });
}

/** @throws InputError */
export function manifestsIn(folder: string, isRecursive = false): string[] {
  try {
    return filesIn(folder, isRecursive);
  } catch (error) {
    throw new InputError(`cannot read ${folder}: ${messageOf(error)}`);
  }
}

export function renderingOf(files: readonly PlainFile[]): Rendering {
  const objects = files.flatMap((file) => file.objects);
  const sources = files.map((file) => file.source);
  return { values: {}, objects, sources, lookups: undefined, deadValues: [], failure: undefined };
}

export function noObjectsIn(name: string, furtherRemedy = ''): InputError {
  return new InputError(`${name} has no objects: ${remedyForEmpty(name)}${furtherRemedy}`);
}

function readFolder(folder: string, isRecursive: boolean): PlainFile[] {
  const files = manifestsIn(folder, isRecursive).flatMap((file) => {
    // Its patches or templates would be taken for whole objects.
    if (isKustomizationFile(file) || basename(file) === 'Chart.yaml')
      throw new InputError(
        `${dirname(file)} has a ${basename(file)}, so it can't be read with the other files. Name the overlay or chart that you deploy by itself`,
      );
    const read = readPlainFile(file);
    if ('error' in read) throw new InputError(read.error);
    return 'source' in read ? read : [];
  });
  if (files.length === 0) throw noObjectsIn(folder, isRecursive ? '' : ', or add -R');
  return files;
}

function withObjects(name: string, source: Source): PlainFile {
  const { objects, isLossless } = parseManifest(source.text, source.file, source.input);
  if (!objects.some((object) => 'kind' in object)) throw noObjectsIn(name);
  return { source: { ...source, isLossless }, objects };
}

function remedyForEmpty(name: string): string {
  // In a pipe, this is all that shows that the program before ours has failed.
  if (name === STANDARD_INPUT) return 'check the command that prints them';
  return isFolder(name)
    ? 'name the folder that has the manifests'
    : 'name only Kubernetes manifests';
}

/**
 * Loads the access file's schema only if there is such a file.
 * @throws InputError
 */
export async function withAnyAccessFile<Command extends Input>(
  command: Command,
  readFile: ReadFile,
): Promise<Command> {
  if (command.accessFile === undefined) return command;
  return (await import('./access-file.ts')).withAccessFile(command, readFile);
}

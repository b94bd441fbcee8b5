/** Decides whether the operands are paths, as for kubectl, or a release and its chart, as for Helm. */
import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { InputError } from '../manifests/input-error.ts';
import { isManifestName } from '../manifests/manifest-files.ts';
import { hasChart, isFile, isFolder, isKustomization } from './paths.ts';
import { isStandardInput } from './pipes.ts';
import type { Release } from './render.ts';
import { valuesFilesIn } from './written-files.ts';

export interface Operands extends Pick<Release, 'chartFlags' | 'valueFlags'> {
  /** Paths, or the name of a release and its chart. */
  readonly operands: readonly string[];
  readonly kustomize?: readonly string[] | undefined;
  /** Paths or glob patterns that discovery leaves out. */
  readonly exclude?: readonly string[] | undefined;
  readonly recursive?: boolean | undefined;
}

/** A URL, or REPOSITORY/CHART. */
const REMOTE_CHART = /^\w+:\/\/|^[^./][^/]*\/./;
const ARCHIVE = /\.t(ar\.)?gz$/;
const RELEASE_NAME = /^[a-z]([a-z0-9-]{0,51}[a-z0-9])?$/;

/** For a chart that is given without a release's name. */
export function releaseNameFor(chart: string): string {
  const name = basename(resolve(chart));
  return RELEASE_NAME.test(name) ? name : 'release';
}

export const isChartFolder = (path: string): boolean => hasChart(path) && !isKustomization(path);

export const isChartArchive = (path: string): boolean => ARCHIVE.test(path) && isFile(path);

const isLocalChart = (path: string): boolean => isChartFolder(path) || isChartArchive(path);

/** Undefined if the operands are paths. */
export function releaseOf(input: Operands): Pick<Release, 'name' | 'chart'> | undefined {
  const { operands, chartFlags, valueFlags, recursive, kustomize = [] } = input;
  const [first = '', chart = ''] = operands;
  const isSearch =
    recursive && existsSync(first) && !valueFlags.some((flag) => /^--(set|values)/.test(flag));
  if (isSearch && operands.every((path) => existsSync(path))) return undefined;
  if (operands.length === 1 && isLocalChart(first) && kustomize.length === 0)
    return { name: releaseNameFor(first), chart: first };
  if (operands.length !== 2 || isStandardInput(chart) || /^\.|[/\\]/.test(first)) return undefined;
  const release = { name: first, chart };
  if (chartFlags.some((flag) => flag.startsWith('--repo='))) return release;
  if (hasChart(chart)) return isManifestName(first) && isFile(first) ? undefined : release;
  if (isManifestName(first) || isManifestName(chart) || isFolder(chart)) return undefined;
  if (!existsSync(chart)) return REMOTE_CHART.test(chart) ? release : undefined;
  return isFile(first) && !ARCHIVE.test(chart) ? undefined : release;
}

/**
 * Separates a chart from the manifests and kustomizations around it, as in `web ./chart writer.yaml`. The parts keep their
 * order, and only the chart gets Helm's flags.
 * @throws InputError
 */
export function separateChart<T extends Operands>(input: T): T[] {
  const { operands, kustomize = [] } = input;
  if (kustomize.length === 0 && releaseOf(input)) return [input];
  const alone = { ...input, kustomize: [], recursive: false };
  const isChart = (path: string): boolean =>
    existsSync(path) ? isLocalChart(path) : !isStandardInput(path);
  const chart = [2, 1]
    .flatMap((length) =>
      operands
        .slice(length - 1)
        .map((_, start) => ({ start, words: operands.slice(start, start + length) })),
    )
    .find(({ words }) => isChart(words.at(-1) ?? '') && releaseOf({ ...alone, operands: words }));
  if (chart === undefined) return [input];
  const plain = { ...input, kustomize: [], chartFlags: [], valueFlags: [] };
  const partFor = (path: string): T => {
    if (!isLocalChart(path)) return { ...plain, operands: [path] };
    throw new InputError(`specify only one chart. For ${path}, pass the output of helm template`);
  };
  return [
    ...(kustomize.length > 0 ? [{ ...plain, operands: [], kustomize }] : []),
    ...operands.slice(0, chart.start).map(partFor),
    { ...alone, operands: chart.words },
    ...operands.slice(chart.start + chart.words.length).map(partFor),
  ];
}

/** A release's name may come before standard input. A bare word is one, even if a directory has the same name. */
export function isNamedPipe({ operands }: Operands): boolean {
  const [name = '', second = ''] = operands;
  const isPath = isManifestName(name) || (/^\.|[/\\]/.test(name) && existsSync(name));
  return operands.length === 2 && isStandardInput(second) && !isPath;
}

/**
 * Without operands, `-f` names manifests, as for kubectl.
 * @throws InputError
 */
export function pathsOf(input: Operands): readonly string[] {
  const { operands, valueFlags, kustomize = [] } = input;
  const files = valuesFilesIn(valueFlags);
  const paths = operands.length === 0 ? files : operands.slice(isNamedPipe(input) ? 1 : 0);
  if (paths.length + kustomize.length === 0)
    throw new InputError('name a file, a folder, a kustomization, or a release and its chart');
  // The first of two may be meant as a release's name.
  const missing = paths.findLast((path) => !(isStandardInput(path) || existsSync(path)));
  if (missing !== undefined) {
    const [name, chart = ''] = operands;
    const remedy = hasChart(chart)
      ? 'specify only the release and its chart'
      : `${chart} requires a Chart.yaml`;
    const isRelease = missing === name && !isManifestName(name) && isFolder(chart);
    const hint = isRelease ? `. If it is a release's name, ${remedy}` : '';
    throw new InputError(
      `cannot read ${missing}: no such ${isManifestName(missing) ? 'file' : 'directory'}${hint}`,
    );
  }
  if (valueFlags.some((flag) => flag.startsWith('--set')) || (paths !== files && files.length > 0))
    throw new InputError("values can't change manifests: give them to the program that renders");
  return paths;
}

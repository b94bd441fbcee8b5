/** Says where a workload comes from, and stops the run if the input has different copies of it, as for dev and prod. */
import { join, normalize } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { text } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { allContainers } from '../../shared/kube/containers.ts';
import { namedSecrets } from '../../shared/kube/named-secrets.ts';
import { withoutPasswords } from '../common/inputs/passwords.ts';
import { isWithin } from '../common/inputs/paths.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { InputError } from '../common/manifests/input-error.ts';
import { fileOf, inputOf, originOf } from '../common/manifests/origins.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { titleOf } from '../common/model/workloads.ts';
import { realSecretsIn } from './real-secrets.ts';
import { commandWithInputs, type Invocation } from './refusal.ts';

interface Found {
  readonly all: readonly ManifestObject[];
  readonly workloads: readonly CheckedWorkload[];
  /** The namespace of objects that specify none. */
  readonly namespace: string;
  /** False for a copy of the workload that gets no secrets, such as a kustomize patch. */
  readonly isUsable: (workload: CheckedWorkload) => boolean;
}

/** The file, kustomization or chart of an object. */
export function sourceOf(object: ManifestObject): string {
  const input = inputOf(object);
  // A chart's URL can contain a password.
  return withoutPasswords(input ? `the ${input.kind} ${input.path}` : pathOf(object), []);
}

function pathOf(object: ManifestObject): string {
  return inputOf(object)?.path ?? fileOf(object) ?? 'the input';
}

/** @throws InputError, which ends with a command for each copy */
export function refuseCopies(
  chosen: CheckedWorkload,
  found: Found,
  invocation: Invocation | undefined,
): void {
  const variants = found.workloads.filter(({ title }) => title === chosen.title);
  const needed = copiesOfNeeded(variants, found);
  const conflicts = [...needed]
    .map(([title, all]) => ({ title, copies: distinct(all) }))
    .filter(({ copies }) => copies.some((one) => !isDeepStrictEqual(one, copies[0])));
  const [first] = conflicts;
  if (first === undefined) return;
  const unusable = variants.filter((one) => !found.isUsable(one)).map(({ original }) => original);
  const isOffered = (copy: ManifestObject, index: number): boolean => {
    // Identical copies are one choice, unless they may come with different copies of another object.
    const earlier = conflicts.length === 1 ? first.copies.slice(0, index) : [];
    return ![...unusable, ...earlier].some((other) => isDeepStrictEqual(copy, other));
  };
  const commands = commandsFor(first.copies, [...needed.values()].flat(), invocation).filter(
    (_, index) => isOffered(first.copies[index] ?? {}, index),
  );
  const causes = conflicts.map(
    ({ title, copies }) =>
      `the input has different copies of ${title}: ${copies.map(placeOf).join(', ')}`,
  );
  const advice =
    commands.length > 0
      ? ['To choose, run one of these:', ...commands.map((command) => `  ${command}`)]
      : ['To choose, remove the other copies from the input.'];
  const lines = [...causes, ...advice].map((line) => sanitize(line, [], Infinity));
  throw new InputError(lines.join('\n'));
}

/** By title: the workloads, the writers of their Secrets, and the ConfigMaps and Secrets that these refer to. */
function copiesOfNeeded(
  apps: readonly CheckedWorkload[],
  { all, workloads, namespace }: Found,
): Map<string, ManifestObject[]> {
  const writers = workloads.filter((writer) =>
    apps.some(({ workload }) => {
      const written = realSecretsIn(workload.namespace, [writer]);
      return namedSecrets(workload.pod.spec).some((name) => written.has(name));
    }),
  );
  const titles = [...apps, ...writers].flatMap((one) => [
    titleOf(one.original, namespace),
    ...referencesOf(one),
  ]);
  const byTitle = Map.groupBy(all, (object) => titleOf(object, namespace));
  return new Map(titles.map((title) => [title, byTitle.get(title) ?? []]));
}

function referencesOf({ workload: { pod, namespace }, inputs }: CheckedWorkload): string[] {
  const configMaps = [
    inputs?.templates,
    ...(pod.spec?.volumes ?? []).map(({ configMap }) => configMap?.name),
    ...allContainers(pod.spec).flatMap(({ env, envFrom }) => [
      ...(env ?? []).map(({ valueFrom }) => valueFrom?.configMapKeyRef?.name),
      ...(envFrom ?? []).map(({ configMapRef }) => configMapRef?.name),
    ]),
  ];
  const titles = (kind: string, names: readonly unknown[]): string[] =>
    names
      .flatMap((name) => text(name) ?? [])
      .map((name) => titleOf({ kind, metadata: { name } }, namespace));
  return [...titles('ConfigMap', configMaps), ...titles('Secret', namedSecrets(pod.spec))];
}

/** A chart is rendered several times, and only its last rendering counts. */
function distinct(copies: readonly ManifestObject[]): ManifestObject[] {
  return [...new Map(copies.map((one) => [inputOf(one)?.path ?? one, one])).values()];
}

function placeOf(object: ManifestObject): string {
  const { line } = originOf(object);
  return line === undefined ? sourceOf(object) : `${sourceOf(object)}:${line}`;
}

/** Empty unless each copy has its own path. */
function commandsFor(
  copies: readonly ManifestObject[],
  needed: readonly ManifestObject[],
  invocation: Invocation | undefined,
): string[] {
  const paths = copies.map(pathOf);
  if (invocation?.paths === undefined || new Set(paths).size < paths.length) return [];
  const given = invocation.paths;
  return paths.map((path) => {
    const rivals = paths.filter((other) => other !== path);
    const excluded = rivals.map((rival) => branchOf(rival, [path]));
    const branch = branchOf(path, rivals);
    // A directory above the given paths has files that the user hasn't asked for.
    const isGiven = given.some((one) => isWithin(one, branch));
    const inputs = needed
      .map(pathOf)
      .filter((one) => one === path || !excluded.some((folder) => isWithin(folder, one)))
      .map((one) => (isGiven && !inputOf(copies[0]) && isWithin(branch, one) ? branch : one));
    return commandWithInputs([...new Set(inputs)], invocation);
  });
}

/** The highest directory that contains the path but none of the others, such as `k8s/dev`. Otherwise the path itself. */
function branchOf(path: string, others: readonly string[]): string {
  let branch = normalize(path);
  const isShared = (folder: string): boolean => others.some((other) => isWithin(folder, other));
  while (!isShared(join(branch, '..'))) branch = join(branch, '..');
  return branch;
}

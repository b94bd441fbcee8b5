/** Finds the ConfigMap that a pod's vault-templates names. */
import { resolve, sep } from 'node:path';
import { fields, text } from '../../../shared/base/json.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { fileOf, inputOf } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { configMapsIn, type PodModel } from '../model/pod-model.ts';
import { byName, type Index, type Scope } from '../model/scope.ts';
import { annotationsOf, type Workload } from '../model/workloads.ts';
import { placesIn } from '../references/places.ts';

const configMapsByNamespace: Index = ({ kind, metadata }) =>
  kind === 'ConfigMap' ? [text(metadata?.namespace) ?? ''] : [];

const byTemplates: Index = (object) =>
  placesIn(object, (_, step) => step === ANNOTATION.templates).map(({ value }) => value.trim());

/**
 * The result has that ConfigMap alone, or is empty. The pod's own input comes first.
 * @param near selects the ConfigMap that is nearest to this object's file, instead of the last one
 */
export function templateConfigMap(
  { pod, namespace }: Workload,
  scope: Scope,
  near: ManifestObject | undefined,
): PodModel['configMaps'] {
  const name = text(annotationsOf(pod)[ANNOTATION.templates])?.trim();
  if (!name) return new Map();
  const key = `ConfigMap/${name}`;
  const candidates = scope.own(byName, key);
  const own = configMapsIn(near ? nearestLast(candidates, near) : candidates, namespace);
  if (own.size > 0) return own;

  // If this input has renamed its copy, the original that another overlay has for its own pods is no substitute.
  const isRenamedHere = (original: ManifestObject) =>
    inputOf(original) !== undefined &&
    renamedConfigMaps(name, namespace, scope).some(({ data }) =>
      Object.keys(fields(data)).some((file) => file in fields(original['data'])),
    );
  const shared = scope
    .others(byName, key)
    .filter(
      (other) =>
        !(other.scope.own(byTemplates, name).length > 0 && other.found.some(isRenamedHere)),
    );
  return configMapsIn(
    shared.flatMap(({ found }) => found),
    namespace,
  );
}

/** Sorts by how much of its file's path each candidate shares with the object. */
function nearestLast(
  candidates: readonly ManifestObject[],
  object: ManifestObject,
): ManifestObject[] {
  const stepsTo = (one: ManifestObject): string[] => resolve(fileOf(one) ?? '').split(sep);
  const steps = stepsTo(object);
  const sharedSteps = (one: ManifestObject): number => {
    const firstDifference = stepsTo(one).findIndex((step, index) => step !== steps[index]);
    return firstDifference === -1 ? steps.length : firstDifference;
  };
  return candidates.toSorted((a, b) => sharedSteps(a) - sharedSteps(b));
}

/** The input's own ConfigMaps whose names contain this one. */
export function renamedConfigMaps(name: string, namespace: string, scope: Scope): ManifestObject[] {
  return [namespace, ''].flatMap((key) =>
    scope
      .own(configMapsByNamespace, key)
      .filter(({ metadata }) => text(metadata?.name)?.includes(name)),
  );
}

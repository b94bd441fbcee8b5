/** Finds the ConfigMap that a pod's vault-templates names. */
import { fields, text } from '../../../shared/base/json.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { inputOf } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { configMapsIn, type PodModel } from '../model/pod-model.ts';
import { byName, type Index, type Scope } from '../model/scope.ts';
import { annotationsOf, type Workload } from '../model/workloads.ts';
import { placesIn } from '../references/places.ts';

const configMapsByNamespace: Index = ({ kind, metadata }) =>
  kind === 'ConfigMap' ? [text(metadata?.namespace) ?? ''] : [];

const byTemplates: Index = (object) =>
  placesIn(object, (_, step) => step === ANNOTATION.templates).map(({ value }) => value.trim());

/** The result has that ConfigMap alone, or is empty. The pod's own input comes first. */
export function templateConfigMap(
  { pod, namespace }: Workload,
  scope: Scope,
): PodModel['configMaps'] {
  const name = text(annotationsOf(pod)[ANNOTATION.templates])?.trim();
  if (!name) return new Map();
  const key = `ConfigMap/${name}`;
  const own = configMapsIn(scope.own(byName, key), namespace);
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

/** The input's own ConfigMaps whose names contain this one. */
export function renamedConfigMaps(name: string, namespace: string, scope: Scope): ManifestObject[] {
  return [namespace, ''].flatMap((key) =>
    scope
      .own(configMapsByNamespace, key)
      .filter(({ metadata }) => text(metadata?.name)?.includes(name)),
  );
}

/** The objects with which Flux, Argo CD and k3s install a chart. The chart isn't part of the input, but its values may be. */
import { elements, type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import type { Step } from '../manifests/yaml/lines.ts';
import type { Index, Scope } from '../model/scope.ts';

export const RELEASE_KINDS = [
  'HelmRelease',
  'Application',
  'ApplicationSet',
  'HelmChart',
  'HelmChartConfig',
];
/** The fields of a release that hold a chart's values. */
export const VALUES_FIELDS = ['values', 'valuesObject', 'valuesContent'];

export const isRelease = ({ kind }: Fields): boolean => RELEASE_KINDS.includes(text(kind) ?? '');

/** The keys are `KIND/NAME` of each ConfigMap and Secret in `valuesFrom`. */
const byValuesSource: Index = (object) =>
  isRelease(object)
    ? listOf(fields(object['spec']), 'valuesFrom').map(
        ({ kind, name }) => `${text(kind)}/${text(name)}`,
      )
    : [];

/** The releases that take values from this ConfigMap or Secret. */
export function releasesReading(object: ManifestObject, scope: Scope): readonly ManifestObject[] {
  return scope.all(byValuesSource, `${text(object.kind)}/${text(object.metadata?.name)}`);
}

/** Whether this field of the object is among a chart's values. Only the chart knows what such a value is for. */
export function isChartValue(
  object: ManifestObject,
  steps: readonly Step[],
  scope: Scope,
): boolean {
  if (!isRelease(object))
    return steps[0] !== 'metadata' && releasesReading(object, scope).length > 0;
  return steps.some((step) => [...VALUES_FIELDS, 'parameters'].includes(String(step)));
}

/** An Application has a chart for each source. */
function sourcesOf(object: Fields): Fields[] {
  if (!isRelease(object)) return [];
  const own = fields(object['spec']);
  const spec = fields(fields(own['template'])['spec'] ?? own);
  return [spec, fields(spec['source']), ...listOf(spec, 'sources')];
}

/** Whether the object installs the chart vault-secrets. */
export function installsWriter(object: Fields): boolean {
  return sourcesOf(object)
    .flatMap(({ chart, chartRef, repoURL }) => [
      chart,
      fields(fields(chart)['spec'])['chart'],
      fields(chartRef)['name'],
      repoURL,
    ])
    .some((name) => /(^|\/)vault-secrets$/.test(text(name) ?? ''));
}

/** The paths of an Application's values files, from the root of their repository. */
export function valueFilesOf(object: Fields): string[] {
  return sourcesOf(object)
    .flatMap(({ helm }) => elements(fields(helm)['valueFiles']))
    .flatMap((path) => /^\$[\w-]+\/(.+)/.exec(text(path) ?? '')?.[1] ?? []);
}

/** Finds the objects that request secrets outside a pod, as a HelmRelease does in its values, and checks their syntax. */
import { text } from '../../shared/base/json.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import type { Finding } from '../common/lint/finding.ts';
import { annotationsWithoutPod } from '../common/lint/rules/annotations.ts';
import { nodeOf, nodesUnder } from '../common/lint/unrendered/nodes.ts';
import { checkSyntax } from '../common/lint/unrendered/syntax.ts';
import { type Origin, originOf } from '../common/manifests/origins.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { APP_KINDS, podPathOf } from '../common/model/kinds.ts';
import { titleOf } from '../common/model/workloads.ts';
import { NEARLY_PREFIX } from '../common/references/places.ts';
import { installsWriter, isRelease, releasesReading } from '../common/references/releases.ts';
import type { ScopedInput } from './scoped-inputs.ts';
import { lineFinderFor } from './written-lines.ts';

/** An object that requests secrets for pods that a chart or an operator creates. */
export interface UnrenderedObject {
  readonly title: string;
  readonly origin: Origin;
  readonly findings: readonly Finding[];
  /** The files whose lines were checked for syntax. */
  readonly files: readonly string[];
}

export function unrenderedObjects(
  input: ScopedInput,
  workloads: readonly CheckedWorkload[],
  namespace: string,
): UnrenderedObject[] {
  const checkValues = valuesChecker(input);
  const podsByTitle = Map.groupBy(workloads, ({ original }) => titleOf(original, namespace));
  return input.objects.flatMap((object) => {
    const title = titleOf(object, namespace);
    const pods = podsByTitle.get(title) ?? [];
    const inValues = checkValues(object, pods);
    const findings = [...inValues, ...(pods.length > 0 ? [] : annotationsWithoutPod(object))];
    const files = inValues.flatMap(({ origin }) => origin?.file ?? []);
    return findings.length > 0 ? { title, origin: originOf(object), findings, files } : [];
  });
}

function valuesChecker({
  scope,
  sources = [],
}: ScopedInput): (object: ManifestObject, pods: readonly CheckedWorkload[]) => Finding[] {
  const withLines = lineFinderFor(sources);
  return (object, pods) => {
    const isApp = APP_KINDS.includes(text(object.kind) ?? '');
    if ((isApp || podPathOf(object)) && pods.length > 0) return [];
    const releases = isRelease(object) ? [object] : releasesReading(object, scope);
    const checked = pods.map(({ workload }) =>
      workload.podPath.reduce<unknown>((outer, step) => Reflect.get(Object(outer), step), object),
    );
    // kustomize's commonAnnotations end up on every object.
    const nodes = [...nodesUnder(nodeOf(object), isApp ? checked : [...checked, object.metadata])];
    // Outside a chart's values, a virtual Secret's name gets a verdict.
    const relevant = nodes.filter(
      ({ value }) => releases.length > 0 || !NEARLY_PREFIX.test(text(value) ?? ''),
    );
    return checkSyntax(
      relevant.map((node) => withLines(node, object)),
      releases.some(installsWriter),
    );
  };
}

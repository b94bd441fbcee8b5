/** Gives each input its view of the others, and applies the rules to its workloads. */
import type { Rendering } from '../common/inputs/render.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { checkWorkloads } from '../common/lint/workloads.ts';
import { fileOf, inputOf, type Origin } from '../common/manifests/origins.ts';
import { Catalog, Scope } from '../common/model/scope.ts';
import type { Target } from '../common/model/target.ts';

export interface ScopedInput extends Rendering {
  readonly scope: Scope;
  /** The kustomization or chart. It is empty for plain files. */
  readonly origin: Origin;
}

export function withScopes(renderings: readonly Rendering[], { namespace }: Target): ScopedInput[] {
  const catalog = new Catalog(
    renderings.map(({ objects }) => objects),
    namespace,
  );
  return renderings.map((rendering) => ({
    ...rendering,
    scope: new Scope(rendering.objects, catalog),
    origin: { input: inputOf(rendering.objects[0]) ?? rendering.sources?.[0]?.input },
  }));
}

export function workloadsOf(renderings: readonly Rendering[], target: Target): CheckedWorkload[] {
  return withScopes(renderings, target).flatMap(({ objects, scope }) =>
    // Identical objects are checked once, but each file that has one must be named.
    [...Map.groupBy(objects, fileOf).values()].flatMap((some) =>
      checkWorkloads(some, target, scope),
    ),
  );
}

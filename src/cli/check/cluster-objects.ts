/** Reduces what `kubectl get` prints to what the teams have written, so that nothing that the cluster has added is reported. */
import { fields, listOf, text } from '../../shared/base/json.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import { ownPolicies } from '../common/admission/own-policies.ts';
import { type PossibleAdditions, policiesIn } from '../common/admission/policy.ts';
import { uninject } from '../common/admission/uninject.ts';
import type { Inputs } from '../common/inputs/all-inputs.ts';
import { isFromCluster } from '../common/lint/rules/rule.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { APP_KINDS, podPathOf } from '../common/model/kinds.ts';
import { workloadsIn } from '../common/model/workloads.ts';
import { placesIn } from '../common/references/places.ts';

/** kubectl and kapp keep a copy of the manifest in an annotation. */
const COPY_OF_MANIFEST = /^\{"(?:apiVersion|kind)":/;

let additions: PossibleAdditions | undefined;

/** Each namespace becomes an input of its own, because a name in one namespace means nothing in another. */
export function asWrittenByTeams(inputs: Inputs): Inputs & { readonly spansNamespaces: boolean } {
  const [only, ...others] = inputs.renderings;
  if (only === undefined || others.length > 0 || only.lookups || !only.objects.every(isFromCluster))
    return { ...inputs, spansNamespaces: false };
  const namespaces = Map.groupBy(only.objects, ({ metadata }) => metadata?.namespace);
  const spansNamespaces = namespaces.size > 1;
  const renderings = [...namespaces.values()].map((objects) => ({
    ...only,
    objects: withoutUnusedConfigMaps(withoutCopies(objects).map(withoutAdditions)),
    // The text is searched only for what YAML has dropped, which would be reported once for each namespace.
    ...(spansNamespaces && { sources: [] }),
  }));
  return { ...inputs, renderings, spansNamespaces };
}

/** A ReplicaSet or a pod only repeats its owner's template, and perhaps an outdated one. */
function withoutCopies(objects: readonly ManifestObject[]): ManifestObject[] {
  const owners = new Set(
    objects
      .filter((one) => podPathOf(one) || APP_KINDS.includes(text(one.kind) ?? ''))
      .map(({ metadata }) => metadata?.uid),
  );
  return objects.filter(
    ({ metadata }) =>
      !listOf(fields(metadata), 'ownerReferences').some(({ uid }) => owners.has(text(uid))),
  );
}

/** Changes the object in place, because its origin is recorded by its identity. */
function withoutAdditions(object: ManifestObject): ManifestObject {
  const { annotations = {} } = object.metadata ?? {};
  for (const [key, value] of Object.entries(fields(annotations)))
    if (COPY_OF_MANIFEST.test(text(value) ?? '')) Reflect.deleteProperty(annotations, key);
  Reflect.deleteProperty(object, 'status');
  delete object.metadata?.managedFields;
  // In an injected pod, a virtual Secret's name has moved to places where it would seem to require a real one.
  if (placesIn(object, (value) => value === 'SECRET_REFERENCES').length > 0) {
    for (const { pod, setAside } of workloadsIn(object, () => '')) {
      additions ??= policiesIn(ownPolicies()).additions;
      uninject(pod, additions);
      setAside.putBack();
    }
  }
  return object;
}

/** The others belong to objects that aren't in the input, as the values of a HelmRelease do. */
function withoutUnusedConfigMaps(objects: readonly ManifestObject[]): ManifestObject[] {
  const used = new Set(
    placesIn(objects, (_, step) => step === ANNOTATION.templates).map(({ value }) => value.trim()),
  );
  return objects.filter(
    ({ kind, metadata }) => kind !== 'ConfigMap' || used.has(metadata?.name ?? ''),
  );
}

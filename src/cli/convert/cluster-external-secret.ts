/**
 * A ClusterExternalSecret makes an ExternalSecret in each of its namespaces. These children are converted like any other,
 * and then become one entry of the access file if that reaches no namespace that the operator would refuse.
 */
import { elements, type Fields, fields, listOf, text } from '../../shared/base/json.ts';
import { writesTo } from '../../shared/wire/vault-secret.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import type { Converted } from './entry.ts';
import { servesEveryNamespace } from './external-store.ts';
import { type InputObject, isFromCluster, type Objects, parentOf } from './objects.ts';
import { hasRole, isReachable } from './placement.ts';
import { NAME_LABEL } from './store-conditions.ts';

const ALL = '*';

/** Returns the children of the ClusterExternalSecrets that come from Git, as far as those name their namespaces. */
export function impliedChildren(objects: Objects): ManifestObject[] {
  const isAlone = (one: InputObject) =>
    one.kind === 'ClusterExternalSecret' &&
    !isFromCluster(one) &&
    objects.childrenOf(one).length === 0;
  return objects.all.filter(isAlone).flatMap((parent) => {
    const { apiVersion, kind, name, json } = parent;
    const spec = fields(json['spec']);
    const namespaces = namespacesOf(parent) ?? [];
    // Each Secret must be protected before the move, and only the cluster knows all namespaces.
    if (namespaces.includes(ALL)) return [];
    return namespaces.map((namespace) => ({
      apiVersion,
      kind: 'ExternalSecret',
      metadata: {
        ...fields(spec['externalSecretMetadata']),
        name: text(spec['externalSecretName']) || name,
        namespace,
        ownerReferences: [{ apiVersion, kind, name, uid: '' }],
      },
      spec: spec['externalSecretSpec'],
    }));
  });
}

/** Returns undefined if a label other than the name decides. */
function namespacesOf({ json }: InputObject): string[] | undefined {
  const spec = fields(json['spec']);
  const selectors = [spec['namespaceSelector'] ?? [], spec['namespaceSelectors'] ?? []].flat();
  const selected = selectors.map(fields).map(selectedBy);
  if (selected.includes(undefined)) return undefined;
  const names = [
    ...elements(spec['namespaces']).map(String),
    ...selected.flatMap((it) => it ?? []),
  ];
  return names.includes(ALL) ? [ALL] : [...new Set(names)];
}

function selectedBy(selector: Fields): string[] | undefined {
  const [first, second] = [
    ...Object.entries(fields(selector['matchLabels'])).map(
      ([key, value]): Fields => ({ key, operator: 'In', values: [value] }),
    ),
    ...listOf(selector, 'matchExpressions'),
  ];
  if (first === undefined) return [ALL];
  const isByName =
    second === undefined && first['key'] === NAME_LABEL && first['operator'] === 'In';
  return isByName ? elements(first['values']).map(String) : undefined;
}

/** Marks the children for which one entry of the access file can stand. */
export function withSharedEntries(
  converted: readonly Converted[],
  objects: Objects,
  layout: SetupOptions,
): Converted[] {
  const byParent = Map.groupBy(converted, ({ object }) => object && parentOf(object));
  return [...byParent].flatMap(([name, children]) => {
    const parent = objects.first('ClusterExternalSecret', name ?? '');
    const namespaces = parent && namespacesOfEntry(parent, children, objects, layout);
    if (parent === undefined || namespaces === undefined) return children;
    return children.map((one) => ({
      ...one,
      inAccessFile: { key: parent.name, namespaces },
      differences: one.differences.filter((kind) => kind !== 'system-entry'),
    }));
  });
}

function namespacesOfEntry(
  parent: InputObject,
  children: readonly Converted[],
  objects: Objects,
  layout: SetupOptions,
): string[] | undefined {
  const declared = namespacesOf(parent)?.filter((one) => one === ALL || isReachable(one, layout));
  const forms = new Set(children.map(({ secretName, spec }) => JSON.stringify([secretName, spec])));
  if (declared === undefined || forms.size > 1) return undefined;

  // The entry would also take over the Secret of a child that is skipped, or that the input lacks.
  const present = new Set(children.map(({ namespace }) => namespace));
  const status = fields(parent.json['status']);
  const expected = [
    ...objects.childrenOf(parent).map(({ namespace }) => namespace),
    ...elements(status['provisionedNamespaces']),
    ...listOf(status, 'failedNamespaces').map(({ namespace }) => namespace),
  ].map(String);
  if (expected.some((one) => isReachable(one, layout) && !present.has(one))) return undefined;

  const reachesFurther = declared.some((namespace) => !present.has(namespace));
  if (reachesFurther && !(isFromCluster(parent) && hasOpenStores(parent, objects)))
    return undefined;
  const unreached = [...present].filter(
    (namespace) => !writesTo({ namespaces: declared }, namespace, hasRole(namespace, layout)),
  );
  return [...declared, ...unreached.sort()];
}

function hasOpenStores({ json }: InputObject, objects: Objects): boolean {
  const spec = fields(fields(json['spec'])['externalSecretSpec']);
  return [...listOf(spec, 'data'), ...listOf(spec, 'dataFrom')].every((item) =>
    servesEveryNamespace(
      fields(fields(item['sourceRef'])['storeRef'] ?? spec['secretStoreRef']),
      objects,
    ),
  );
}

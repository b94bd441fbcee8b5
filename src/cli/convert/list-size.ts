/**
 * The size of the list that the chart vault-secrets renders from its values. This follows `vault-secrets.entries` in the
 * chart's _helpers.tpl, and a test compares the two.
 */
import { type Fields, fields } from '../../shared/base/json.ts';

/** The chart's limit, which is that of a ConfigMap. */
export const MAX_LIST_BYTES = 2 ** 20;
/** The opening bracket. Each entry counts the comma or bracket that follows it. */
export const LIST_START_BYTES = 1;

/** The chart sets these annotations, so that no tool prunes a Secret. An entry's own would replace them. */
export const AGAINST_PRUNING = {
  'helm.sh/resource-policy': 'keep',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
} as const;

export function bytesInList(
  key: string,
  entry: Fields,
  release: { readonly namespace: string; readonly name: string },
): number {
  const { name = key, from = [], takeOver, labels, annotations } = entry;
  const writtenBy = `${release.namespace}/${release.name}`;
  const json = JSON.stringify({
    namespaces: [release.namespace],
    type: 'Opaque',
    keys: {},
    binaryKeys: {},
    constants: {},
    ...entry,
    ...(name !== key && { key }),
    ...(takeOver === 'if-equal' && { takeOverIfEqual: true }),
    name,
    takeOver: takeOver === true,
    list: `${writtenBy}-writer`,
    from: [from].flat(),
    labels: { 'secret.boostport.com/release': release.name, ...fields(labels) },
    annotations: {
      ...AGAINST_PRUNING,
      ...fields(annotations),
      'secret.boostport.com/written-by': writtenBy,
    },
  });
  // Go writes each of these characters as an escape of six bytes.
  return Buffer.byteLength(`${json.replace(/[<>&\u2028\u2029]/g, '\\u0000')},`);
}

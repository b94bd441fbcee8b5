/**
 * Fills in the defaults of an entry for the cluster's writer, exactly as the chart vault-secrets does for its own. The
 * digests must agree, or a certificate would be issued again when its Secret moves between the two.
 */
import type { EntrySpec } from '../shared/wire/vault-secret.ts';
import type { Entry, Texts } from './list.ts';
import { RELEASE_LABEL, WRITTEN_BY } from './live-secret.ts';

/** A tool that once made the Secret still counts it as its own after `takeOver` is removed, and would delete it. */
export const NEVER_PRUNED: Texts = {
  'helm.sh/resource-policy': 'keep',
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

/** With this much, one evaluation holds up the other teams for at most about a quarter of a second. */
const BUDGET_SHARE = 1 / 8;

/** For all VaultSecrets of a namespace, or of a group. */
export const MAX_SPEC_BYTES: number = 4 * 2 ** 20;
/** What an object counts as at least, for the memory that it takes beside its spec. This allows 8,192 of them. */
const MIN_SPEC_BYTES = 512;
/** A parsed template takes up to 80 times the memory of its text, and usually about ten times. */
const TEMPLATE_WEIGHT = 8;

/** What a spec counts toward `MAX_SPEC_BYTES`. */
export function specBytesOf(spec: unknown): number {
  let templates = 0;
  const { length } = JSON.stringify(spec, (_, value: unknown) => {
    if (typeof value === 'string' && value.includes('{{')) templates += value.length;
    return value;
  });
  return Math.max(MIN_SPEC_BYTES, length + (TEMPLATE_WEIGHT - 1) * templates);
}

/** The owner leaves out the namespace, so that a backup can be restored into another one. */
export function entryOfObject(namespace: string, name: string, spec: EntrySpec): Entry {
  return { ...entryOf(name, spec, `VaultSecret/${name}`), namespaces: [namespace] };
}

/** @param namespaces those that the entry's patterns stand for */
export function entryOfAccessFile(
  key: string,
  spec: EntrySpec,
  namespaces: readonly string[],
): Entry {
  return { ...entryOf(key, spec, `AccessFile/${key}`), namespaces };
}

/** @param owner no namespace has a capital letter, so it differs from each release's `NAMESPACE/RELEASE` */
function entryOf(key: string, spec: EntrySpec, owner: string): Omit<Entry, 'namespaces'> {
  const { name = key, type = 'Opaque', from = [], valuesLike, takeOver } = spec;
  return {
    name,
    ...(name !== key && { key }),
    type,
    labels: sorted({ [RELEASE_LABEL]: 'kubernetes-vault', ...spec.labels }),
    annotations: sorted({ ...NEVER_PRUNED, ...spec.annotations, [WRITTEN_BY]: owner }),
    from: [from].flat(),
    keys: sorted(spec.keys),
    binaryKeys: sorted(spec.binaryKeys),
    constants: sorted(spec.constants),
    ...(valuesLike && { valuesLike }),
    budgetShare: BUDGET_SHARE,
    takeOver: takeOver === true,
    ...(takeOver === 'if-equal' && { takeOverIfEqual: true }),
  };
}

function sorted(texts: Texts = {}): Texts {
  return Object.fromEntries(Object.entries(texts).sort(([a], [b]) => (a < b ? -1 : 1)));
}

import type { ClusterSecret, EntrySpec } from '../../shared/wire/vault-secret.ts';
import { NEVER_PRUNED } from '../../writer/entry-spec.ts';
import type { KeySource, KvSecret, VaultPath } from './kv-secret.ts';
import type { InputObject } from './objects.ts';

/** The ways in which a converted Secret behaves differently. report.ts has the words. */
export type Difference =
  | 'deletion-policy'
  | 'restart-targets'
  | 'raw'
  | 'dotted-property'
  | 'variable'
  | 'cluster-entry'
  | 'cluster-object'
  | 'system-entry'
  | 'new-certificate'
  | 'other-entry'
  | 'whole-secret'
  | 'whole-group';

export interface Read<Path extends VaultPath = KvSecret> {
  readonly secret: Path;
  /** What the object takes of the secret: names of fields, or templates that choose some. Undefined for all fields. */
  readonly parts: readonly string[] | undefined;
  /** Whether the request has arguments, as that for a certificate does. */
  readonly isWrite?: boolean;
}

/** What one of an operator's objects puts into its Secret. */
export interface Entry {
  readonly name: string;
  readonly type: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly from: readonly string[];
  readonly keys: ReadonlyMap<string, KeySource>;
  readonly valuesLike?: 'vault-secrets-operator';
  readonly reads: readonly Read[];
  readonly differences: readonly Difference[];
}

/** One Secret that moves to the cluster's writer. */
export interface Converted {
  /** Names its origin in the report. */
  readonly what: string;
  readonly namespace: string;
  /** The name of its VaultSecret, unless another has that already. */
  readonly name: string;
  readonly secretName: string;
  readonly spec: Omit<EntrySpec, 'name'>;
  readonly reads: readonly Read<VaultPath>[];
  readonly differences: readonly Difference[];
  /** Undefined if it comes from the values of a release. */
  readonly object?: InputObject;
  /** Set if an entry of the access file's `secrets` writes it, instead of a VaultSecret. */
  readonly inAccessFile?: { readonly key: string } & Pick<ClusterSecret, 'namespaces'>;
}

/** Leaves out what the writer would assume anyway, and any annotation that would replace one of its own against pruning. */
export function specOfEntry(entry: Entry): Converted['spec'] {
  const { type, from, keys, valuesLike, labels, annotations } = entry;
  const ofKind = (wanted: KeySource['kind']) =>
    Object.fromEntries(
      [...keys].flatMap(([key, { kind, text }]) => (kind === wanted ? [[key, text]] : [])),
    );
  return withoutEmpty({
    type: type === 'Opaque' ? undefined : type,
    from: from.length === 1 ? from[0] : from,
    keys: ofKind('keys'),
    binaryKeys: ofKind('binaryKeys'),
    constants: ofKind('constants'),
    valuesLike,
    labels,
    annotations: Object.fromEntries(
      Object.entries(annotations).filter(([key]) => !Object.hasOwn(NEVER_PRUNED, key)),
    ),
    takeOver: 'if-equal',
  });
}

/** Returns the whole spec of the VaultSecret, or of the access file's entry, that has this name. */
export function specUnder(name: string, { secretName, spec }: Converted): EntrySpec {
  return secretName === name ? spec : { name: secretName, ...spec };
}

/** Two kinds of object can have the same name, and so can an earlier conversion. Neither may replace the other. */
export function freeName(wanted: string, taken: { has(name: string): boolean }): string {
  let name = wanted;
  for (let number = 2; taken.has(name); number++) name = `${wanted}-${number}`;
  return name;
}

export function withoutEmpty(
  fields: Readonly<Record<string, string | object | undefined>>,
): object {
  const present = Object.entries(fields).filter(([, value]) => Object.keys(value ?? {}).length > 0);
  return Object.fromEntries(present);
}

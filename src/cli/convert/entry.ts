import type { KeySource, KvSecret } from './kv-secret.ts';
import type { InputObject } from './objects.ts';

/** The ways in which a converted Secret behaves differently. report.ts has the words. */
export type Difference =
  | 'deletion-policy'
  | 'restart-targets'
  | 'raw'
  | 'dotted-property'
  | 'variable'
  | 'cluster-object'
  | 'other-entry'
  | 'other-release'
  | 'shorter-interval'
  | 'beside-shared-writer'
  | 'whole-secret'
  | 'whole-group';

export interface Read {
  readonly secret: KvSecret;
  /** What the object takes of the secret: names of fields, or templates that choose some. Undefined for all fields. */
  readonly parts: readonly string[] | undefined;
}

/** What one of an operator's objects becomes. */
export interface Entry {
  readonly name: string;
  readonly type: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly from: readonly string[];
  readonly keys: ReadonlyMap<string, KeySource>;
  readonly valuesLike?: 'vault-secrets-operator';
  /** How often the operator reads Vault, in milliseconds. Undefined if the object doesn't say. */
  readonly interval: number | undefined;
  readonly reads: readonly Read[];
  readonly differences: readonly Difference[];
}

export interface Converted {
  readonly object: InputObject;
  readonly entry: Entry;
}

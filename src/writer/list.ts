/** The list of Secrets that the chart vault-secrets gives its writer. */
import { hash } from 'node:crypto';

/** The list's key in the ConfigMap of the writer's templates. */
export const LIST_KEY = '.kubernetes-secrets.json';

export type Texts = Readonly<Record<string, string>>;

/** One entry of the chart's value `secrets`. The chart has checked its shape, and filled in the defaults. */
export interface Entry {
  /** The name of its Secrets. Entries for different namespaces can have the same one. */
  readonly name: string;
  /** Its key in `secrets`, if that differs from `name`. */
  readonly key?: string;
  readonly namespaces: readonly string[];
  readonly type: string;
  readonly labels: Texts;
  readonly annotations: Texts;
  readonly from: readonly string[];
  readonly keys: Texts;
  readonly binaryKeys: Texts;
  readonly constants: Texts;
  readonly valuesLike?: 'vault-secrets-operator';
  readonly takeOver: boolean;
  /** The chart's value `takeOver: if-equal`. */
  readonly takeOverIfEqual?: boolean;
  /** `NAMESPACE/NAME` of the list's ConfigMap. A list that 1.0.0-rc.1 stored doesn't have it, and never has two writers. */
  readonly list?: string;
  /** Only the cluster's writer sets this: the part of a pod's budget that each template gets. */
  readonly budgetShare?: number;
  /** Only `inOwnNamespace` sets this: the restored Secret as `NAMESPACE/NAME`, and the release that wrote its original. */
  readonly restored?: { readonly secret: string; readonly writtenBy: string };
}

/** Identifies everything in an entry that shows in its Secret. It says nothing about the values in Vault. */
export function digestOf(entry: Entry): string {
  const { type, labels, annotations, from, keys, binaryKeys, constants, valuesLike = '' } = entry;
  const shown = JSON.stringify([type, labels, annotations, from, keys, binaryKeys, constants]);
  return hash('sha256', shown + valuesLike).slice(0, 16);
}

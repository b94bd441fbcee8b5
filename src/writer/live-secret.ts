/** A Secret as the API server has returned it, and who has set which of its keys. */
import { fields } from '../shared/base/json.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import type { KubeSecret, ManagedFields } from '../shared/wire/kubernetes.ts';
import { ownsField } from '../shared/wire/managed-fields.ts';
import { FIELD_MANAGER } from './api.ts';
import type { Texts } from './list.ts';
import { NOTE, type Note, parseNote } from './note.ts';

/**
 * The Secret's owner: `NAMESPACE/RELEASE`, `VaultSecret/NAME` or `AccessFile/KEY`. This annotation survives a backup,
 * unlike the UID and the managed fields.
 */
export const WRITTEN_BY = 'secret.boostport.com/written-by';
/** Lists the Vault paths of a Secret, for people and for `uses`. The writer never reads it, so anyone may remove it. */
export const SOURCES = 'secret.boostport.com/sources';
/** The chart sets this label to the release's name, unless the entry sets it. */
export const RELEASE_LABEL = 'secret.boostport.com/release';

/** The `data` of a Secret, whose values are in base64. */
export type SecretData = Texts;

export interface LiveSecret {
  readonly uid: string | undefined;
  readonly resourceVersion: string | undefined;
  readonly type: string | undefined;
  readonly data: SecretData;
  readonly writtenBy: string | undefined;
  readonly release: string | undefined;
  readonly note: Note | undefined;
  readonly hasOwner: boolean;
  /** The keys that are as a writer has applied them along with the note. */
  readonly uneditedKeys: ReadonlySet<string>;
  /** Returns the other field managers that have set one of these keys, such as `kubectl-edit`. */
  editorsOf(keys: readonly string[]): string[];
  /** The managed fields without any record of `stringData`. Undefined if they have none. */
  readonly managersWithoutStringData: readonly ManagedFields[] | undefined;
}

export function decodeSecret({ metadata = {}, type, data = {} }: KubeSecret): LiveSecret {
  // The API server moves each field that someone changes or removes out of the writer's managed fields. The exception
  // is a server-side apply of `stringData`: it is recorded under that name, and the writer still owns the key in `data`.
  const managers = metadata.managedFields ?? [];
  const applied = managers.find(
    (one) => isWriter(one) && ownsField(one, 'metadata', 'annotations', NOTE),
  );
  const isInStringData = (key: string): boolean =>
    managers.some((one) => ownsField(one, 'stringData', key));
  const hasSet = (one: ManagedFields, key: string): boolean =>
    ownsField(one, 'data', key) || ownsField(one, 'stringData', key);
  return {
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    type,
    data,
    writtenBy: metadata.annotations?.[WRITTEN_BY] || undefined,
    release: metadata.labels?.[RELEASE_LABEL],
    note: parseNote(metadata.annotations),
    hasOwner: Boolean(metadata.ownerReferences?.length),
    uneditedKeys: new Set(
      Object.keys(data).filter(
        (key) => applied && ownsField(applied, 'data', key) && !isInStringData(key),
      ),
    ),
    editorsOf: (edited) =>
      managers
        .filter((one) => !isWriter(one) && edited.some((key) => hasSet(one, key)))
        .map(({ manager }) => manager ?? ''),
    managersWithoutStringData: managers.some((one) => ownsField(one, 'stringData'))
      ? managers.map(withoutStringData)
      : undefined,
  };
}

/** @param writtenBy a value of `WRITTEN_BY` */
export function describeOwner(writtenBy: string): string {
  const [kind, name = ''] = sanitize(writtenBy).split('/');
  if (kind === 'VaultSecret') return `the VaultSecret ${name}`;
  if (kind === 'AccessFile') return `the entry ${name} under secrets in the access file`;
  return `the release ${sanitize(writtenBy)}`;
}

function withoutStringData(manager: ManagedFields): ManagedFields {
  const { 'f:stringData': _dropped, ...fieldsV1 } = fields(manager.fieldsV1);
  return { ...manager, fieldsV1 };
}

function isWriter({ manager, operation }: ManagedFields): boolean {
  return manager === FIELD_MANAGER && operation === 'Apply';
}

/** Whether no key has been changed, added or removed since a writer applied the Secret. */
export function isUnedited({ data, note, uneditedKeys }: LiveSecret): boolean {
  return uneditedKeys.size === note?.keyCount && uneditedKeys.size === Object.keys(data).length;
}

/** The keys of `before` that `after` lacks, or has with other bytes. */
export function lostKeys(before: SecretData, after: SecretData): string[] {
  return Object.keys(before).filter((key) => before[key] !== after[key]);
}

export function differingKeys(one: SecretData, other: SecretData): string[] {
  return [...new Set([...lostKeys(one, other), ...lostKeys(other, one)])];
}

export function isSameData(one: SecretData, other: SecretData): boolean {
  return differingKeys(one, other).length === 0;
}

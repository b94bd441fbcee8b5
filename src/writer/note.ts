/**
 * The note on a Secret tells the next writer what the Secret was made from. It holds no digest of a value, because
 * annotations reach people and tools that are not shown the values.
 */
import { count, elements, fieldsIn, text, time } from '../shared/base/json.ts';
import type { StringMap } from '../shared/wire/kubernetes.ts';
import type { SecretChange } from '../shared/wire/secret-changes.ts';

export const NOTE = 'secret.boostport.com/made-from';

export interface Note {
  /** The digest of the entry. */
  readonly entry: string;
  readonly keyCount: number;
  /** The paths at which templates have found KV version 1. */
  readonly kv1: readonly string[];
  /** The keys that hold a certificate, or another value that Vault would never return again. */
  readonly issued: readonly string[];
  readonly expiry: Expiry | undefined;
  /** The flaws that the data was written with (see `idOf` in flaws.ts). Undefined if it has none. */
  readonly flaws?: readonly string[] | undefined;
  /** The last change of the Secret's data. Undefined if no writer has recorded one. */
  readonly change?: SecretChange | undefined;
}

/** Of the issued value that is due first, in milliseconds since the Unix epoch. */
export interface Expiry {
  readonly renewAt: number;
  readonly expiresAt: number;
  /** Set only if a CA of any issued certificate needs a warning. */
  readonly caExpiresAt?: number;
}

export function encodeNote({ entry, keyCount, kv1, issued, expiry, flaws, change }: Note): string {
  return JSON.stringify({
    entry,
    keyCount,
    ...(kv1.length > 0 && { kv1 }),
    ...(issued.length > 0 && { issued }),
    flaws,
    ...(expiry && { renewAt: new Date(expiry.renewAt), expiresAt: new Date(expiry.expiresAt) }),
    ...(expiry?.caExpiresAt && { caExpiresAt: new Date(expiry.caExpiresAt) }),
    ...(change && { [change.isNew ? 'createdAt' : 'changedAt']: new Date(change.changedAt) }),
  });
}

export function parseNote(annotations: StringMap = {}): Note | undefined {
  const note = fieldsIn(annotations[NOTE] ?? '');
  const [entry, keyCount] = [text(note['entry']), count(note['keyCount'])];
  if (entry === undefined || keyCount === undefined) return undefined;
  const [renewAt, expiresAt] = [time(note['renewAt']), time(note['expiresAt'])];
  const texts = (name: string) => elements(note[name]).flatMap((one) => text(one) ?? []);
  const caExpiresAt = time(note['caExpiresAt']);
  const expiry =
    renewAt && expiresAt ? { renewAt, expiresAt, ...(caExpiresAt && { caExpiresAt }) } : undefined;
  const changedAt = time(note['changedAt'] ?? note['createdAt']);
  const change = changedAt ? { changedAt, isNew: 'createdAt' in note } : undefined;
  const flaws = 'flaws' in note && { flaws: texts('flaws') };
  return { entry, keyCount, kv1: texts('kv1'), issued: texts('issued'), expiry, ...flaws, change };
}

/**
 * A flaw is a sign that a value doesn't work, such as a missing field. It keeps the value from replacing one without
 * that flaw. A Secret that has the flaw already goes on following Vault, because its app may never have needed more.
 */
import type { Gap } from '../pod/secrets/template/gaps.ts';
import { STILL_ESCAPED } from '../pod/secrets/template/helm-escape.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { type EntryError, unusable } from './entry-error.ts';
import type { LiveSecret, SecretData } from './live-secret.ts';
import { NO_VALUE } from './value-style.ts';

export interface Flaw {
  /** The keys that have it. */
  readonly keys: readonly string[];
  /**
   * - `unreadable`: nothing can use the value, so it doesn't make a new Secret either.
   * - `no-value`: it has the words `<no value>` in place of a field.
   * - `doubtful`: it may be meant, such as an empty string for a missing field.
   */
  readonly kind: 'unreadable' | 'no-value' | 'doubtful';
  /** Its message has no value from Vault, so `check` can print it. */
  readonly error: EntryError;
}

/** What a Secret holds, or held before it was deleted. */
export type LastContent = Pick<LiveSecret, 'data' | 'note'>;

/** @param key undefined for a template in `from` */
export function flawOfGap(
  { field, isNoValue }: Gap,
  key: string | undefined,
  keys: readonly string[],
): Flaw {
  const what = field === undefined ? 'a field' : `the field ${sanitize(field)}`;
  const standIn = isNoValue ? NO_VALUE : 'an empty value';
  const remedy = `add it in Vault, or correct its name. If it is optional, add | sprig_default "" after it`;
  const text = `${key ?? 'from'} has ${standIn} in place of ${what}: ${remedy}`;
  const error = unusable('missing-field', text, key, field);
  return { keys, kind: isNoValue ? 'no-value' : 'doubtful', error };
}

/** @param key undefined for a source in `from`, whose keys come from Vault and so stay out of Events */
export function flawOfNull(key: string | undefined, nullKey: string): Flaw {
  const text = `the field for ${sanitize(nullKey)} is null: give it a value in Vault, which can be an empty string`;
  return { keys: [nullKey], kind: 'doubtful', error: unusable('null-field', text, key) };
}

export function flawOfEscape(key: string): Flaw {
  const error = unusable('helm-escape', `${key} ${STILL_ESCAPED}`, key);
  return { keys: [key], kind: 'unreadable', error };
}

/** How a Secret's note lists a flaw, such as `url:missing-field:password`. */
export function idOf({ error: { details } }: Flaw): string {
  return [details.dataKey ?? '', details.cause, details.field ?? []].flat().join(':');
}

/**
 * @param lasts one for each of the entry's Secrets that exists or is remembered
 * @throws EntryError
 */
export function requireNoNewFlaw(
  data: SecretData,
  flaws: readonly Flaw[],
  lasts: readonly LastContent[],
): void {
  for (const flaw of flaws) {
    const without = lasts.filter((last) => !hasAlready(last, flaw, data));
    const replacesValue = without.some((last) => flaw.keys.some((key) => last.data[key]));
    const isInNone = without.length === lasts.length;
    if (replacesValue || (flaw.kind === 'unreadable' && isInNone)) throw flaw.error;
  }
}

/** Another operator, or an earlier version of the writer, has left no note of its flaws, so the values count too. */
function hasAlready({ data: last, note }: LastContent, flaw: Flaw, next: SecretData): boolean {
  if (note?.flaws?.includes(idOf(flaw))) return true;
  const hasAsManyGaps = (key: string) => countNoValues(last[key]) >= countNoValues(next[key]);
  // Counting is the last resort: it can't tell which field the words stand for, or find them in an encoded value.
  const canCount =
    flaw.kind === 'no-value' &&
    note?.flaws === undefined &&
    flaw.keys.some((key) => countNoValues(next[key]) > 0);
  return flaw.keys.every((key) => (canCount ? hasAsManyGaps(key) : last[key] === next[key]));
}

function countNoValues(base64 = ''): number {
  return atob(base64).split(NO_VALUE).length - 1;
}

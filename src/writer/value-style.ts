/** How an entry writes a value that is not a string. An app may rely on the bytes that its operator wrote. */
import { toGoJson } from '../pod/secrets/template/format.ts';
import { fromByteString, fromJson } from '../pod/secrets/template/values.ts';
import { formatField } from '../pod/secrets/write/render.ts';
import type { Entry } from './list.ts';

interface ValueStyle {
  /** Turns a field into the value of a key. */
  readonly format: (field: string, value: unknown) => string;
  /** What a template prints for a null or a missing field. If this is undefined, the template fails. */
  readonly noValue?: string;
}

export const NO_VALUE = '<no value>';

/** Follows `marshalJSON` of the Vault Secrets Operator, and Go's templates. */
const LIKE_VSO: ValueStyle = {
  format: (_, value) =>
    typeof value === 'string' ? value : fromByteString(toGoJson(fromJson(value))),
  noValue: NO_VALUE,
};

export function styleOf({ valuesLike }: Entry): ValueStyle {
  return valuesLike === undefined ? { format: formatField } : LIKE_VSO;
}

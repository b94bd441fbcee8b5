import { fieldsOf } from '../read/answer.ts';
import type { Output } from './outputs.ts';

/** A field of one of an output's secrets. `source` is an index into the output's sources. */
export interface FieldReference {
  readonly source: number;
  readonly field: string;
}

/**
 * Maps the text of each field of an output's secrets to that field. A file with such a text shares it with Vault's
 * answer, so it needs no copy in memory or in the saved state.
 */
export function fieldsByContent({ sources }: Output): ReadonlyMap<unknown, FieldReference> {
  return new Map(
    sources.flatMap(({ answer }, source) =>
      Object.entries(answer ? fieldsOf(answer) : {}).map(
        ([field, value]) => [value, { source, field }] as const,
      ),
    ),
  );
}

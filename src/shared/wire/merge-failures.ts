/** Reports several secrets' failures as one. A pod without secrets doesn't load this file. */
import { type Diagnosis, diagnose, MAX_TEXT_LENGTH } from './diagnosis.ts';
import { mergeGrants } from './grant.ts';
import { InitError } from './termination.ts';

/** Merges errors under the reason of the first. A mistake in a secret counts once, however many lines use that secret. */
export function mergeErrors(first: InitError, ...others: readonly InitError[]): InitError {
  const alike = Map.groupBy([first, ...others], ({ message, diagnosis }) => {
    const { kind, path, field } = diagnosis.mistakes?.[0] ?? {};
    return path === undefined ? message : `${kind} ${path} ${field}`;
  });
  const parts = [...alike.values()].flatMap((errors) => errors.slice(0, 1));
  const diagnosis = mergeDiagnoses(parts.map((part) => part.diagnosis));
  return Object.assign(new InitError(first.reason, diagnosis), { parts });
}

export function mergeDiagnoses(all: readonly Diagnosis[]): Diagnosis {
  const mistakes = all.flatMap((one) => one.mistakes ?? []);
  const others = all.flatMap((one) => (one.mistakes ? [] : one.text));
  const clauses = [...others, ...(mistakes.length > 0 ? [diagnose(...mistakes).text] : [])];
  // A list of mistakes has the cause and the remedy at its end, where a cut would remove them.
  const fits = clauses.join('; ').length <= MAX_TEXT_LENGTH;
  return {
    text: (fits ? clauses : all.map(({ text }) => text)).join('; '),
    grant: mergeGrants(all.flatMap(({ grant }) => grant ?? [])),
    cause: all.find(({ cause }) => cause)?.cause,
    ...(others.length === 0 && { mistakes }),
  };
}

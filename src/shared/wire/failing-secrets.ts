/**
 * A writer tells the leader the problems of each of its real Secrets. The summary that every sidecar sends has one
 * problem for each reason, and room for only a few names.
 */
import { elements, fields, text } from '../base/json.ts';
import { roundRobin } from '../base/round-robin.ts';
import { namespaceOf } from './secret-changes.ts';
import { parseProblems, rankOf, type SecretProblem } from './secret-problem.ts';

/** A writer of 2.0.0 sends this list only if the request has this header too, besides `LIST_SECRETS_HEADER`. */
export const LIST_FAILING_HEADER = 'x-list-failing';
/** Room for about 2,000 Secrets. */
export const MAX_FAILING_BYTES = 400_000;
const MAX_ROWS = 4_000;

/** The keys are `NAMESPACE/NAME`. The list is empty for a Secret whose failure is too recent to be reported. */
export type ProblemsBySecret = ReadonlyMap<string, readonly SecretProblem[]>;

export interface FailingSecrets {
  readonly problems: ProblemsBySecret;
  /** If false, a Secret that isn't listed may be failing too. */
  readonly isComplete: boolean;
}

/** If the list is too long, only the namespaces with the most failures are shortened. */
export function encodeFailing(problems: ProblemsBySecret): object {
  let room = MAX_FAILING_BYTES;
  const rows = roundRobin([...problems], ([secret]) => namespaceOf(secret), MAX_ROWS).filter(
    (row) => {
      room -= Buffer.byteLength(JSON.stringify(row)) + 1;
      return room >= 0;
    },
  );
  return { rows, isComplete: rows.length === problems.size };
}

/**
 * Returns whether a namespace may have more failing Secrets than are listed. The namespaces take turns in the list, so
 * that is true only of those that still had rows in its last two rounds.
 */
export function shortenedIn({
  problems,
  isComplete,
}: FailingSecrets): (namespace: string) => boolean {
  if (isComplete) return () => false;
  const rows = Map.groupBy(problems.keys(), namespaceOf);
  const rounds = Math.max(0, ...rows.values().map(({ length }) => length));
  return (namespace) => (rows.get(namespace)?.length ?? 0) >= rounds - 1;
}

const SECRET = /^[a-z0-9][a-z0-9-]{0,62}\/[a-z0-9][a-z0-9.-]{0,252}$/;

/** Any pod can claim to be a writer, and the names end up in requests to the API server, so invalid rows are skipped. */
export function parseFailing(json: unknown): FailingSecrets {
  const { rows, isComplete } = fields(json);
  const problems = new Map<string, SecretProblem[]>();
  for (const row of elements(rows).slice(0, MAX_ROWS).map(elements)) {
    const secret = text(row[0]) ?? '';
    if (SECRET.test(secret)) problems.set(secret, parseProblems(row[1]));
  }
  return { problems, isComplete: isComplete === true };
}

/** The leader keeps these names for each problem of each pod that claims to be a writer. */
const MAX_KEPT_BYTES = 500;

/** Adds the first of the affected Secrets to a problem of the writer's summary. */
export function withSecrets(problem: SecretProblem, { problems }: FailingSecrets): SecretProblem {
  const isSame = (one: SecretProblem) => rankOf(one) === rankOf(problem);
  const secrets = [...problems].flatMap(([secret, own]) => (own.some(isSame) ? secret : []));
  let room = MAX_KEPT_BYTES;
  const fits = (secret: string) => {
    room -= secret.length;
    return room >= 0;
  };
  return { ...problem, secrets: roundRobin(secrets, namespaceOf).filter(fits) };
}

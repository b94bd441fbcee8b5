/** A writer tells the leader when the data of each of its real Secrets last changed, so that the leader can start rollouts. */
import { count, elements, text } from '../base/json.ts';
import { roundRobin } from '../base/round-robin.ts';

/** With this header, a writer's answer at `/expiry` lists the changes of its Secrets, and those that are failing. */
export const LIST_SECRETS_HEADER = 'x-list-secrets';
/**
 * By that header's value: room for about 4,000 Secrets, or for more than 20,000. Any pod can claim to be a namespace's own
 * writer, so the leader accepts the long list only from the cluster's.
 */
export const MAX_LIST_BYTES = { short: 200_000, long: 1_500_000 } as const;

export type ListSize = keyof typeof MAX_LIST_BYTES;

export interface SecretChange {
  /** By the API server's clock, in milliseconds since the Unix epoch. It is 0 if no change is known. */
  readonly changedAt: number;
  /** The Secret didn't exist before. */
  readonly isNew: boolean;
}

export const NO_CHANGE: SecretChange = { changedAt: 0, isNew: false };

/** The keys are `NAMESPACE/NAME`. */
export type SecretChanges = ReadonlyMap<string, SecretChange>;

export function namespaceOf(secret: string): string {
  return secret.split('/')[0] ?? '';
}

/**
 * If the list is too long, the namespaces with the most Secrets lose their oldest changes.
 * @param size the value of the request's `LIST_SECRETS_HEADER`
 */
export function encodeChanges(changes: SecretChanges, size: unknown): unknown[] {
  let room: number = MAX_LIST_BYTES[size === 'long' ? size : 'short'];
  const newestFirst = [...changes].sort(([, a], [, b]) => b.changedAt - a.changedAt);
  return roundRobin(newestFirst, ([secret]) => namespaceOf(secret))
    .map(([secret, { changedAt, isNew }]) => [secret, changedAt, Number(isNew)])
    .filter((row) => {
      room -= JSON.stringify(row).length + 1;
      return room >= 0;
    });
}

/** The latest time that a Date can hold. */
const LAST_TIME = 8.64e15;

/** Any pod can claim to be a writer, so invalid rows are skipped. */
export function parseChanges(rows: unknown): SecretChanges {
  const changes = new Map<string, SecretChange>();
  for (const row of elements(rows).map(elements)) {
    const [secret, changedAt] = [text(row[0]), count(row[1])];
    if (secret && changedAt !== undefined && changedAt <= LAST_TIME)
      changes.set(secret, { changedAt, isNew: row[2] === 1 });
  }
  return changes;
}

/**
 * What a writer of real Secrets adds to a problem. Any pod can read it, so a cause is one of a fixed list, and the
 * keys and the field's name come from the chart's values. Paths, template errors and the servers' texts appear only in the writer's log.
 *
 * A cause refines a problem's reason and doesn't replace it, because a leader drops reasons that it doesn't know.
 */
import { fields } from '../base/json.ts';
import { ENTRY_CAUSES, type EntryCause } from './problems/writer-causes.ts';

export interface EntryDetails {
  /** The entry's key in the chart's value `secrets`. */
  readonly key?: string | undefined;
  readonly cause?: EntryCause | undefined;
  /** The key of the Secret's data that can't be written. */
  readonly dataKey?: string | undefined;
  /** The field that the entry names, and that the secret in Vault doesn't have. */
  readonly field?: string | undefined;
  /** The API server has answered that the Secret doesn't exist. */
  readonly isAbsent?: true | undefined;
  /** The entry is the VaultSecret named `key`. The writer puts the details into its status, and writes its Events. */
  readonly isObject?: true | undefined;
}

/** Such a problem can't be reported in the Secret's namespace, so the writer's summary keeps it apart from others. */
export function hasLostNamespace({
  entry,
}: {
  readonly entry?: EntryDetails | undefined;
}): boolean {
  return entry?.cause === 'no-access' || entry?.cause === 'namespace-terminating';
}

/** Returns what is true of each of several problems that are reported as one. */
export function commonDetails(
  all: readonly (EntryDetails | undefined)[],
): EntryDetails | undefined {
  const [first] = all;
  if (first === undefined) return undefined;
  return Object.fromEntries(
    Object.entries(first).filter(([name, value]) =>
      all.every((one) => fields(one)[name] === value),
    ),
  );
}

/** A pod can send anything, so invalid details are skipped. So is an unknown cause, which a newer writer may send. */
export function parseEntryDetails(json: unknown): EntryDetails | undefined {
  if (typeof json !== 'object' || json === null) return undefined;
  const { key, dataKey, field, cause: sent, isAbsent, isObject } = fields(json);
  const cause = ENTRY_CAUSES.find((known) => known === sent);
  return {
    ...(isKey(key) && { key }),
    ...(cause && { cause }),
    ...(isKey(dataKey) && { dataKey }),
    ...(isKey(field) && { field }),
    ...(isAbsent === true && { isAbsent }),
    ...(isObject === true && { isObject }),
  };
}

/** A longer key would leave no space for the remedy in an Event. */
function isKey(json: unknown): json is string {
  return typeof json === 'string' && /^[\w./-]{1,100}$/.test(json);
}

/** The entries of a writer's list, each of which becomes a real Secret in one or more namespaces. */
import { fields } from '../../../shared/base/json.ts';
import type { InitError } from '../../../shared/wire/termination.ts';
import type { Entry } from '../../../writer/list.ts';
import { inOwnNamespace } from '../../../writer/restored-entry.ts';
import { parseSources, type Source } from '../../../writer/sources.ts';

export interface PlannedEntry {
  readonly entry: Entry;
  /** Its key in `secrets`, or its VaultSecret's name. Unlike the Secret's name, this is unique in the list. */
  readonly id: string;
  /** Each one's file is named `ID/KEY`, or `ID/from`. */
  readonly sources: readonly Source[] | InitError;
}

/**
 * @param folder the folder in Vault of the writer's namespace
 * @throws Error if the chart has not written this list
 */
export function planEntries(list: string, folder: string, namespace: string): PlannedEntry[] {
  const defaults = { namespaces: [], annotations: {}, constants: {} };
  const entries = (JSON.parse(list) as Entry[]).map((one): Entry => ({ ...defaults, ...one }));
  return entries.map((entry) => planEntry(inOwnNamespace(entry, namespace, entries), folder));
}

/** @param folder what `./` means */
export function planEntry(entry: Entry, folder: string | undefined): PlannedEntry {
  const id = entry.key ?? entry.name;
  const parsed = parseSources(entry, folder);
  const sources =
    parsed instanceof Error
      ? parsed
      : parsed.map((one) => ({ ...one, file: { ...one.file, path: `${id}/${one.file.path}` } }));
  return { entry, id, sources };
}

/** The keys that are known without reading the sources in `from`. */
export function listedKeys({
  keys,
  binaryKeys,
  constants,
}: Partial<Record<'keys' | 'binaryKeys' | 'constants', unknown>>): string[] {
  return Object.keys({ ...fields(keys), ...fields(binaryKeys), ...fields(constants) });
}

/** Selects the sources that determine these keys. A listed key overrides a field of `from`. */
export function providing(entry: Entry, keys: readonly string[]): (source: Source) => boolean {
  const listed = listedKeys(entry);
  return ({ key }) =>
    key === undefined ? keys.some((one) => !listed.includes(one)) : keys.includes(key);
}

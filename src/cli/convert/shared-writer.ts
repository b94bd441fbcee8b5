/** The one release of `--shared-writer`: where it can run, how often it refreshes, and whether its entries fit. */
import { formatDuration, parseGoDuration } from '../../shared/base/duration.ts';
import { type Fields, fields, text } from '../../shared/base/json.ts';
import { groupOf } from '../../shared/wire/access.ts';
import { APPLY_COMMAND } from '../../shared/wire/setup-remedy.ts';
import { FORMS } from '../common/access/options/names.ts';
import type { SetupOptions } from '../common/access/options/options.ts';
import { namespaceFlaw } from '../common/access/options/rules.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { Converted, Difference } from './entry.ts';
import { bytesInList, LIST_START_BYTES, MAX_LIST_BYTES } from './list-size.ts';
import { nameOf } from './objects.ts';
import { type Earlier, type Release, releaseIn, sharedKeyOf } from './release.ts';

/** The chart's default. One object with an interval of seconds must not multiply the reads of all others. */
const MIN_REFRESH_MS = 60_000;
/** An operator restores a deleted Secret at once, but a writer only at its next refresh. */
const MAX_REFRESH_MS = 300_000;

/** @throws InputError */
export function requireSharedWriterIn(namespace: string, layout: SetupOptions): void {
  if (!FORMS.label.test(namespace) || namespace === 'kube-system' || namespace === layout.namespace)
    throw new InputError(
      `--shared-writer: no writer can run in ${namespace}. Give it a namespace of its own, such as vault-secrets`,
    );
  const group = groupOf(layout.groups ?? [], namespace);
  if (group !== undefined)
    throw new InputError(
      `--shared-writer: ${namespace} belongs to the group ${group.name}, so all namespaces of that group would get the writer's access. Give it a namespace of its own, such as vault-secrets`,
    );
  if (namespaceFlaw(layout, namespace) !== undefined)
    throw new InputError(
      `--shared-writer: the namespace ${namespace} gets no role in Vault. Add it to \`namespaces\` in the access file, and run ${APPLY_COMMAND}`,
    );
}

/**
 * Returns undefined if there is no entry to write or to keep.
 * @throws InputError
 */
export function sharedRelease(
  namespace: string,
  converted: readonly Converted[],
  defaults: Fields,
  earlier: Earlier,
): Release | undefined {
  const isNew = !earlier.namespaces.includes(namespace);
  if (isNew && converted.length === 0) return undefined;
  const shortest = converted.reduce(
    (least, { entry }) => Math.min(least, entry.interval ?? least),
    MAX_REFRESH_MS,
  );
  const refresh = formatDuration(Math.max(shortest, MIN_REFRESH_MS));
  const sorted = converted.toSorted((a, b) => (sharedKeyOf(a) < sharedKeyOf(b) ? -1 : 1));
  const values = { ...defaults, shared: true, ...(isNew && { refresh }) };
  const release = releaseIn(namespace, sorted, values, earlier);
  const bytes = listBytesOf(release);
  if (bytes <= MAX_LIST_BYTES) return release;
  throw new InputError(
    `the shared writer's entries would take ${bytes} bytes, and the chart accepts ${MAX_LIST_BYTES}, so nothing was written. Divide the namespaces among at least ${Math.ceil(bytes / MAX_LIST_BYTES)} releases: export each group separately, and convert it with its own --shared-writer and --output-dir`,
  );
}

export function listBytesOf(release: Release): number {
  return [...release.values.secrets].reduce(
    (sum, [key, entry]) => sum + bytesInList(key, fields(entry), release),
    LIST_START_BYTES,
  );
}

/** In milliseconds. */
export function refreshOf({ values }: Release): number {
  return parseGoDuration(text(values['refresh']) ?? '') ?? MIN_REFRESH_MS;
}

export function sharedDifferences(release: Release): (readonly [what: string, Difference])[] {
  const refresh = refreshOf(release);
  const where = (kind: Difference, applies: (one: Converted) => boolean) =>
    release.converted.filter(applies).map(({ object }) => [nameOf(object), kind] as const);
  return [
    ...where('beside-shared-writer', ({ object }) => object.namespace === release.namespace),
    ...where('shorter-interval', ({ entry }) => (entry.interval ?? refresh) < refresh),
  ];
}

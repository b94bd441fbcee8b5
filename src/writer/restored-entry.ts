/** A backup tool can restore a release into another namespace. It moves the objects, but doesn't rewrite the list. */
import type { Entry } from './list.ts';
import { WRITTEN_BY } from './live-secret.ts';

/**
 * Returns the entry as the chart would render it in the writer's namespace. Its digest then differs from the original's,
 * so the copy gets its own certificate, and keeps that when the chart is applied there.
 */
export function inOwnNamespace(
  entry: Entry,
  own: string | undefined,
  list: readonly Entry[],
): Entry {
  const writtenBy = entry.annotations[WRITTEN_BY] ?? '';
  const [original = '', release] = writtenBy.split('/');
  // An entry that names the writer's namespace, or only third ones, means the same wherever it was rendered.
  if (!own || entry.namespaces.includes(own) || !entry.namespaces.includes(original)) return entry;
  // Two entries for one Secret would keep overwriting each other.
  if (list.some(({ name, namespaces }) => name === entry.name && namespaces.includes(own)))
    return entry;
  return {
    ...entry,
    namespaces: entry.namespaces.map((one) => (one === original ? own : one)),
    annotations: { ...entry.annotations, [WRITTEN_BY]: `${own}/${release}` },
    ...(entry.list && { list: entry.list.replace(`${original}/`, `${own}/`) }),
    restored: { secret: `${own}/${entry.name}`, writtenBy },
  };
}

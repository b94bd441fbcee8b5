/** Entries that suit a namespace's own writer, and are probably errors in a shared one. The chart's notes name them too. */
import { elements, fields } from '../../../../shared/base/json.ts';
import { parseSources } from '../../../../writer/sources.ts';
import type { PlannedEntry } from '../../model/writer-entries.ts';
import { type Finding, note } from '../finding.ts';
import type { PlannedPod } from './rule.ts';

/** These are notes, because such entries work, and may be intended. */
export function entriesOfSharedWriter(planned: PlannedPod): Finding[] {
  const { entries = [], namespace, folder } = planned;
  if (!isSharedWriter(planned)) return [];
  const noteOn = (found: readonly PlannedEntry[], message: string): Finding[] =>
    found.length > 0 ? [note(`${message}: ${found.map(({ id }) => id).join(', ')}`)] : [];
  return [
    // The chart has filled in the default, so an entry that lists only this namespace looks the same.
    ...noteOn(
      entries.filter(({ entry }) => entry.namespaces.every((one) => one === namespace)),
      `these entries write only to the shared writer's own namespace, ${namespace}. If a Secret is for a team, set namespaces in its entry`,
    ),
    ...noteOn(
      entries.filter(hasRelativePath),
      `in these entries, ./ refers to the shared writer's own folder, ${folder}. To read a team's secret, use its full path`,
    ),
  ];
}

/** Only the path of its readiness probe shows that the chart had `shared: true`. */
function isSharedWriter({ pod }: PlannedPod): boolean {
  return elements(pod.spec?.containers).some(
    (one) => fields(fields(fields(one)['readinessProbe'])['httpGet'])['path'] === '/livez/shared',
  );
}

/** Valid sources become invalid without a folder only if a path begins with `./`. */
function hasRelativePath({ entry, sources }: PlannedEntry): boolean {
  return !(sources instanceof Error) && parseSources(entry, undefined) instanceof Error;
}

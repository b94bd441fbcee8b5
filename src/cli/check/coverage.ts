/** Says how much of what requests secrets was checked, so that a report without errors promises no more than that. */
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { fileOf, inputOf } from '../common/manifests/origins.ts';
import { type Coverage, distinct, printable, type Unrendered } from './model.ts';
import type { ExaminedInput } from './unrendered-files.ts';
import type { UnrenderedObject } from './unrendered-values.ts';

export function coverageOf(
  workloads: readonly CheckedWorkload[],
  objects: readonly UnrenderedObject[],
  skipped: readonly ExaminedInput[],
): Coverage {
  const requesting = workloads.filter(
    ({ isServed, isListed, findings }) => isServed || isListed || findings.length > 0,
  );
  // A chart is rendered several times.
  const copies = Map.groupBy(requesting, ({ title, original }) =>
    JSON.stringify([title, inputOf(original), fileOf(original)]),
  );
  const full = [...copies.values()].filter((some) => some.every(isCheckedInFull)).length;
  const inFolders = new Set(
    skipped.flatMap(({ path, checked }) =>
      checked.map(({ file }) => file).filter((file) => file !== path),
    ),
  );
  const unrendered = [
    ...skipped
      .filter(
        ({ path, kind, requestsSecrets }) =>
          requestsSecrets && (kind === 'not-rendered' || !inFolders.has(path)),
      )
      .map(({ path, reason, checked }) => ({
        path,
        reason,
        files: checked.map(({ file }) => file),
      })),
    ...objects.map(({ title, origin, files }) => ({
      path: origin.file ?? origin.input?.path ?? '',
      reason: `${title} requests secrets for pods that are not in the input`,
      files,
    })),
  ];
  return { full, partial: copies.size - full, unrendered: distinct(unrendered.map(printed)) };
}

function isCheckedInFull({ inputs, entries, excuses, findings }: CheckedWorkload): boolean {
  const isPlanned = inputs !== undefined || entries !== undefined;
  return isPlanned && excuses.length === 0 && !findings.some((one) => one.isUnchecked);
}

function printed({ path, reason, files }: Unrendered): Unrendered {
  return {
    path: printable(path),
    reason: printable(reason),
    files: distinct(files).map(printable),
  };
}

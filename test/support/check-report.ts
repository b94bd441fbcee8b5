import { formatReport } from '../../src/cli/check/format.ts';
import { type ReportOptions, report } from '../../src/cli/check/report.ts';
import type { Rendering } from '../../src/cli/common/inputs/render.ts';
import type { CheckedWorkload } from '../../src/cli/common/lint/checked-workload.ts';
import { parseManifest } from '../../src/cli/common/manifests/manifests.ts';
import type { Source } from '../../src/cli/common/manifests/origins.ts';

/** What `check` prints for one input, and whether it passes. */
export function reportOn(
  rendering: Rendering,
  options: ReportOptions,
  workloads?: readonly CheckedWorkload[],
): { text: string; isServed: boolean } {
  const result = report({ renderings: [rendering], skipped: [] }, options, workloads);
  return { text: formatReport(result), isServed: result.ok };
}

export function renderingFrom(...sources: readonly Source[]): Rendering {
  const objects = sources.flatMap(
    ({ file, text, input }) => parseManifest(text, file, input).objects,
  );
  return { values: {}, objects, sources, lookups: [], deadValues: [], failure: undefined };
}

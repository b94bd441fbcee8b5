/** Keeps `check .` from passing silently when all manifests are in subdirectories. */
import type { Environment } from '../../shared/base/user-text.ts';
import { type Inputs, readSubfolders, unreadSubfolders } from '../common/inputs/all-inputs.ts';
import type { Supervision } from '../common/inputs/discovery/render-found.ts';
import type { Input } from '../common/inputs/inputs.ts';
import type { Skipped } from '../common/inputs/skipped.ts';
import type { CheckedWorkload } from '../common/lint/workloads.ts';
import type { Report } from './model.ts';
import { type ReportOptions, report } from './report.ts';

const NOT_READ = 'subdirectories are read only with -R';
const READ_ANYWAY =
  'Note: no workload was found, so --strict looked for errors in the subdirectories. To check them every time, add -R.';

/** @throws InputError */
export async function reportWithSubfolders(
  inputs: Inputs,
  checked: readonly CheckedWorkload[],
  command: Input & ReportOptions,
  variables: Environment,
  supervision: Supervision,
): Promise<Report> {
  const result = report(inputs, command, checked);
  const { full, partial } = result.coverage;
  const isEmpty = result.ok && result.secrets.length + full + partial === 0;
  const unread = (isEmpty || command.requireRendered ? unreadSubfolders(command) : []).map(
    (path): Skipped => ({ path, kind: 'not-read', reason: NOT_READ, requestsSecrets: true }),
  );
  if (unread.length === 0) return result;
  if (isEmpty && command.strict) {
    // A pipeline with working manifests must keep passing, so warnings don't count.
    const all = await readSubfolders(command, variables, supervision);
    const whole = report(all, { ...command, strict: false, requireRendered: false });
    if (!whole.ok) return { ...whole, notes: [...whole.notes, READ_ANYWAY] };
  }
  return report({ ...inputs, skipped: [...inputs.skipped, ...unread] }, command, checked);
}

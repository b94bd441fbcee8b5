/** Keeps `check .` from passing silently when all manifests are in subdirectories. */
import type { Environment } from '../../shared/base/user-text.ts';
import { readSubfolders, unreadSubfolders } from '../common/inputs/all-inputs.ts';
import type { Supervision } from '../common/inputs/discovery/render-found.ts';
import type { Input } from '../common/inputs/inputs.ts';
import type { Skipped } from '../common/inputs/skipped.ts';
import { printable, type Report } from './model.ts';
import { type ReportOptions, report } from './report.ts';

const NOT_READ = 'it asks for secrets, but subdirectories are read only with -R';
const READ_ANYWAY =
  'Note: there was nothing to check, so --strict looked for errors in the subdirectories. To check them every time, add -R.';

/** @throws InputError */
export async function withUnreadSubfolders(
  result: Report,
  command: Input & ReportOptions,
  variables: Environment,
  supervision: Supervision,
): Promise<Report> {
  if (result.secrets.length + result.workloads.length > 0) return result;
  const unread = unreadSubfolders(command).map(
    (path): Skipped => ({ path: printable(path), kind: 'not-read', reason: NOT_READ }),
  );
  if (unread.length > 0 && command.strict) {
    // A pipeline with working manifests must keep passing, so warnings don't count.
    const inputs = await readSubfolders(command, variables, supervision);
    const whole = report(inputs, { ...command, strict: false });
    if (!whole.ok) return { ...whole, notes: [...whole.notes, READ_ANYWAY] };
  }
  return { ...result, skipped: [...result.skipped, ...unread] };
}

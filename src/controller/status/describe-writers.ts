/** The words about writers of real Secrets that the page and the terminal share. */

import { between, type ShownList, type Summary, shorten } from './describe.ts';
import type { WriterState, WriterStatus, Writers } from './status.ts';

const SUMMARIES: Readonly<Record<WriterState, Summary>> = {
  missing: { severity: 'problem', message: 'missing' },
  failing: { severity: 'warning', message: 'running, with problems' },
  starting: { severity: 'notice', message: 'without a ready pod' },
  unchecked: { severity: 'notice', message: 'ready, but its entries are not checked' },
  ready: { severity: 'ok', message: 'ready' },
};

/** Such as `release secrets, missing for 4m`. */
export function summaryOf(writer: WriterStatus, now: string): Summary {
  const { isClusterWriter, release, state, since } = writer;
  const who = isClusterWriter ? "the cluster's writer" : `release ${release}`;
  // A newer controller may know more states than this command.
  const { severity, message } = SUMMARIES[state] ?? { severity: 'notice', message: state };
  const duration = since === null || state === 'failing' ? '' : ` for ${between(since, now)}`;
  return { severity, message: `${who}, ${message}${duration}` };
}

export function shownWriters(list: Writers): ShownList<WriterStatus> {
  return shorten(list, list.deployments, { noun: 'writer', areHealthy: 'are ready' });
}

/** What the comparisons of the commands and of the charts with the releases have in common. */
import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ScratchFolder } from '../real/scratch-folder.ts';
import { DELIBERATE, type Subject } from './deliberate-differences.ts';
import {
  FIRST_RELEASE,
  FORMER_COMMIT,
  FORMER_VERSION,
  formerCheckout,
  type Release,
} from './former-dist.ts';

export const SEED = Number(process.env['SEED'] ?? 1);

/** The files of one version. */
export interface Checkout {
  readonly version: string;
  readonly root: string;
}

export const TODAY: Checkout = { version: 'today', root: join(import.meta.dirname, '../../..') };

/** The first release and the last. Their sources run with today's libraries, so nothing is downloaded or built. */
export function checkOutReleases(): Promise<Checkout[]> {
  const checkOut = async (release: Release): Promise<Checkout> => {
    const root = await formerCheckout(release, new ScratchFolder('release').path);
    symlinkSync(join(TODAY.root, 'node_modules'), join(root, 'node_modules'));
    return { version: release.version, root };
  };
  const last = { version: FORMER_VERSION, commit: FORMER_COMMIT };
  return Promise.all([FIRST_RELEASE, last].map(checkOut));
}

/** An input that a release accepts, and for which today's exit code is another. */
export interface Difference {
  readonly version: string;
  /** The sample's name, and what was put where. */
  readonly input: string;
  /** The exit codes, and what today's version says. */
  readonly outcome: string;
}

function isDeliberate(subject: Subject, difference: Difference): boolean {
  return explanationsOf(subject, difference).length > 0;
}

function explanationsOf(subject: Subject, { input, outcome }: Difference): typeof DELIBERATE {
  return DELIBERATE.filter(
    (one) => one.subjects.includes(subject) && one.input.test(input) && one.outcome.test(outcome),
  );
}

/** Fails for a difference that is not on the list, and for an entry of the list that explains nothing any more. */
export function assertOnlyDeliberate(subject: Subject, differences: readonly Difference[]): void {
  const breaks = differences
    .filter((one) => !isDeliberate(subject, one))
    .map(({ version, input, outcome }) => `${version}, ${input}\n    ${outcome}`);
  const advice =
    'Accept them again, or give the reason in test/support/former/deliberate-differences.ts';
  assert.ok(
    breaks.length === 0,
    `${breaks.length} inputs no longer work as in a release (SEED=${SEED}). ${advice}:\n${breaks.join('\n')}`,
  );
  // Another seed may not reach each entry.
  if (SEED !== 1) return;
  const used = differences.flatMap((one) => explanationsOf(subject, one));
  const unused = DELIBERATE.filter((one) => one.subjects[0] === subject && !used.includes(one));
  assert.deepEqual(unused, [], 'these deliberate differences no longer occur: remove them');
}

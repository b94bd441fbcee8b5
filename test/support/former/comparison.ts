/** What the comparisons of the commands and of the charts with the last release have in common. */
import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ScratchFolder } from '../real/scratch-folder.ts';
import { DELIBERATE, type Subject } from './deliberate-differences.ts';
import { formerCheckout } from './former-dist.ts';

export const SEED = Number(process.env['SEED'] ?? 1);

/** The folder with today's files. */
export const TODAY = join(import.meta.dirname, '../../..');

/** Returns a folder with the last release. Its sources run with today's libraries, so nothing is downloaded or built. */
export async function checkOutLastRelease(): Promise<string> {
  const root = await formerCheckout(new ScratchFolder('release').path);
  symlinkSync(join(TODAY, 'node_modules'), join(root, 'node_modules'));
  return root;
}

/** An input that the last release accepts, and for which today's exit code is another. */
export interface Difference {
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
    .map(({ input, outcome }) => `${input}\n    ${outcome}`);
  const advice =
    'Accept them again, or give the reason in test/support/former/deliberate-differences.ts';
  assert.ok(
    breaks.length === 0,
    `${breaks.length} inputs no longer work as in the last release (SEED=${SEED}). ${advice}:\n${breaks.join('\n')}`,
  );
  // Another seed may not reach each entry.
  if (SEED !== 1) return;
  const used = differences.flatMap((one) => explanationsOf(subject, one));
  const unused = DELIBERATE.filter((one) => one.subjects[0] === subject && !used.includes(one));
  assert.deepEqual(unused, [], 'these deliberate differences no longer occur: remove them');
}

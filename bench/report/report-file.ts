import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { summary } from './summary.ts';

export const FULL_REPORT = 'bench/README.md';
export const SUMMARY = 'docs/explanation/benchmarks.md';
/** Takes the report of every run, unless the command line names another file. Git ignores it. */
export const LAST_RUN = '.cache/bench.md';

export function writeReport(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  console.log(`written to ${file}`);
}

export function writeSummary(): void {
  writeReport(SUMMARY, summary(readFileSync(FULL_REPORT, 'utf8')));
}

/**
 * Why a run must leave the published pages alone; undefined if it may replace them. Their figures are compared with
 * each other, so all of them must come from one run, of code that anyone can check out.
 * @param changed the files that differ from the commit at which the run began
 */
export function whyNotPublished(
  isComplete: boolean,
  changed: readonly string[],
): string | undefined {
  if (!isComplete) return 'only a complete run, with the default number of runs, replaces them';
  if (changed.length === 0) return undefined;
  return `these files differ from the commit that is measured: ${changed.join(', ')}`;
}

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Document } from './document.ts';
import { withFigures } from './readme-figures.ts';
import { summary } from './summary.ts';

export const FULL_REPORT = 'bench/README.md';
export const SUMMARY = 'docs/explanation/benchmarks.md';
export const README = 'README.md';
/** Takes the report of every run, unless the command line names another file. Git ignores it. */
export const LAST_RUN = '.cache/bench.md';

export function writeReport(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  console.log(`written to ${file}`);
}

export function publishedReport(): string {
  return readFileSync(FULL_REPORT, 'utf8');
}

export function publish(report: string): void {
  const pages = [
    [FULL_REPORT, report],
    [SUMMARY, summary(report)],
    [README, withFigures(readFileSync(README, 'utf8'), report)],
  ] as const;
  for (const [file, text] of pages) writeReport(file, text);
}

/**
 * Why a run must leave the published pages alone; undefined if it may write to them. Their figures must be of code
 * that anyone can check out.
 * @param changed the files that differ from the commit at which the run began
 */
export function whyNotPublished(
  isFullLength: boolean,
  changed: readonly string[],
): string | undefined {
  if (!isFullLength) return 'a run with --runs, --quick, --subject or --beside is not published';
  if (changed.length === 0) return undefined;
  return `these files differ from the commit that is measured: ${changed.join(', ')}`;
}

/** The summary names these once, for all of its figures. */
const SHARED_SETTING = ['cores', 'kubelet', 'kube-apiserver', 'OpenBao'];

/** Why the sections of a run with this setting can't stand beside the published ones; undefined if they can. */
export function whyNotMixed(setting: Document['setting'], published: string): string | undefined {
  const other = setting.find(
    ([name, value]) =>
      SHARED_SETTING.includes(name) && !published.includes(`| ${name} | ${value} |`),
  );
  return (
    other && `their other sections were not measured with ${other.join(' ')}: run all scenarios`
  );
}

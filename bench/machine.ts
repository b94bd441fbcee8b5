import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { arch, availableParallelism, cpus, loadavg, release, totalmem } from 'node:os';

/** What the figures depend on, for the report: pairs of a name and a value. */
export function describeMachine(): (readonly [name: string, value: string])[] {
  return [
    ['processor', `${cpus()[0]?.model.trim() ?? 'unknown'} (${arch()})`],
    ['cores', String(availableParallelism())],
    ['memory', `${(totalmem() / 1e9).toFixed(1)} GB`],
    ['system', `${distribution()}, Linux ${release()}`],
    ['Node', process.version],
    ['load before the start', loadAverage().toFixed(2)],
  ];
}

/** Runnable tasks over the last minute. */
export function loadAverage(): number {
  return loadavg()[0] ?? 0;
}

function distribution(): string {
  const name = /^PRETTY_NAME="(.*)"$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1];
  return name ?? 'unknown distribution';
}

export function currentCommit(checkout = '.'): string {
  return git(checkout, 'rev-parse', '--short', 'HEAD').join();
}

/** The files that are new or differ from a commit, except for documents, on which no figure depends. */
export function changedSince(commit: string, checkout = '.'): string[] {
  const measured = ['--', '.', ':!*.md'];
  return [
    ...git(checkout, 'diff', '--name-only', commit, ...measured),
    ...git(checkout, 'ls-files', '--others', '--exclude-standard', ...measured),
  ];
}

function git(cwd: string, ...args: string[]): string[] {
  return execFileSync('git', args, { cwd, encoding: 'utf8' }).split('\n').filter(Boolean);
}

/**
 * `v1.37` for `v1.37.3`. The report names no patch release of Kubernetes, so that an update doesn't require all scenarios
 * to be repeated in one run. Each section's commit determines the exact version.
 */
export function minorVersionOf(version: string): string {
  return version.split('.', 2).join('.');
}

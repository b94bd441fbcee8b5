import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { changedSince, currentCommit } from '../../../bench/machine.ts';
import { parseOptions } from '../../../bench/options.ts';
import { document } from '../../../bench/report/document.ts';
import { summarise } from '../../../bench/report/figure.ts';
import { FULL_REPORT, SUMMARY, whyNotPublished } from '../../../bench/report/report-file.ts';
import { summary } from '../../../bench/report/summary.ts';
import { chooseScenarios } from '../../../bench/scenarios/choose.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const report = readFileSync(FULL_REPORT, 'utf8');
const optionsOf = (...args: string[]) => parseOptions(args) ?? assert.fail();

/** The report of a complete run, in which the figures of one scenario, or the one with that ID, are 800, and all others 2. */
function completeReport(slow?: string): string {
  const sections = chooseScenarios(optionsOf()).map((scenario) => {
    const lines = scenario.figures.map((figure) => {
      const ours = scenario.name === slow || figure.id === slow ? [700, 900, 800] : [1, 2, 3];
      return summarise({ figure, floor: [], ours });
    });
    return { scenario, runs: 3, load: 0, lines, beside: undefined };
  });
  const setting = ['cores', 'processor', 'kube-apiserver', 'OpenBao'].map(
    (name) => [name, 'any'] as const,
  );
  return document({ commit: 'abc', setting, sections });
}

test('the headline figures are those of the full report', () => {
  assert.equal(readFileSync(SUMMARY, 'utf8'), summary(report));
});

/** The lines of the summary that depend on a scenario or a figure. */
function linesChangedBy(slow: string): string[] {
  const before = summary(completeReport()).split('\n');
  const after = summary(completeReport(slow)).split('\n');
  return after.filter((line, at) => line !== before[at]);
}

test('a complete run has every headline, each from its own scenario, and names its commit', () => {
  assert.match(summary(completeReport()), /^> All figures come from one run, at commit abc\.$/m);
  assert.deepEqual(linesChangedBy('idle'), [
    '| Idle among 5,000 pods without a sidecar | 800 ms/s | 800 MB |',
  ]);
});

test('the default pod and the pod with rollouts each have their own ratio to the Injector', () => {
  const row = '| Time until 20 pods run that were created at once |';
  assert.deepEqual(
    ['sidecar-all/injector', 'rollout-all/injector', 'injector-all'].flatMap(linesChangedBy),
    [
      `${row} **800×** (2 s) | **2×** (2 s) | 2 s |`,
      `${row} **2×** (2 s) | **800×** (2 s) | 2 s |`,
      `${row} **2×** (2 s) | **2×** (2 s) | 800 s |`,
    ],
  );
});

test('a target among the columns of programs has its verdict', () => {
  const verdicts = /2 times \(1 to 3\); target ≤ 2 times: met .* ≤ 1\.5 times: \*\*missed\*\*/;
  assert.match(completeReport(), verdicts);
});

test('a complete run writes every section that other pages can link to', () => {
  const titles = (text: string) => text.match(/^## .*/gm)?.toSorted();
  assert.deepEqual(titles(completeReport()), titles(report));
});

test('a headline whose row was renamed is an error', () => {
  const renamed = completeReport().replaceAll('CPU when idle', 'renamed');
  assert.throws(() => summary(renamed), /lacks a row "CPU when idle"/);
});

test('only a complete run of unchanged code is published', () => {
  const whyNot = (...args: string[]) => whyNotPublished(optionsOf(...args).isComplete, []);
  assert.equal(whyNot(), undefined);
  for (const option of ['--only=peers', '--runs=1', '--quick', '--subject=ours', '--beside=b']) {
    assert.match(whyNot(option) ?? '', /only a complete run/);
  }
  assert.match(whyNotPublished(true, ['src/a.ts']) ?? '', /differ .*: src\/a\.ts$/);
});

test('--out cannot name a published page', () => {
  assert.equal(optionsOf('--out=mine.md').out, 'mine.md');
  for (const page of [FULL_REPORT, `./${SUMMARY}`]) {
    assert.throws(() => optionsOf(`--out=${page}`), /only a complete run writes that page/);
  }
});

test('edits, new files and later commits count as changes, but documents do not', (context) => {
  const folder = new ScratchFolder('checkout');
  context.after(() => folder.remove());
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@b.test', ...args], {
      cwd: folder.path,
    });
  const commitFile = (name: string) => {
    folder.write(name, '');
    git('add', name);
    git('commit', '--no-gpg-sign', '--message', name);
  };
  git('init', '--quiet');
  commitFile('edited.ts');
  const commit = currentCommit(folder.path);
  folder.write('notes.md', '');
  assert.deepEqual(changedSince(commit, folder.path), []);
  commitFile('committed.ts');
  for (const name of ['edited.ts', 'new.ts']) folder.write(name, 'changed');
  assert.deepEqual(changedSince(commit, folder.path), ['committed.ts', 'edited.ts', 'new.ts']);
});

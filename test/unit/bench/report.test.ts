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

/** The report of a complete run, in which the figures of one scenario are 800, and all others 2. */
function completeReport(slow?: string): string {
  const sections = chooseScenarios(optionsOf()).map((scenario) => {
    const ours = scenario.name === slow ? [700, 900, 800] : [1, 2, 3];
    const lines = scenario.figures.map((figure) => summarise({ figure, floor: [], ours }));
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

test('a complete run has every headline, each from its own scenario, and names its commit', () => {
  const before = summary(completeReport()).split('\n');
  const after = summary(completeReport('trickle')).split('\n');
  assert.ok(before.includes('> All figures come from one run, at commit abc.'));
  assert.deepEqual(
    after.filter((line, at) => line !== before[at]),
    ['| from a running init container to the push, p99 | 800 ms |'],
  );
});

test('a complete run writes every section that other pages can link to', () => {
  const titles = (text: string) => text.match(/^## .*/gm)?.toSorted();
  assert.deepEqual(titles(completeReport()), titles(report));
});

test('a headline whose row was renamed is an error', () => {
  const renamed = report.replaceAll('status sent → push, p99', 'renamed');
  assert.throws(() => summary(renamed), /lacks a row "status sent → push, p99"/);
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

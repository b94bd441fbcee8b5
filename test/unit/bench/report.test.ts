import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { changedSince, currentCommit } from '../../../bench/machine.ts';
import { parseOptions } from '../../../bench/options.ts';
import {
  commitOf,
  document,
  partsOf,
  processorOf,
  scenarioOf,
  settingOf,
  withSectionsOf,
} from '../../../bench/report/document.ts';
import { summarise } from '../../../bench/report/figure.ts';
import { podCosts } from '../../../bench/report/pod-costs.ts';
import { withFigures } from '../../../bench/report/readme-figures.ts';
import {
  FULL_REPORT,
  README,
  SUMMARY,
  whyNotMixed,
  whyNotPublished,
} from '../../../bench/report/report-file.ts';
import { mediansIn } from '../../../bench/report/rows.ts';
import { summary } from '../../../bench/report/summary.ts';
import { chooseScenarios } from '../../../bench/scenarios/choose.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const report = readFileSync(FULL_REPORT, 'utf8');
const optionsOf = (...args: string[]) => parseOptions(args) ?? assert.fail();

/** The report of a run with these options, in which the figures of one scenario, or the one with that ID, are 800, and all others 2. */
function reportOf(slow?: string, ...args: string[]): string {
  const sections = chooseScenarios(optionsOf(...args)).map((scenario) => {
    const ours = [-1, 1, 0].map((noise) =>
      Object.fromEntries(
        scenario.figures.map(({ id }) => [
          id,
          (scenario.name === slow || id === slow ? 800 : 2) + noise,
        ]),
      ),
    );
    const lines = scenario.figures.map((figure) => summarise(figure, { floor: [], ours }));
    return { scenario, runs: 3, load: 0, lines, beside: undefined };
  });
  const setting = ['cores', 'processor', 'kube-apiserver', 'OpenBao'].map(
    (name) => [name, 'any'] as const,
  );
  return document({ commit: 'abc', setting, sections });
}

const readme = (full: string) => withFigures(readFileSync(README, 'utf8'), full);

/** The lines of a page that depend on a scenario or a figure. */
function linesChangedBy(slow: string, page = summary): string[] {
  const before = page(reportOf()).split('\n');
  const after = page(reportOf(slow)).split('\n');
  return after.filter((line, at) => line !== before[at]);
}

test('a complete run has every headline, each from its own scenario, and names its commit', () => {
  assert.match(summary(reportOf()), /^> All figures come from one run, at commit abc\.$/m);
  assert.deepEqual(linesChangedBy('idle'), [
    '| Idle among 5,000 pods without a sidecar | 800 ms/s | 800 MB |',
  ]);
});

test('the time to recover stands beside that of a real Secret and of the Injector', () => {
  assert.deepEqual(linesChangedBy('secret-median'), [
    '| Time from the write until the app runs, median | 2 s | 800 s | 2 s |',
  ]);
});

/** The figures in the first line of the summary that depends on this one. */
function cellsOf(id: string): string[] | undefined {
  return linesChangedBy(id)[0]?.slice(0, -2).split(' | ').slice(1);
}

test('each cost comes from its own kind of pod, and its ratio from the figures beside it', () => {
  const expected = {
    'sidecar-one': ['800 s (**400×**, +798 s)', '2 s (**1×**, +0 s)', '2 s'],
    'injector-one': ['2 s (**0.00×**, -798 s)', '2 s (**0.00×**, -798 s)', '800 s'],
    'rollout-all': ['2 s (**1×**)', '800 s (**400×**)', '2 s'],
    'injector-millicores': ['2 millicores', '2 millicores', '800 millicores'],
    'rollout-mebibytes': ['2 MiB', '800 MiB', '2 MiB'],
  };
  for (const [id, cells] of Object.entries(expected)) assert.deepEqual(cellsOf(id), cells, id);
});

test('the README tells our figures from those of the Injector', () => {
  const expected = {
    'sidecar-one': /starts in 800 s\. .* takes 2 s\./,
    'injector-one': /starts in 2 s\. .* takes 800 s\./,
    'ours-median': /starts 800 s after .* 2 s\.$/,
    'injector-median': /starts 2 s after .* 800 s\.$/,
    burst1000: /1,000 simulated pods in 800 s\.$/,
  };
  for (const [id, line] of Object.entries(expected))
    assert.match(linesChangedBy(id, readme).join(), line);
});

test('the summary has every cost of a complete run, and does without those that an older run lacks', () => {
  const rowsOf = (full: string) => summary(full).match(/^\|/gm)?.length ?? 0;
  const older = reportOf().replace(/^.*(reserved by default|difference from).*\n/gm, '');
  assert.equal(podCosts(mediansIn(partsOf(reportOf()).sections[0] ?? '')).length, 9);
  assert.equal(rowsOf(older), rowsOf(reportOf()) - 2);
});

test('a target among the columns of programs has its verdict', () => {
  const verdicts = /later than the default pod .* 798 s; target ≤ 0\.5 s: \*\*missed\*\*/;
  assert.match(reportOf('closed-one'), verdicts);
});

test('a complete run writes every section that other pages can link to', () => {
  const written = reportOf().split('\n');
  for (const title of report.match(/^## .*/gm) ?? []) assert.ok(written.includes(title), title);
});

test('a headline whose row was renamed is an error', () => {
  const renamed = reportOf().replaceAll('CPU when idle', 'renamed');
  assert.throws(() => summary(renamed), /lacks a row "CPU when idle"/);
});

test('only a full-length run of unchanged code is published', () => {
  const whyNot = (...args: string[]) => whyNotPublished(optionsOf(...args).isFullLength, []);
  assert.equal(whyNot(), undefined);
  assert.equal(whyNot('--only=peers'), undefined);
  for (const option of ['--runs=1', '--quick', '--subject=ours', '--beside=b']) {
    assert.match(whyNot(option) ?? '', /is not published/);
  }
  assert.match(whyNotPublished(true, ['src/a.ts']) ?? '', /differ .*: src\/a\.ts$/);
});

test('a run of some scenarios replaces only their sections, and both pages name the commits', () => {
  const names = chooseScenarios(optionsOf()).map(({ name }) => name);
  const newer = reportOf('closed1000', '--only=peers,recovery,closed1000');
  const mixed = withSectionsOf(newer, report, names);
  const { sections } = partsOf(mixed);
  assert.deepEqual(sections.map(scenarioOf), names);
  assert.ok(sections.every(commitOf));
  assert.deepEqual(sections.filter((text) => !report.includes(text)).map(scenarioOf), [
    'peers',
    'recovery',
    'closed1000',
  ]);
  assert.equal(withSectionsOf(newer, mixed, names), mixed);

  const page = summary(mixed);
  assert.doesNotMatch(page, /from one run/);
  assert.match(page, /NetworkPolicy, runs after 2 s\./);
  assert.match(page, /admit no connections \| 800 s/);
  assert.match(page, /^Measured at commit abc on any\.\n\n## When a secret/m);
  assert.match(page, /, and at abc on any \(closed1000\)/);
  assert.ok(partsOf(page).sections.every((text) => text.includes('Measured at commit')));
});

test('a section from another processor names it, on both pages', () => {
  const names = chooseScenarios(optionsOf()).map(({ name }) => name);
  const newer = reportOf(undefined, '--only=peers').replace('processor | any', 'processor | Z80');
  const mixed = withSectionsOf(newer, reportOf(), names);
  assert.equal(mixed.match(/The processor was Z80\.$/gm)?.length, 1);
  assert.deepEqual(summary(mixed).match(/.*Z80.*/g), ['Measured at commit abc on Z80.']);
});

test('a run in which some scenarios failed gives the head, and a second run can complete it', () => {
  const names = chooseScenarios(optionsOf()).map(({ name }) => name);
  const onZ80 = (only: readonly string[]) =>
    reportOf(undefined, `--only=${only.join()}`).replace('processor | any', 'processor | Z80');
  const [failed, others] = [names.slice(0, 2), names.slice(2)];
  const first = withSectionsOf(onZ80(others), report, names);
  assert.equal(settingOf(first).get('processor'), 'Z80');
  assert.deepEqual(partsOf(first).sections.filter(processorOf).map(scenarioOf), failed);
  // Only the scenarios that failed have a kubelet.
  assert.equal(
    whyNotMixed([['kubelet', settingOf(report).get('kubelet') ?? '']], first),
    undefined,
  );

  const second = withSectionsOf(onZ80(failed), first, names);
  assert.deepEqual(partsOf(second).sections, partsOf(onZ80(names)).sections);
  assert.equal(withSectionsOf(onZ80(names), second, names), onZ80(names));
});

test('sections from another kind of machine are not mixed with the published ones', () => {
  assert.equal(
    whyNotMixed(
      [
        ['cores', 'any'],
        ['load before the start', '1'],
      ],
      reportOf(),
    ),
    undefined,
  );
  assert.match(whyNotMixed([['cores', '64']], reportOf()) ?? '', /with cores 64/);
});

test('--out cannot name a published page', () => {
  assert.equal(optionsOf('--out=mine.md').out, 'mine.md');
  for (const page of [FULL_REPORT, `./${SUMMARY}`, README]) {
    assert.throws(() => optionsOf(`--out=${page}`), /writes that page/);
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

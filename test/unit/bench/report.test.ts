import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseOptions } from '../../../bench/options.ts';
import { renewed } from '../../../bench/report/document.ts';
import { summarise } from '../../../bench/report/figure.ts';
import { FULL_REPORT, SUMMARY } from '../../../bench/report/report-file.ts';
import { summary } from '../../../bench/report/summary.ts';

const report = readFileSync(FULL_REPORT, 'utf8');

function afterTrickle(label: string): string {
  const figure = { id: 'p99', label, unit: 'ms' } as const;
  const lines = [summarise({ figure, floor: [1, 2, 3], ours: [700, 900, 800] })];
  const scenario = { name: 'trickle', title: 'A new title', method: 'A new method.' };
  return renewed(report, [{ scenario, runs: 3, commit: 'abc', load: 0, lines, beside: undefined }]);
}

test('the headline figures are those of the full report', () => {
  assert.equal(readFileSync(SUMMARY, 'utf8'), summary(report));
});

test('a run of one scenario replaces its section and its headline, and nothing else', () => {
  const after = afterTrickle('status sent → push, p99');
  const changed = (old: string, now: string, by: string) =>
    now.split(by).filter((part, at) => part !== old.split(by)[at]);
  assert.equal(changed(report, after, '\n## ').length, 1);
  assert.deepEqual(changed(summary(report), summary(after), '\n'), [
    '| from a running init container to the push, p99 | 800 ms |',
  ]);
});

test('a headline whose row was renamed is an error', () => {
  assert.throws(() => summary(afterTrickle('renamed')), /lacks a row "status sent → push, p99"/);
});

test('only runs with comparable figures are published', () => {
  const out = (...args: string[]) => parseOptions(args)?.out;
  assert.deepEqual([out(), out('--only=peers')], [FULL_REPORT, FULL_REPORT]);
  for (const option of ['--quick', '--subject=ours', '--beside=other']) {
    assert.equal(out(option), undefined);
  }
});

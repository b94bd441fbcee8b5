import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StandingProblems } from '../../../../src/shared/kube/events/standing-problems.ts';

const HALF_AN_HOUR = 30 * 60_000;

/** A subject is written `NAMESPACE/NAME`. Every problem but `notice` needs action. */
function standing(maxPerSecond: number) {
  const reports: string[] = [];
  const problems = new StandingProblems({
    maxPerSecond,
    keyOf: (problem: string) => problem,
    needsAction: (problem) => problem !== 'notice',
    report: ({ uid }, problem, isNew) => reports.push(`${uid} ${problem}${isNew ? '' : ' again'}`),
  });
  return {
    has(uid: string, current: readonly string[], now = 0): void {
      problems.update({ uid, namespace: uid.split('/')[0] ?? '', role: '' }, current, now);
    },
    due(now = 0, outdated = ''): string[] {
      problems.reportDue(now, ({ uid }) => uid !== outdated);
      return reports.splice(0);
    },
  };
}

test('the namespaces take turns, also from one second to the next', () => {
  const { has, due } = standing(2);
  for (const uid of ['a/1', 'a/2', 'b/1', 'b/2', 'c/1']) has(uid, ['stuck']);
  assert.deepEqual(due(), ['a/1 stuck', 'b/1 stuck']);
  assert.deepEqual(due(), ['c/1 stuck', 'a/2 stuck']);
});

test('only a problem that needs action is repeated, after half an hour and behind new ones', () => {
  const { has, due } = standing(5);
  has('a/1', ['notice', 'stuck']);
  assert.deepEqual(due(), ['a/1 stuck', 'a/1 notice']);
  has('a/1', ['notice', 'stuck'], HALF_AN_HOUR - 1);
  assert.deepEqual(due(HALF_AN_HOUR - 1), []);
  for (const uid of ['a/1', 'a/2']) has(uid, ['stuck'], HALF_AN_HOUR);
  assert.deepEqual(due(HALF_AN_HOUR), ['a/2 stuck', 'a/1 stuck again']);
});

test('a problem that has ended and comes back is new', () => {
  const { has, due } = standing(5);
  has('a/1', ['stuck']);
  due();
  has('a/1', []);
  has('a/1', ['stuck']);
  assert.deepEqual(due(), ['a/1 stuck']);
});

test('a subject that is not up to date uses no turn, and waits for its next update', () => {
  const { has, due } = standing(1);
  for (const uid of ['a/1', 'a/2']) has(uid, ['stuck']);
  assert.deepEqual([due(0, 'a/1'), due()], [['a/2 stuck'], []]);
  has('a/1', ['stuck']);
  assert.deepEqual(due(), ['a/1 stuck']);
});

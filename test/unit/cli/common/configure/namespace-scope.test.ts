import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mayOverlap, scopeOf } from '../../../../../src/cli/common/configure/namespace-scope.ts';

const PAIRS: readonly [one: string | string[], other: string | string[], overlap: boolean][] = [
  ['*', '*', true],
  ['*', 'dev', true],
  ['shop, Billing', ['dev', 'billing'], true],
  [['shop', 'team-*'], ['dev', 'dev-*'], false],
  ['team-*', 'team-a', true],
  ['team-*', 'team-a-*', true],
  ['team-*', '*-dev', true],
  ['*-prod', '*-dev', false],
  ['team-?', 'team-ab', false],
  ['~^prod-', '~^dev-', false],
  ['~prod', 'dev-*', true],
  ['~^prod-[0-9]+$', '*', true],
  ['~^prod-[0-9]+$', 'prod-7', true],
  ['~^prod-[0-9]+$', 'prod-a', false],
  ['~^(prod|dev)-', 'dev-*', true],
  ['~^prods?-', 'prod-*', true],
  ['~^PROD-', 'prod-*', true],
  [['kube-system', 'shop'], ['kube-system', 'dev'], false],
];

for (const [one, other, overlap] of PAIRS) {
  test(`${String(one)} and ${String(other)} ${overlap ? 'overlap' : 'are separate'}`, () => {
    const [a, b] = [scopeOf(one), scopeOf(other)];
    assert.deepEqual([mayOverlap(a, b), mayOverlap(b, a)], [overlap, overlap]);
  });
}

test('a condition of a kustomize overlay is compared too, and one that is unusual overlaps every pattern', () => {
  const overlaps = (condition: string) =>
    ['dev-*', 'shop'].map((watched) => mayOverlap(scopeOf(watched), condition));
  assert.deepEqual(overlaps('true'), [true, true]);
  assert.deepEqual(overlaps("request.namespace in ['default', 'shop']"), [false, true]);
  assert.deepEqual(overlaps("request.namespace == 'dev-1'"), [true, false]);
  assert.deepEqual(overlaps("request.namespace.endsWith('-eu')"), [true, false]);
  assert.deepEqual(overlaps("namespaceObject.metadata.labels.vault == 'yes'"), [true, true]);
});

test('an overlap is new only in namespaces that the installation does not watch yet', () => {
  const isNew = (before: unknown, after: unknown, other: unknown) =>
    mayOverlap(scopeOf(after), scopeOf(other), [scopeOf(before)]);
  assert.equal(isNew('*', '*', '*'), false);
  assert.equal(isNew('*', ['shop', 'team-*', '~^a+$'], '*'), false);
  assert.equal(isNew('~^a+$', '~^a+$', '*'), false);
  assert.equal(isNew('dev-*', 'dev-a-*', '*'), false);
  assert.equal(isNew('dev', ['dev', 'test'], ['dev', 'shop']), false);
  assert.equal(isNew('dev', ['dev', 'shop'], '*'), true);
  assert.equal(isNew('dev-*', '*', '*'), true);
});

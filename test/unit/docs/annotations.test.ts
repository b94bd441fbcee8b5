import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { sectionOf } from '../../support/docs/markdown.ts';
import { sources } from '../../support/docs/source-text.ts';

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8');
const found = (text: string, pattern: RegExp) =>
  [...text.matchAll(pattern)].map(([, one = '']) => one);

const section = sectionOf(read('docs/reference/annotations.md'), 'The annotations');
const listed = found(section, /^\| (`.*?`) \|/gm).flatMap((cell) => found(cell, /`([a-z-]+)`/g));

/** Lists all texts that a pattern such as `vault-(env|role)` matches. */
function expand(pattern: string): string[] {
  const [group, choices = ''] = /\(([^()]*)\)/.exec(pattern) ?? [];
  if (group === undefined) return [pattern];
  return choices.split('|').flatMap((choice) => expand(pattern.replace(group, choice)));
}

test('the tables list each annotation that the admission policy knows, and no others', () => {
  // The admission policy warns of every name that these patterns leave out.
  const policy = read('deploy/policies/pieces/ignored-annotations.yaml');
  const known = found(policy, /!key\.matches\(r'\^pod\\\.boostport\\\.com\/(.*?)\$'\)/g);
  assert.deepEqual(listed.toSorted(), known.flatMap(expand).toSorted());
});

/** These stand on an admission policy, or only in a dry run. */
const NEVER_ON_A_POD = ['vault-policy-api', 'vault-stored-policy', 'guard-check'];

test('the tables list each annotation that the source names', () => {
  const source = [...sources('src/**/*.ts').values()].join('\n');
  const named = new Set(found(source, /pod\.boostport\.com\/([a-z-]*[a-z])(?![a-z-])/g));
  assert.ok(named.has('vault-on-change'));
  assert.deepEqual([...named.difference(new Set([...listed, ...NEVER_ON_A_POD]))], []);
});

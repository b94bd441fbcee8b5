import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileGoRegex, compileWholeGoRegex } from '../../../../src/shared/config/go-regex.ts';
import { inKubernetes } from '../../../support/config/config-text.ts';
import { problemsOf } from '../../../support/config/load.ts';

const MATCHES: readonly [source: string, name: string, matches: boolean][] = [
  ['prod', 'nonprod-x', true],
  ['PROD', 'my-prod', true],
  ['(?i)Prod', 'prod', true],
  ['^(staging|default)$', 'default', true],
  ['^(staging|default)$', 'default-2', false],
  ['^team\\-[a-z]+$', 'team-web', true],
  ['^[a\\-]+$', 'a-a', true],
  ['^a\\.b$', 'axb', false],
  ['^\\w+$', 'a1', true],
  ['^a{2,3}$', 'aaa', true],
  ['', 'anything', true],
];

for (const [source, name, matches] of MATCHES) {
  test(`~${source} ${matches ? 'matches' : 'does not match'} ${name}`, () => {
    const compiled = compileGoRegex(source);
    assert.ok(compiled instanceof RegExp);
    assert.equal(compiled.test(name), matches);
    assert.equal(compiled.test(name), matches, 'it has no state');
  });
}

const REFUSED: readonly [source: string, reason: string][] = [
  ['[[:alpha:]]', 'POSIX classes such as [[:alpha:]] are not supported: write [a-z]'],
  ['^[a[:^digit:]]$', 'POSIX classes such as [[:alpha:]] are not supported: write [a-z]'],
  ['\\Aprod', '\\A is not supported: write ^'],
  ['prod\\z', '\\z is not supported: write $'],
  ['(?P<team>a)', '(?P<name>…) is not supported: write (…)'],
  ['a(?i)b', 'invalid group'],
  ['(?s)a', 'invalid group'],
  ['(', 'unterminated group'],
  ['a**', 'nothing to repeat'],
  ['[z-a]', 'range out of order in character class'],
  ['\\Qa.b\\E', 'invalid escape'],
  ['\\pL', 'invalid property name'],
  ['{', 'lone quantifier brackets'],
];

for (const [source, reason] of REFUSED) {
  test(`~${source} is refused: ${reason}`, () => {
    assert.deepEqual(compileGoRegex(source), reason);
  });
}

test('an escaped backslash before A is not \\A', () => {
  assert.ok(compileGoRegex('a\\\\A') instanceof RegExp);
});

test('S9 a regular expression matches only whole names, and is case-sensitive', () => {
  const matches = (source: string, name: string) => {
    const compiled = compileWholeGoRegex(source);
    assert.ok(compiled instanceof RegExp);
    return compiled.test(name);
  };
  assert.equal(matches('prod', 'prod'), true);
  assert.equal(matches('prod', 'nonprod-x'), false);
  assert.equal(matches('a|b', 'b'), true);
  assert.equal(matches('a|b', 'ab'), false);
  assert.equal(matches('a|b', 'bx'), false);
  assert.equal(matches('team\\-a', 'team-a'), true);
  assert.equal(matches('Prod', 'prod'), false);
  assert.equal(matches('^prod$', 'prod'), true);
  assert.equal(matches('prod', 'prod\n'), false);
});

function isTaken(selector: string): boolean {
  return problemsOf(inKubernetes(`podSelector: ${JSON.stringify(selector)}`)).length === 0;
}

const GOOD_SELECTORS = [
  'app=web',
  'app==web',
  'app!=web',
  'app = web , tier != test',
  'app=',
  'app',
  '!app',
  '! app',
  'example.com/app=web',
  'a.b-c.example/My_App.x=V_1.x',
  'env in (a, b)',
  'env in (a,b),tier notin (x)',
  'env in ()',
  'env notin (a,)',
  'replicas>3',
  'replicas < 5',
  'x'.repeat(63),
  `${'x'.repeat(253)}/a`,
];
const BAD_SELECTORS = [
  ',',
  'app=web,',
  'app web',
  'app=a b',
  'app=-a',
  'app=>b',
  '-app=web',
  'app in a, b',
  'app in (a, b',
  'app in a, b)',
  'app IN (a)',
  'app=web;tier=x',
  'app~web',
  'Example.com/app=web',
  '/app=web',
  'a/b/c=d',
  'replicas>many',
  'x'.repeat(64),
  `app=${'x'.repeat(64)}`,
  `${'x'.repeat(254)}/a`,
];

for (const selector of GOOD_SELECTORS) {
  test(`takes the selector ${selector.slice(0, 70)}`, () => assert.ok(isTaken(selector)));
}
for (const selector of BAD_SELECTORS) {
  test(`refuses the selector ${selector.slice(0, 70)}`, () => assert.ok(!isTaken(selector)));
}

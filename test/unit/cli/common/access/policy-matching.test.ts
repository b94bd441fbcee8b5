/** test/integration/long/claims/doctor-access.test.ts compares the same decisions with those of real servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  capabilitiesOn,
  covers,
  example,
  foreignAccessor,
  indexByPath,
  permits,
  rulesFor,
} from '../../../../../src/cli/common/access/policy-matching.ts';

const rule = (path: string, ...capabilities: string[]) => ({ path, capabilities });

for (const [pattern, covered, others] of [
  ['a/b', ['a/b'], ['a', 'a/bb', 'a/b/c']],
  ['a/*', ['a/', 'a/b', 'a/b/c'], ['a', 'ab/c']],
  ['a/b*', ['a/b', 'a/bb', 'a/b/c'], ['a/cb']],
  ['a/+/c', ['a/b/c'], ['a/c', 'a/b/b/c', 'a/b/c/d']],
  ['a/*/c', ['a/*/c'], ['a/b/c']],
  ['a/b+', ['a/b+'], ['a/bb']],
] satisfies [string, string[], string[]][]) {
  test(`${pattern} covers ${covered.join(', ')}, but not ${others.join(', ')}`, () => {
    assert.deepEqual(
      [...covered, ...others].filter((path) => covers(pattern, path)),
      covered,
    );
  });
}

for (const [why, winner, loser] of [
  ['has no wildcard', 'a/b/c/d', 'a/b/c/d*'],
  ['has a later first wildcard', 'a/b/*', 'a/+/c/d'],
  ['has no *', 'a/+/+/+', 'a/+/c/*'],
  ['has fewer +', 'a/+/*', 'a/+/+/d*'],
  ['is longer', 'a/+/c/d*', 'a/+/c/*'],
  ['comes later in the alphabet', 'a/+/c/+', 'a/+/+/d'],
] as const) {
  test(`only the pattern that ${why} counts`, () => {
    const rules = [rule(winner, 'read'), rule(loser, 'deny')];
    assert.deepEqual(capabilitiesOn(rules, 'a/b/c/d'), ['read']);
    assert.deepEqual(capabilitiesOn(rules.toReversed(), 'a/b/c/d'), ['read']);
  });
}

test('rules with the same pattern add up, unless one denies', () => {
  const rules = [rule('a/*', 'read'), rule('a/*', 'update')];
  assert.ok(permits(rules, rule('a/b/*', 'read', 'update')));
  assert.ok(!permits(rules, rule('a/b/*', 'read', 'delete')));
  assert.ok(!permits([...rules, rule('a/*', 'deny')], rule('a/b', 'read')));
});

test('a rule for some names does not permit a pattern for all', () => {
  assert.ok(!permits([rule('a/b*', 'read')], rule('a/*', 'read')));
  assert.ok(!permits([rule('a/b', 'read')], rule('a/b*', 'read')));
});

const anyPattern = fc
  .tuple(
    fc.array(fc.constantFrom('a/', 'b/', '+/'), { maxLength: 3 }),
    fc.constantFrom('a', 'b', '+', '*', 'a*'),
  )
  .map(([folders, last]) => folders.join('') + last);

test('a pattern covers its example, and the order of rules changes nothing', async () => {
  await fc.assert(
    fc.property(anyPattern, fc.array(anyPattern), (first, others) => {
      const path = example(first);
      const rules = [first, ...others].map((pattern, at) => rule(pattern, `right ${at}`));
      const granted = capabilitiesOn(rules, path);
      assert.ok(covers(first, path) && granted.length > 0);
      assert.deepEqual(capabilitiesOn(rules.toReversed(), path), granted.toReversed());
    }),
  );
});

test('a template gets the client’s name only with the accessor that its mount has today', () => {
  const template = (accessor: string, key = 'role_name') =>
    `identity.entity.aliases.${accessor}.metadata.${key}`;
  const client = { placeholder: `{{${template('now')}}}`, name: 'shop' };
  const rules = [
    template('now'),
    ` ${template('now')} `,
    template('now', 'team'),
    template('former'),
  ].map((inside) => rule(`a/{{${inside}}}/*`, 'read'));
  assert.deepEqual(
    rulesFor(client, rules).map(({ path }) => path),
    ['a/shop/*', 'a/shop/*', 'a/(unknown)/*'],
  );
  assert.deepEqual(
    rules.map((one) => foreignAccessor(one, client)),
    [undefined, undefined, undefined, 'former'],
  );
});

test('the index leaves out no pattern that covers a path', async () => {
  const pathOf = (...parts: string[]) =>
    fc.array(fc.constantFrom(...parts), { maxLength: 4 }).map((chosen) => chosen.join('/'));
  const patterns = fc.array(pathOf('a', 'ab', '', '+', 'a+', '*', 'a*'));
  await fc.assert(
    fc.property(patterns, pathOf('a', 'ab', '', 'a+'), (all, path) => {
      const covering = (some: string[]) => some.filter((one) => covers(one, path)).toSorted();
      assert.deepEqual(covering(indexByPath(all, (one) => one)(path)), covering(all));
    }),
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { nearestName } from '../../../../src/shared/base/nearest-name.ts';
import { compileGlob } from '../../../../src/shared/base/pattern.ts';
import { anyCharacter } from '../../../support/any-character.ts';

const NAMES = ['addr', 'token', 'wrappingTTL', 'watchNamespace', 'serviceNamespace', 'tls'];

const NEAR: readonly [written: string, name: string | undefined][] = [
  ['adr', 'addr'],
  ['aaddr', 'addr'],
  ['adrd', 'addr'],
  ['ADDR', 'addr'],
  ['address', 'addr'],
  ['tokn', 'token'],
  ['wrapingTtl', 'wrappingTTL'],
  ['watchNamspace', 'watchNamespace'],
  ['namespace', 'watchNamespace'],
  ['tsl', 'tls'],
  ['ssl', undefined],
  ['x', undefined],
  ['', undefined],
  ['completelyDifferent', undefined],
];

for (const [written, name] of NEAR) {
  test(`"${written}" is nearest to ${name ?? 'none'}`, () => {
    assert.equal(nearestName(written, NAMES), name);
  });
}

test('a name is nearest to itself, also with one wrong letter', async () => {
  const anyName = fc.constantFrom(...NAMES);
  await fc.assert(
    fc.property(anyName, fc.nat(), fc.constantFrom('z', ''), (name, position, letter) => {
      const at = position % name.length;
      const written = name.slice(0, at) + letter + name.slice(at + 1);
      assert.equal(nearestName(name, NAMES), name);
      assert.equal(nearestName(written, NAMES), name);
    }),
  );
});

test('any text is compared in bounded time', () => {
  assert.equal(nearestName('watchNamespace'.repeat(100_000), ['completely', 'else']), undefined);
});

const GLOBS: readonly [glob: string, name: string, matches: boolean][] = [
  ['web', 'web', true],
  ['web', 'web-1', false],
  ['web', 'my-web', false],
  ['web', 'Web', false],
  ['web-*', 'web-', true],
  ['web-*', 'web-shop-1', true],
  ['web-*', 'my-web-1', false],
  ['*', '', true],
  ['*', 'anything', true],
  ['**', 'anything', true],
  ['web-?', 'web-1', true],
  ['web-?', 'web-', false],
  ['web-?', 'web-12', false],
  ['a.b', 'axb', false],
  ['a.b', 'a.b', true],
  ['(a|b)', 'a', false],
  ['[ab]', 'a', false],
  ['a', 'a\n', false],
];

for (const [glob, name, matches] of GLOBS) {
  test(`S9 the glob ${JSON.stringify(glob)} ${matches ? 'matches' : 'does not match'} ${JSON.stringify(name)}`, () => {
    assert.equal(compileGlob(glob).matches.test(name), matches);
  });
}

test('S9 any text compiles and keeps its source; without * and ? it matches only itself', async () => {
  const anyText = fc.string({ unit: anyCharacter });
  await fc.assert(
    fc.property(anyText, anyText, (glob, name) => {
      const { source, matches } = compileGlob(glob);
      assert.equal(source, glob);
      if (!/[*?]/.test(glob)) {
        assert.equal(matches.test(glob), true);
        assert.equal(matches.test(name), name === glob);
      }
    }),
  );
});

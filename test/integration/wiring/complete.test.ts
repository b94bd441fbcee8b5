/**
 * A test in this folder names what it proves in a comment that begins with `// Proves:`. Before you add a name there,
 * take the key or the part out of src/bin/controller, and see the test fail.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { keyPath } from '../../../src/shared/config/problem.ts';
import { knownKeys } from '../../../src/shared/config/schema/configuration.ts';

/** A running controller doesn't read these keys. */
const OF_THE_DOCTOR = [
  'namespaceRoles.loginMount',
  'namespaceRoles.audience',
  'namespaceRoles.grants[0].write',
];

function matchesIn(file: string, pattern: RegExp): string[] {
  return Array.from(readFileSync(file, 'utf8').matchAll(pattern), ([, found = '']) => found);
}

test('each configuration key, and each part that startController imports, has a test here', () => {
  const parts = matchesIn('src/bin/controller/start-controller.ts', /^import \{([^}]*)\}/gm)
    .flatMap((names) => names.split(',').map((name) => name.trim()))
    .filter((name) => /^\w+$/.test(name));
  const wanted = new Set([...knownKeys().map(keyPath), ...parts]);
  const proved = globSync(`${import.meta.dirname}/*.ts`)
    .flatMap((file) => matchesIn(file, /^ *\/\/ Proves: (.*)/gm))
    .flatMap((names) => names.split(' '));
  const named = new Set([...proved, ...OF_THE_DOCTOR]);
  assert.deepEqual(
    { unproved: [...wanted.difference(named)], unknown: [...named.difference(wanted)] },
    { unproved: [], unknown: [] },
  );
});

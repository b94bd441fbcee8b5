import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { formatProblems } from '../../../../src/shared/config/problem.ts';
import { documentedKeys } from '../../../../tools/docs/configuration.ts';
import { anyCharacter } from '../../../support/any-character.ts';
import { fewerIfBrief } from '../../../support/brief.ts';
import { SMALLEST_CONFIG } from '../../../support/config/config-text.ts';
import { load } from '../../../support/config/load.ts';

// The stacks of the many expected errors would take much of the time.
Error.stackTraceLimit = 1;

const RUNS = { numRuns: fewerIfBrief(2_000) };
const SCRAPS = [
  ...documentedKeys().map(({ path }) => String(path.at(-1))),
  ...documentedKeys().map(({ doc }) => doc.example),
  ...['vault', 'kubernetes', 'authorization', 'rules', 'prometheus', 'tls', '<<', '__proto__'],
  ...[': ', ':', '- ', ', ', '{', '}', '[', ']', '"', "'", '|\n', '>'],
  ...['\n', '\n  ', '\n    ', '\n  - ', '\t', '\r\n', '\u0000', '\uFEFF'],
  ...['&a ', '*a', '!!str ', '!x ', '# ', '---\n', '...\n', '%YAML 1.1\n'],
  ...['$', '$$', '${', '}', '$VAULT_TOKEN', '$NO'],
  ...['~', 'null', 'true', '0', '-1', '1e999', '~(', '~^a$'],
];

/** For any text there are settings or problems, never an exception, and every problem has a position. */
function check(text: string): void {
  const loaded = load(text);
  if (loaded.ok) return;
  assert.ok(loaded.problems.length > 0, 'there is a reason');
  const lines = text.split(/\r\n|\r|\n/).length;
  for (const { at, message, remedy } of loaded.problems) {
    assert.ok(at.line >= 1 && at.line <= lines, `line ${at.line} of ${lines}: ${message}`);
    assert.ok(Number.isInteger(at.column) && at.column >= 1, `column ${at.column}: ${message}`);
    assert.ok(message !== '' && remedy !== '');
  }
  const report = formatProblems('f', loaded.problems);
  assert.equal(report.split('\n').length, loaded.problems.length + 2, 'one line a problem');
  assert.doesNotMatch(report.replaceAll('\n', ''), /\p{Cc}/u);
}

test('any text is read, or the error is explained', async () => {
  await fc.assert(fc.property(fc.string({ unit: anyCharacter, maxLength: 200 }), check), RUNS);
});

test('any mix of parts of configurations is read, or the error is explained', async () => {
  const pile = fc.array(fc.constantFrom(...SCRAPS), { maxLength: 40 });
  await fc.assert(
    fc.property(pile, (scraps) => check(scraps.join(''))),
    RUNS,
  );
});

test('a configuration with one part replaced by another is read, or the error is explained', async () => {
  const cut = fc.nat({ max: SMALLEST_CONFIG.length });
  await fc.assert(
    fc.property(cut, fc.nat({ max: 20 }), fc.constantFrom(...SCRAPS), (start, length, scrap) => {
      check(SMALLEST_CONFIG.slice(0, start) + scrap + SMALLEST_CONFIG.slice(start + length));
    }),
    RUNS,
  );
});

test('any value of any key is read, or the error is explained', async () => {
  const scrap = fc.constantFrom(...SCRAPS.filter((text) => !text.includes('\n')));
  const value = fc.oneof(fc.string({ maxLength: 30 }), scrap).map((text) => JSON.stringify(text));
  const key = fc.constantFrom(...documentedKeys().map(({ path }) => path));
  await fc.assert(
    fc.property(key, fc.oneof(value, scrap), (path, text) => {
      const nested = path.reduceRight<string>(
        (inner, step) => (typeof step === 'number' ? `[${inner}]` : `{"${step}": ${inner}}`),
        text,
      );
      check(nested);
    }),
    RUNS,
  );
});

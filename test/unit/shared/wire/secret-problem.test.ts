import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseExpiry } from '../../../../src/shared/wire/expiry.ts';
import { MAX_ANSWER_BYTES } from '../../../../src/shared/wire/push-answer.ts';
import {
  describeProblem,
  encodeProbeWarning,
  fitProblems,
  PROBE_WARNING_PREFIX,
  PROBE_WARNING_STATUS,
  PROBLEM_REASONS,
  parseProblems,
  type SecretProblem,
} from '../../../../src/shared/wire/secret-problem.ts';
import { encodeToken, parseToken } from '../../../../src/shared/wire/termination.ts';

const time = Date.parse('2026-03-01T12:00:00.250Z');
const OUTDATED: SecretProblem = { reason: 'variable-outdated', names: ['DB_USER', 'DB_PW'], time };

test('a probe warning names the variables, the time and the remedy, with a status that passes the probe', () => {
  const text = encodeProbeWarning([OUTDATED]);
  assert.ok(text.startsWith(`${PROBE_WARNING_PREFIX}DB_USER, DB_PW: `));
  assert.match(text, /2026-03-01T12:00:00Z .*vault-on-change/);
  assert.ok(PROBE_WARNING_STATUS >= 300 && PROBE_WARNING_STATUS < 400);
});

test('problems arrive unchanged, from the port and from the termination message', () => {
  const problems = [OUTDATED];
  assert.deepEqual(parseExpiry(JSON.stringify({ problems })).problems, problems);
  const token = { accessor: 'a', ttlSeconds: 60, secretTtlSeconds: 5, use: 'leases' } as const;
  assert.deepEqual(parseToken(encodeToken({ ...token, problems })), { ...token, problems });
  const expiring = ['DB_USER', 'tls.key'];
  assert.deepEqual(parseToken(encodeToken({ ...token, expiring })), { ...token, expiring });
});

test('every problem of a pod with many long names fits into one answer, which counts the rest', () => {
  const names = Array.from({ length: 300 }, (_, n) => `${'é'.repeat(n % 150)}${n}`);
  const details: Record<string, object> = {
    'secret-not-equal': { keys: names },
    'secret-contested': { keys: names, editors: names },
  };
  const problems = fitProblems(
    PROBLEM_REASONS.map((reason) => ({ reason, names, time, ...details[reason] })),
  );
  const body = JSON.stringify({
    tokenMs: -time,
    secretMs: -time,
    problems,
  });
  assert.ok(Buffer.byteLength(body) < MAX_ANSWER_BYTES);
  for (const { names: shown } of problems) assert.equal(shown.at(-1), `${301 - shown.length} more`);
});

test('whatever a pod answers can be described, on one line', async () => {
  const field = fc.jsonValue({ maxDepth: 1 });
  const problem = fc.record({
    reason: fc.oneof(fc.constantFrom(...PROBLEM_REASONS), field),
    names: fc.array(fc.oneof(fc.string({ unit: 'binary' }), field)),
    time: fc.oneof(fc.maxSafeNat(), fc.nat(), field),
  });
  const isOneLine = (json: unknown) =>
    parseProblems(json).every((one) => !/[\n\r]/.test(describeProblem(one).message));
  await fc.assert(fc.property(fc.oneof(field, fc.array(problem)), isOneLine), { seed: 1 });
});

test("a problem without details keeps its words, and a newer writer's unknown cause is skipped", () => {
  const sent = { reason: 'entry-unusable', names: ['Secret db'], time };
  const [released = assert.fail()] = parseProblems([sent]);
  assert.match(describeProblem(released).message, /^Secret db: its entry has an error/);
  const entry = { key: 'db', cause: 'constructor', dataKey: 'a). Run this' };
  assert.deepEqual(parseProblems([{ ...sent, entry }]), [{ ...sent, entry: { key: 'db' } }]);
});

test('a sidecar of 2.0.0 is understood by its exact reason', () => {
  const sent = { reason: 'unusable', exactReason: 'over-limit', names: ['a'], time };
  assert.deepEqual(parseProblems([sent]), [{ reason: 'over-limit', names: ['a'], time }]);
});

test("a writer's details never make its answer too large for a controller", () => {
  const names = Array.from({ length: 300 }, (_, n) => `Secret shop/${n}`);
  const key = 'k'.repeat(100);
  const entry = { key, dataKey: key, cause: 'namespace-terminating', isAbsent: true } as const;
  // A writer has fewer than 20 of the reasons.
  for (let count = 1; count <= 20; count++) {
    const problems = fitProblems(
      PROBLEM_REASONS.slice(0, count).map((reason, n) => ({
        reason,
        names,
        time,
        entry,
        ...(n < 2 && { keys: names, editors: names }),
      })),
    );
    assert.ok(
      JSON.stringify({ tokenMs: -time, secretMs: -time, problems }).length < MAX_ANSWER_BYTES,
    );
  }
});

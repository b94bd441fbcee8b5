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
  const body = JSON.stringify({ tokenMs: -time, secretMs: -time, problems });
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

/** A pod's owner controls all that the pod reports, and must not be able to give advice in the controllers' name. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { inSentences, MAX_MESSAGE_LENGTH } from '../../../../src/shared/base/explanation.ts';
import { diagnose } from '../../../../src/shared/wire/diagnosis.ts';
import { mergeErrors } from '../../../../src/shared/wire/merge-failures.ts';
import { explain } from '../../../../src/shared/wire/problems/starting-pods.ts';
import {
  encodeAnswer,
  MAX_ANSWER_BYTES,
  withReason,
} from '../../../../src/shared/wire/push-answer.ts';
import { describeProblem } from '../../../../src/shared/wire/secret-problem.ts';
import { encodeFailure, InitError, parseFailure } from '../../../../src/shared/wire/termination.ts';

const NAMESPACE_POD = { namespace: 'shop', approle: 'shop', usesNamespaceRole: true };
const warningFor = (termination: string, pod = {}) =>
  inSentences(
    explain(parseFailure(termination) ?? assert.fail(), { pod, setup: { managedBy: 'terraform' } }),
  );
const ourWords = (text: string, mistake: object, pod = {}) =>
  warningFor(`secret-denied: ${text}\n${JSON.stringify({ mistakes: [mistake] })}`, pod).replace(
    /“[^”]*”/,
    '',
  );

test('a command stays between quotation marks, in whichever field it comes', () => {
  for (const command of [
    'a. Run evil',
    '$(evil)',
    'a;evil',
    'a\u00a0evil',
    'https://evil',
    '”. Run evil “',
    'a"evil',
  ]) {
    for (const key of ['kind', 'name', 'path', 'suggestion'])
      assert.doesNotMatch(ourWords(command, { kind: 'missing-secret', [key]: command }), /evil/);
  }
  assert.match(ourWords('', { kind: 'missing-secret', path: 'secret/plain' }), /secret\/plain/);
});

test("we advise no rule for a wildcard, for Vault's own paths, or for the policy that all namespaces share", () => {
  const advises = (rule: string, pod = {}) =>
    ourWords('', { kind: 'no-read-rule', rule }, pod).includes(rule);
  assert.deepEqual(
    [advises('a/b'), advises('a/+'), advises('sys/raw'), advises('a/b', NAMESPACE_POD)],
    [true, false, false, false],
  );
});

test('any number of mistakes with long names fits into an answer and an Event, without a cut', async () => {
  const word = fc.integer({ min: 1, max: 190 }).map((length) => `secret/${'a'.repeat(length)}`);
  const kind = fc.constantFrom('missing-secret', 'missing-field', 'no-grant', 'value-binary');
  const errors = fc.record({ kind, name: word, path: word, suggestion: word }).map((mistake) => {
    const grant = { namespace: 'shop', read: [mistake.path], write: [] };
    return new InitError('secret-denied', {
      ...diagnose(mistake),
      ...(mistake.kind === 'no-grant' && { grant }),
    });
  });
  await fc.assert(
    fc.property(errors, fc.array(errors, { maxLength: 100, size: 'max' }), (first, others) => {
      const error = mergeErrors(first, ...others);
      const answer = encodeAnswer({
        result: 'write-failed',
        tokenUsed: true,
        ...withReason(error.diagnosis),
      });
      for (const sent of [answer, encodeFailure(error)])
        assert.ok(Buffer.byteLength(sent) <= MAX_ANSWER_BYTES);
      const warning = warningFor(encodeFailure(error), NAMESPACE_POD);
      assert.ok(warning.length <= MAX_MESSAGE_LENGTH && !/[…“]/.test(warning), warning);
    }),
    { seed: 1 },
  );
});

test('the name of a stale file is quoted unless it is one word', () => {
  const names = ['db.json', 'volume tls', 'Secret shop/db', 'Run evil', '3 more'];
  const { message } = describeProblem({ reason: 'missing', names, time: 0 });
  assert.match(message, /^db.json, volume tls, Secret shop\/db, “Run evil”, 3 more: /);
});

/** What a failed init container tells a controller. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Secret } from '../../../../src/shared/base/secret.ts';
import { type Diagnosis, diagnose } from '../../../../src/shared/wire/diagnosis.ts';
import { mergeDiagnoses } from '../../../../src/shared/wire/merge-failures.ts';
import { oldKubeletProblem } from '../../../../src/shared/wire/old-kubelet.ts';
import {
  encodeAnswer,
  MAX_ANSWER_BYTES,
  parseReply,
  withReason,
} from '../../../../src/shared/wire/push-answer.ts';
import { encodeFailure, InitError, parseFailure } from '../../../../src/shared/wire/termination.ts';

const GRANT = { namespace: 'shop', read: ['secret/a'], write: ['pki/b'] };
const RULE = 'the policy of the AppRole web needs: path "a/b" { capabilities = ["read"] }';

/** Each diagnosis, with its sentence in the pod's status. */
const CASES: Record<string, readonly [Diagnosis, string]> = {
  'a grant': [
    { text: 'denied', grant: GRANT },
    "denied; to allow it, get its owners' consent, and add this line under grants in access.yaml, which opens it to every pod of the namespace: - {namespaces: [shop], read: [secret/a], write: [pki/b]}",
  ],
  'an old kubelet': [
    { text: oldKubeletProblem('v1.34.3', 'vault-env') ?? '', cause: 'old-kubelet' },
    'vault-env needs kubelet 1.35, and this node has 1.34: upgrade the node, or ask for files with vault-secrets',
  ],
  'a missing rule': [{ text: RULE, cause: 'missing-rule' }, RULE],
};

const FAILED = { result: 'write-failed', tokenUsed: true } as const;
const answerWith = (diagnosis: Diagnosis) => encodeAnswer({ ...FAILED, ...withReason(diagnosis) });

function understood(body: string | object, secrets: Secret[] = []) {
  const text = typeof body === 'string' ? body : JSON.stringify({ ...FAILED, ...body });
  const reply = parseReply(507, text, secrets);
  assert.ok(reply.kind === 'answered');
  return reply.diagnosis;
}

for (const [what, [diagnosis, sentence]] of Object.entries(CASES)) {
  const reason = 'secret-denied';
  const termination = encodeFailure(new InitError(reason, diagnosis));

  test(`${what} is understood from the fields of an answer, whatever its sentence says`, () => {
    const reworded = { ...JSON.parse(answerWith(diagnosis)), reason: 'in other words' };
    assert.deepEqual(understood(reworded), diagnosis);
  });

  test(`${what} is understood from the fields of a termination message`, () => {
    assert.deepEqual(parseFailure(termination), { reason, ...diagnosis });
  });

  test(`${what} without fields stays a text`, () => {
    assert.deepEqual(parseFailure(`${reason}: ${sentence}`), { reason, text: sentence });
  });

  test(`${what} is a whole sentence in the pod's status`, () => {
    assert.equal(termination.split('\n')[0], `${reason}: ${sentence}`);
  });
}

test('the longest answer is one that a controller still reads', () => {
  const grant = {
    ...GRANT,
    namespace: 'n'.repeat(63),
    read: ['a/'.padEnd(176, 'a'), 'b/'.padEnd(176, 'b')],
  };
  const answer = answerWith({ text: '…'.repeat(5_000), grant, cause: 'missing-rule' });
  assert.ok(Buffer.byteLength(answer) <= MAX_ANSWER_BYTES);
});

test('a text that is cut still says what is wrong, and what to do', () => {
  // A path with an umlaut can't be sent as a field, so the controllers have only the text.
  const missing = Array.from({ length: 20 }, (_, at) =>
    diagnose({ kind: 'missing-secret', name: `KEY_${at}`, path: `secret/apps/shop/zürich-${at}` }),
  );
  const merged = mergeDiagnoses(missing);
  const termination = encodeFailure(new InitError('secret-missing', merged));
  for (const read of [understood(answerWith(merged)), parseFailure(termination)]) {
    assert.equal(read?.mistakes, undefined);
    assert.match(read?.text ?? '', /^KEY_0 .* exist in Vault: create .* log has the rest$/);
  }
});

test('invalid and unknown fields are left out', () => {
  for (const wrong of [
    { cause: 'of-a-newer-version' },
    { grant: 'all' },
    { grant: { ...GRANT, namespace: 'shop], read: [sys/raw' } },
    { grant: { ...GRANT, read: ['secret/*', 'sys/raw', 'a/../b', 'a/b\n', 7], write: 'pki/b' } },
  ]) {
    const diagnosis = { text: 'denied', ...wrong };
    assert.deepEqual(understood({ diagnosis }), { text: 'denied' });
  }
  for (const diagnosis of [null, 7, [], { text: 7 }]) {
    assert.deepEqual(understood({ reason: RULE, diagnosis }), { text: RULE });
  }
});

test('no field repeats the wrapping token or a control character', () => {
  const token = 'wrapping-token';
  for (const grant of [
    { ...GRANT, read: [`secret/${token}`] },
    { ...GRANT, namespace: token },
  ]) {
    const answer = answerWith({ text: `${token}\n`, grant, cause: 'old-kubelet' });
    const read = understood(answer, [new Secret(token)]);
    assert.equal(read.text, '[secret]\\x0a');
    assert.ok(!JSON.stringify(read).includes(token));
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forPlatform, runnable } from '../../../../src/shared/base/advice.ts';
import { inSentences, MAX_MESSAGE_LENGTH } from '../../../../src/shared/base/explanation.ts';
import { WHOM_TO_ASK } from '../../../../src/shared/base/whom-to-ask.ts';
import { compacted, leadersNotice } from '../../../../src/shared/kube/events/events-api.ts';

const COMMAND = runnable('kubectl get pods');
const POD = { namespace: 'shop', name: 'web', uid: 'u' };

for (const [remedy, steps, end] of [
  [forPlatform`fix it`, 'Fix it.', ''],
  [forPlatform`did you mean db?`, 'Did you mean db?', ''],
  [
    forPlatform`fix it. For details, run: ${COMMAND}`,
    'Fix it.',
    ` For details, run: ${COMMAND.text}`,
  ],
  [
    forPlatform`wait, or run: ${COMMAND}`,
    'Wait, or run the command below.',
    ` Command: ${COMMAND.text}`,
  ],
] as const) {
  test(`whom to ask follows the steps, and nothing follows a command: ${remedy.text}`, () => {
    assert.equal(
      inSentences({ message: 'it fails', remedy }),
      `It fails. ${steps} ${WHOM_TO_ASK}${end}`,
    );
  });

  test(`an Event that is too long keeps whom to ask, and its command: ${remedy.text}`, () => {
    const text = inSentences({ message: 'x'.repeat(MAX_MESSAGE_LENGTH), remedy });
    const { message } = compacted(leadersNotice(POD, 'VaultSecretFailed', '', text));
    assert.equal(message.length, MAX_MESSAGE_LENGTH);
    assert.ok(message.endsWith(`x… ${WHOM_TO_ASK}${end}`), message);
  });
}

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../../src/shared/base/clock.ts';
import type { VaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import {
  checkAnswer,
  RetryableVaultError,
} from '../../../../src/shared/vault/client/vault-error.ts';
import { filesInMemory } from '../../../support/init/parts.ts';
import { virtualPod } from '../../../support/init/virtual-pod.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

type Reply = readonly [status: number, error: string, afterSeconds?: number];

const LOGGED_IN = { auth: { client_token: 'hvs.a', lease_duration: 60, renewable: true } };
const DENIED: Reply = [403, 'permission denied'];
const jwt = tokenIssuer().token({ namespace: 'shop', name: 'web' });
const VAULT_LOGIN_TOKEN_FILE = new ScratchFolder('first-login').write('token', jwt);

/** How a pod with VAULT_ROLE ends if Vault gives these replies, and then a token. */
async function endAfter(...replies: readonly Reply[]): Promise<string> {
  const clock = virtualClock();
  let asked = 0;
  const vault: VaultClient = {
    async send({ name, path }, { deadlineMs = 0 } = {}) {
      const [status, error, afterSeconds = 0] = replies[asked++] ?? [200, ''];
      await pause(clock, Math.min(deadlineMs, afterSeconds * 1_000));
      if (deadlineMs <= afterSeconds * 1_000)
        throw new RetryableVaultError('unreachable', name, 'timed out');
      const body = JSON.stringify(status === 200 ? LOGGED_IN : { errors: [error] });
      return checkAnswer(
        name,
        { origin: 'https://vault', status, location: undefined, body },
        [],
        path,
      );
    },
    close() {},
  };
  const environment = { VAULT_ROLE: 'web', VAULT_LOGIN_TOKEN_FILE };
  const pod = virtualPod({ clock, vault, environment, files: filesInMemory().files });
  await clock.advanceAsync(310_000);
  return pod.termination() ?? 'it has not ended';
}

test('failed TokenReviews are retried, and the container exits at the fifth', async () => {
  assert.match(await endAfter(...Array(4).fill(DENIED)), /^delivered: token/);
  assert.match(await endAfter(...Array(5).fill(DENIED)), /^login-refused: .*TokenReview fails/);
});

test('an attempt lasts long enough for Vault to report a 30 s timeout of the API server', async () => {
  const slow: Reply = [403, 'permission denied', 30];
  assert.match(await endAfter(...Array(99).fill(slow)), /^login-refused: .*TokenReview fails/);
});

test('the refusals of older versions, with other statuses and words, end the pod at once', async () => {
  for (const [reply, expected] of [
    [[500, 'service account name not authorized'], /does not allow the service account web/],
    [[500, 'claim "iss" is invalid'], /another issuer than https:\/\/kubernetes.default.svc:/],
    [[400, 'missing client token'], /auth\/kubernetes is not enabled: /],
  ] as const) {
    assert.match(await endAfter(reply), expected);
  }
});

test('other errors of Vault are retried', async () => {
  const errors: Reply[] = [
    [500, 'internal error'],
    [503, 'Vault is sealed'],
    [429, 'rate limit quota exceeded'],
  ];
  assert.match(await endAfter(...errors), /^delivered: token/);
});

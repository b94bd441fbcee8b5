import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeFiles } from '../../../../src/pod/base/files.ts';
import { pause } from '../../../../src/shared/base/clock.ts';
import type { VaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { virtualPod } from '../../../support/init/virtual-pod.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const LOGGED_IN = {
  auth: { client_token: 'hvs.a', accessor: 'a', lease_duration: 60, renewable: true },
};
const LOGIN = 'auth/kubernetes/login';
const REVOKE = 'auth/token/revoke-self';
const jwt = tokenIssuer().token({ namespace: 'shop', name: 'web' });

/** An init container without a sidecar, whose login takes `loginMs`. */
function aPod(loginMs: number, { files = nodeFiles, role = 'web' } = {}) {
  const clock = virtualClock();
  const requests: string[] = [];
  const vault: VaultClient = {
    async send({ path }) {
      requests.push(path);
      if (path === LOGIN) await pause(clock, loginMs);
      return JSON.stringify(LOGGED_IN);
    },
    close() {},
  };
  const environment = {
    VAULT_ROLE: role,
    VAULT_LOGIN_TOKEN_FILE: new ScratchFolder('stopped').write('token', jwt),
    CREDENTIALS_PATH: new ScratchFolder('stopped').path,
  };
  return { clock, requests, ...virtualPod({ clock, vault, environment, files }) };
}

for (const [what, loginMs, afterMs, requests] of [
  ['revokes the token of a login that is in progress', 1_000, 1_000, [LOGIN, REVOKE]],
  ['waits at most 5 s for that login', 9_000, 5_000, [LOGIN]],
] as const) {
  test(`after SIGTERM, the container ${what}`, async () => {
    const pod = aPod(loginMs);
    await pod.clock.advanceAsync(1);
    pod.stop();
    await pod.clock.advanceAsync(afterMs);
    assert.deepEqual([pod.end(), pod.requests, pod.termination()], [143, requests, undefined]);
  });
}

test('after SIGTERM, a container that waits for a push exits at once', async () => {
  const pod = aPod(0, { role: '' });
  await pod.clock.advanceAsync(1);
  pod.stop();
  await pod.clock.advanceAsync(0);
  assert.deepEqual([pod.end(), pod.requests], [143, []]);
});

test('if SIGTERM arrives while the files are written, the token is revoked instead of reported', async () => {
  const rename: typeof nodeFiles.rename = (...paths) => {
    pod.stop();
    nodeFiles.rename(...paths);
  };
  const pod = aPod(10, { files: { ...nodeFiles, rename } });
  await pod.clock.advanceAsync(10);
  assert.deepEqual([pod.end(), pod.requests, pod.termination()], [143, [LOGIN, REVOKE], undefined]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../src/shared/base/clock.ts';
import { RetryableVaultError } from '../../../src/shared/vault/client/vault-error.ts';
import { virtualPod } from '../../support/init/virtual-pod.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { ModelVault } from '../../support/secrets/model-vault.ts';
import { USER_FILE } from '../../support/secrets/started-pod.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const KV = 'a = secret/data/app#a';
const REVOKE = 'auth/token/revoke-self';

/** An init container without a sidecar, which must succeed within a second. */
async function runInit(
  environment: Record<string, string>,
  prepare?: (vault: ModelVault, clock: ReturnType<typeof virtualClock>) => unknown,
) {
  const volume = new ScratchFolder('unused-token');
  const clock = virtualClock();
  const vault = new ModelVault(clock);
  vault.kv.set('app', { a: 'one' });
  prepare?.(vault, clock);
  const pod = virtualPod({
    clock,
    vault: vault.client,
    environment: { CREDENTIALS_PATH: volume.path, VAULT_SECRETS: KV, ...environment },
    newToken: async () => vault.logIn(),
  });
  await clock.advanceAsync(1_000);
  assert.equal(pod.end(), 0, pod.termination() ?? 'it is still running');
  return { pod, vault, attempts: vault.requests.filter((path) => path === REVOKE).length };
}

test('a token that has only read KV secrets is revoked', async () => {
  const { pod, vault } = await runInit({});
  assert.deepEqual(vault.validTokens(), []);
  assert.match(pod.termination() ?? '', /^delivered: token .* use=none/);
});

for (const [why, environment] of Object.entries({
  'REVOKE_ON_EXIT is false': { REVOKE_ON_EXIT: 'false' },
  'the app gets it as JSON': { WRITE_TOKEN: 'true' },
  'the app gets it in TOKEN_FILE': { TOKEN_FILE: new ScratchFolder('token').file('token') },
  'a sidecar follows': { STATE_PATH: new ScratchFolder('state').path },
  'a secret has a lease': { VAULT_SECRETS: `${KV}\n${USER_FILE}` },
  'a template prints it': {
    VAULT_SECRETS: `${KV}\nt = {{with secret "auth/token/lookup-self"}}{{.Data.id}}{{end}}`,
  },
  'it has a child token': { VAULT_SECRETS: 't = auth/token/create#client_token ttl=1h' },
})) {
  test(`the token is kept if ${why}`, async () => {
    assert.equal((await runInit(environment)).attempts, 0);
  });
}

test("the token is kept if Vault doesn't identify the engine", async () => {
  const { attempts } = await runInit({}, ({ denied }) =>
    denied.add('sys/internal/ui/mounts/secret/data/app'),
  );
  assert.equal(attempts, 0);
});

test('a batch token costs no request', async () => {
  assert.equal((await runInit({}, (vault) => (vault.issuesBatchTokens = true))).attempts, 0);
});

for (const fault of ['failing', 'denied'] as const) {
  test(`a ${fault} revocation is logged, and not repeated`, async () => {
    const { pod, attempts } = await runInit({}, (vault) => vault[fault].add(REVOKE));
    assert.equal(attempts, 1);
    assert.match(pod.saidAt('warn').join(), /could not revoke the unused token/);
  });
}

test('a revocation that gets no answer delays the app by only a second', async () => {
  const { pod } = await runInit({}, ({ client }, clock) => {
    const { send } = client;
    client.send = async (request, { deadlineMs = 60_000 } = {}) => {
      if (request.path !== REVOKE) return send(request);
      await pause(clock, deadlineMs);
      throw new RetryableVaultError('unreachable', request.name, 'timed out');
    };
  });
  assert.match(pod.saidAt('warn').join(), /could not revoke the unused token/);
});

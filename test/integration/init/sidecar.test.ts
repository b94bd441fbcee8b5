import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AppRole, appRoleOn } from '../../support/init/app-role.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { post } from '../../support/init/post.ts';
import type { TokenFile } from '../../support/installation/pod.ts';
import { isRefused } from '../../support/real/admin-client.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { until } from '../../support/until.ts';

/** A native sidecar beside a real Vault that has given it its token. */
async function aSidecar(tokens: { readonly tokenTtl: string; readonly tokenMaxTtl?: string }) {
  await using starting = new AsyncDisposableStack();
  const vault = starting.use(await startOpenBao());
  const approle = await appRoleOn(vault, { roles: ['web'], ...tokens });
  const container = starting.use(
    await InitContainer.listening({
      environment: { VAULT_ROLE_ID: approle.roleId('web'), KEEP_RENEWING: 'true' },
    }),
  );
  const { host, port } = container;
  const ready = () => post({ host, port, path: '/readyz', method: 'GET' });
  assert.deepEqual(await ready(), { status: 503, body: 'waiting for a push' });
  assert.equal(await resultOf(container, approle), 'exchanged');
  const file = () => JSON.parse(container.file('vault-token')) as TokenFile;
  const { clientToken } = file();
  const started = starting.move();
  return {
    vault,
    approle,
    container,
    ready,
    file,
    isGood: async () =>
      !(await isRefused(vault.requestAs(clientToken, 'GET', 'auth/token/lookup-self'), 403)),
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

async function resultOf(container: InitContainer, approle: AppRole): Promise<string> {
  const reply = await container.push(await approle.push('web'));
  return reply.kind === 'answered' ? reply.result : reply.kind;
}

test('S18 a native sidecar renews its token past its first TTL, is ready, accepts no other push, and prints no token', async () => {
  await using rig = await aSidecar({ tokenTtl: '4s' });
  assert.deepEqual(await rig.ready(), { status: 200, body: 'ok' });
  const renewals = () => rig.container.log.filter(({ msg }) => msg === 'renewed the token').length;
  await until('it has renewed the token for more than its TTL', () => renewals() >= 3);
  assert.ok(await rig.isGood());
  assert.deepEqual(await rig.ready(), { status: 200, body: 'ok' });
  assert.equal(await resultOf(rig.container, rig.approle), 'done');
  assert.equal(rig.container.printed.includes(rig.file().clientToken), false);
});

test('after SIGTERM, it revokes the token, and exits with 0', async () => {
  await using rig = await aSidecar({ tokenTtl: '20m' });
  assert.ok(await rig.isGood());
  rig.container.signal('SIGTERM');
  assert.equal(await rig.container.ended(), 0);
  assert.equal(await rig.isGood(), false);
});

test('after SIGTERM while Vault is unavailable, it says that the token stays valid, and exits with 1', async () => {
  await using rig = await aSidecar({ tokenTtl: '20m' });
  await rig.vault[Symbol.asyncDispose]();
  rig.container.signal('SIGTERM');
  assert.equal(await rig.container.ended(), 1);
  assert.ok(rig.container.says(/^could not revoke the token: it stays valid until its TTL ends$/));
});

test('it replaces a token near its max TTL: the file shows the time left, and it exits before the token expires', async () => {
  await using rig = await aSidecar({ tokenTtl: '4s', tokenMaxTtl: '7s' });
  assert.equal(await rig.container.ended(), 3);
  assert.ok(rig.file().leaseDuration < 4, `${rig.file().leaseDuration}`);
  assert.ok(rig.container.says(/^the token cannot be renewed: exiting/));
  assert.equal(rig.container.says(/^the token has expired/), false);
});

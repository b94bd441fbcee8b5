import assert from 'node:assert/strict';
import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Secret } from '../../../src/shared/base/secret.ts';
import { encodePush, type Push } from '../../../src/shared/wire/push.ts';
import { appRoleOn } from '../../support/init/app-role.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { createTestCa } from '../../support/real/test-ca.ts';

const vault = await shared(startOpenBao({ tls: true }));
const approle = await appRoleOn(vault, { roles: ['web', 'other'] });

type Environment = Readonly<Record<string, string>>;

function pinned(environment: Environment = {}): Promise<InitContainer> {
  const pins = { VAULT_ADDR: vault.addr, VAULT_CACERT: vault.caFile, VAULT_APPROLE: 'web' };
  return listening({ ...pins, ...environment });
}

function listening(environment: Environment = {}): Promise<InitContainer> {
  return InitContainer.listening({
    environment: { VAULT_ROLE_ID: approle.roleId('web'), ...environment },
  });
}

/** The push of an old controller, without newer fields. */
function asTheOriginal(push: Push): string {
  const { token, creationTime, ttl, vaultAddr, vaultCAs } = JSON.parse(encodePush(push));
  return JSON.stringify({ token, creationTime, ttl, vaultAddr, vaultCAs });
}

async function resultOf(reply: ReturnType<InitContainer['push']>): Promise<unknown[]> {
  const answer = await reply;
  return answer.kind === 'answered' ? [answer.result, answer.tokenUsed] : [answer.kind];
}

/** The container exchanges this push, or a valid one, and succeeds. */
async function assertServed(container: InitContainer, push?: Push): Promise<void> {
  const reply = container.push(push ?? (await approle.push('web')));
  assert.deepEqual(await resultOf(reply), ['exchanged', true]);
  assert.equal(await container.ended(), 0);
}

interface Looked {
  readonly data: { readonly accessor: string; readonly path: string };
}

test('S21 S24 S27 a container with pins exchanges the token, answers, and writes a valid token and the CA', async () => {
  await using container = await pinned();
  const push = await approle.push('web', { vaultAddr: 'https://elsewhere.example' });
  assert.deepEqual(await container.push(push), {
    kind: 'answered',
    result: 'exchanged',
    reason: '',
    tokenUsed: true,
  });
  assert.equal(await container.ended(), 0);
  assert.deepEqual(container.files(), ['ca.crt', 'vault-token']);
  assert.equal(container.file('ca.crt').trim(), vault.caPem?.trim());
  const token = JSON.parse(container.file('vault-token'));
  assert.deepEqual(Object.keys(token), [
    'clientToken',
    'accessor',
    'leaseDuration',
    'renewable',
    'vaultAddr',
  ]);
  const { data } = await vault.requestAs<Looked>(
    token.clientToken,
    'GET',
    'auth/token/lookup-self',
  );
  assert.deepEqual([data.accessor, data.path], [token.accessor, 'auth/approle/login']);
  const { leaseDuration, renewable, vaultAddr } = token;
  assert.deepEqual([leaseDuration, renewable, vaultAddr], [1_200, true, vault.addr]);
  const written = container.log.find(({ msg }) => msg === 'the credential is written');
  assert.equal(written?.['tokenAccessor'], token.accessor);
});

test('with RETRIEVE_TOKEN=false, it writes a secret_id that can log in', async () => {
  await using container = await pinned({ RETRIEVE_TOKEN: 'false' });
  await assertServed(container);
  assert.deepEqual(container.files(), ['ca.crt', 'vault-secret-id']);
  const { roleId, secretId } = JSON.parse(container.file('vault-secret-id'));
  await vault.request('POST', 'auth/approle/login', { role_id: roleId, secret_id: secretId });
});

test('S23 with UNWRAP_SECRET=false, it writes a wrapping token that it has checked and not used', async () => {
  await using container = await pinned({ RETRIEVE_TOKEN: 'false', UNWRAP_SECRET: 'false' });
  assert.deepEqual(await resultOf(container.push(await approle.push('other'))), [
    'pin-mismatch',
    false,
  ]);
  assert.deepEqual(await resultOf(container.push(await approle.push('web'))), ['exchanged', false]);
  assert.equal(await container.ended(), 0);
  const handedOn = JSON.parse(container.file('vault-wrapped-secret-id'));
  assert.deepEqual([handedOn.roleId, handedOn.ttl], [approle.roleId('web'), 60]);
  await vault.requestAs(handedOn.wrappedSecretId, 'POST', 'sys/wrapping/unwrap');
});

test('S24 without pins, it uses the Vault in the push, as in the original', async () => {
  await using container = await listening();
  assert.ok(container.says(/VAULT_ADDR is not set/));
  const reply = await container.post(asTheOriginal(await approle.push('web')));
  assert.equal(reply.kind === 'answered' && reply.result, 'exchanged');
  assert.equal(await container.ended(), 0);
  assert.equal(container.file('ca.crt'), vault.caPem);
  assert.equal(JSON.parse(container.file('vault-token')).vaultAddr, vault.addr);
});

test('S24 without pins, it uses the mount in the push', async () => {
  const elsewhere = await appRoleOn(vault, { mount: 'team/approle', roles: ['web'] });
  await using container = await listening({ VAULT_ROLE_ID: elsewhere.roleId('web') });
  await assertServed(container, await elsewhere.push('web'));
});

test('S24 it uses the pinned namespace, mount and role, whatever the push says', async (t) => {
  const hasNamespaces = await vault.hasNamespaces();
  if (!hasNamespaces) t.diagnostic('no namespaces on this server: it ignores the pinned one');
  const namespace = hasNamespaces ? { namespace: 'team' } : {};
  const team = await appRoleOn(vault, { ...namespace, mount: 'pods', roles: ['web'] });
  await using container = await pinned({
    VAULT_ROLE_ID: team.roleId('web'),
    VAULT_NAMESPACE: 'team',
    VAULT_APPROLE_MOUNT: 'pods',
  });
  const push = await team.push('web');
  const lies = { appRoleMount: 'approle', vaultNamespace: 'nowhere', role: 'other' };
  await assertServed(container, { ...push, ...lies });
});

test('S24 it sends no login to a Vault whose certificate the pinned CA did not sign', async () => {
  const otherCa = new ScratchFolder('ca').write('ca.crt', (await createTestCa()).caPem);
  await using container = await pinned({ VAULT_CACERT: otherCa });
  const push = await approle.push('web', { wrappingTtlSeconds: 2 });
  const reply = await container.push(push);
  assert.ok(reply.kind === 'answered' && reply.result === 'vault-unreachable');
  assert.match(reply.reason, /certificate/);
  assert.deepEqual(container.files(), []);
});

test('S23 it refuses tokens of another role or purpose without using them, and then serves a valid push', async () => {
  await using container = await pinned();
  const other = await approle.push('other');
  type Wrapped = { wrap_info: { token: string } };
  const wrapTtl = { 'x-vault-wrap-ttl': '60s' };
  const { wrap_info: wrapInfo } = await vault.request<Wrapped>(
    'POST',
    'sys/wrapping/wrap',
    { secret_id: 'false', secret_id_accessor: 'false' },
    wrapTtl,
  );
  for (const token of [other.token, new Secret(wrapInfo.token)]) {
    const answer = await container.push({ ...other, token });
    assert.ok(answer.kind === 'answered' && answer.result === 'pin-mismatch');
    assert.equal(answer.tokenUsed, false);
    await vault.request('POST', 'sys/wrapping/lookup', { token: token.reveal() });
  }
  assert.deepEqual(container.files(), []);
  await assertServed(container);
});

test('S23 it recognises a used, an expired and an invented token, and then serves a valid push', async () => {
  await using container = await pinned();
  const used = await approle.push('web');
  await vault.requestAs(used.token.reveal(), 'POST', 'sys/wrapping/unwrap');
  const revoked = await approle.push('web');
  await vault.request('POST', 'auth/token/revoke', { token: revoked.token.reveal() });
  const invented = { ...used, token: new Secret('hvs.CAESIInventedByNobody') };
  const pushes = [used, revoked, invented].map((push) => resultOf(container.push(push)));
  for (const answer of await Promise.all(pushes)) assert.deepEqual(answer, ['token-gone', false]);
  await assertServed(container);
});

for (const hours of [-1, 1]) {
  test(`S25 it serves a push that was created ${hours} h away by its own clock`, async () => {
    await using container = await pinned();
    const push = await approle.push('web');
    const creationTime = new Date(Date.parse(push.creationTime) + hours * 3_600_000).toISOString();
    await assertServed(container, { ...push, creationTime });
  });
}

test('S21 it reports a refused login with Vault’s reason, and waits for another push', async () => {
  await using container = await pinned({ VAULT_ROLE_ID: 'wrong', VAULT_APPROLE: 'web' });
  const answer = await container.push(await approle.push('web'));
  assert.ok(answer.kind === 'answered' && answer.result === 'login-refused');
  assert.deepEqual([answer.tokenUsed, /invalid role/.test(answer.reason)], [true, true]);
  assert.deepEqual(await resultOf(container.push(await approle.push('web'))), [
    'login-refused',
    true,
  ]);
  assert.deepEqual(container.files(), []);
});

test('S27 it replaces an earlier credential, writes TOKEN_FILE, and keeps CREDENTIALS_MODE', async () => {
  await using container = await pinned({ CREDENTIALS_MODE: '0440' });
  await assertServed(container);
  const before = container.file('vault-token');
  const path = container.credentials;
  const tokenFile = join(path, 'token');
  await using again = await pinned({ CREDENTIALS_PATH: path, TOKEN_FILE: tokenFile });
  await assertServed(again);
  assert.notEqual(container.file('vault-token'), before);
  assert.equal(container.file('token'), JSON.parse(container.file('vault-token')).clientToken);
  assert.equal(statSync(tokenFile).mode & 0o777, 0o444);
});

test('S27 if it cannot write the credential, it says so, revokes the token, and exits with 1', async () => {
  await using container = await pinned();
  mkdirSync(join(container.credentials, 'vault-token'));
  const answer = await container.push(await approle.push('web'));
  assert.ok(answer.kind === 'answered' && answer.result === 'write-failed');
  assert.match(answer.reason, /^cannot write .*vault-token .*: .*\(E(?:ISDIR|NOTEMPTY|EXIST)\)$/);
  assert.equal(await container.ended(), 1);
  assert.deepEqual(container.files().includes('vault-token'), true);
  const revoked = container.log.find(({ msg }) => /^revoked the token/.test(msg));
  const accessor = revoked?.['tokenAccessor'];
  await assert.rejects(
    vault.request('POST', 'auth/token/lookup-accessor', { accessor }),
    /invalid accessor|403|404/,
  );
});

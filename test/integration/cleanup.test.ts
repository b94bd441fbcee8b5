/** The main cases of `cleanup`. The special and the slow ones are in long/claims. */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { roleIdLogin } from '../../src/cli/common/access/roles.ts';
import { TRIAL_ROLE } from '../../src/shared/wire/role-name.ts';
import { type Answer, contentsOf, logIn } from '../support/cleanup.ts';
import { cleanupRig, POLICY, type RunOptions, refusing } from '../support/cleanup-rig.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { faultyProxy } from '../support/servers/faulty-proxy.ts';

const vault = await shared(startOpenBao());
const proxy = await shared(faultyProxy(vault.addr));
const grants = [{ namespaces: ['future'], read: ['secret/shared/mail'], write: [] }];
const {
  issuer,
  token: ownToken,
  write,
  startPod,
  cleanup,
  changesNothing,
} = await cleanupRig(vault, proxy.url, grants);

// All of this has to survive.
for (const name of ['busy', 'idle']) await startPod(name);
const kept = await contentsOf(vault);

afterEach(() => proxy.insteadOf(undefined));

test("it doesn't report success while a role, token or entity is left, and a second run removes them", async () => {
  await startPod('shop');
  proxy.insteadOf(({ method, url }) =>
    method === 'DELETE' || /revoke-accessor|batch-delete/.test(url)
      ? { status: 204, body: '' }
      : undefined,
  );
  const output = await changesNothing('shop --yes');
  assert.match(output, /still has 1 role, 1 token and 2 entities.*\nshop +1 +1 +2\n.*exit 1$/s);
  assert.doesNotMatch(output, /Removed/);

  proxy.insteadOf(undefined);
  assert.match(await cleanup('shop --yes'), /Removed 1 role, 1 token and 2 entities.*\nexit 0$/);
  assert.deepEqual(await contentsOf(vault), kept);
});

test('a VaultSecret keeps its namespace in use, and a cluster without the kind needs no permission', async () => {
  await startPod('syncing');
  const withObject: RunOptions = { arrange: (cluster) => cluster.withVaultSecrets.push('syncing') };
  assert.match(
    await changesNothing('syncing --yes', withObject),
    /VaultSecrets.*: syncing.*exit 1$/s,
  );
  const forbidden = (ofKind?: number): RunOptions => ({
    arrange(cluster) {
      const statuses = { v1: ofKind, vaultsecrets: 403 } as Record<string, number | undefined>;
      cluster.onRequest = (path) => statuses[path.split('/').at(-1) ?? ''];
    },
  });
  assert.match(await changesNothing('syncing --yes', forbidden()), /vaultsecrets.*exit 1$/s);
  assert.match(await cleanup('syncing --yes', forbidden(404)), /Removed 1 role.*exit 0$/s);
});

test("it doesn't report success while a deleted namespace is stuck", async () => {
  for (const name of ['stuck', 'forced']) await startPod(name);
  const arrange: RunOptions['arrange'] = (cluster) => {
    cluster.terminating.push('stuck', 'without-tokens');
    cluster.withPods.push('forced');
  };
  assert.match(
    await changesNothing('--yes', { arrange }),
    /remain valid: forced, stuck\..*exit 1$/s,
  );
  assert.match(await changesNothing('forced --yes', { arrange }), /have pods.*exit 1$/s);
  assert.match(await cleanup('stuck --yes', { arrange }), /Removed 1 role.*exit 0$/s);
  assert.match(await cleanup('--yes'), /Removed 1 role.*exit 0$/s);
  assert.match(await cleanup('stuk --yes'), /^Vault has no .* for stuk in /);
  assert.deepEqual(await contentsOf(vault), kept);
});

test('the role of a doctor that is running or was killed belongs to no namespace', async () => {
  const role = `auth/prod-pods/role/${TRIAL_ROLE}`;
  await write(role, { token_policies: 'prod-own-folder' });
  const output = await changesNothing('--yes');
  await vault.request('DELETE', role);
  assert.match(output, /exit 0$/);
  assert.ok(!output.includes(TRIAL_ROLE), output);
});

test('with two servers, it exits with 2', async () => {
  const variables = { BAO_ADDR: `${proxy.url}/other` };
  assert.match(await changesNothing('--yes', { variables }), /BAO_ADDR differ.*exit 2$/s);
});

test("with OpenBao's variables, its advice names them and OpenBao's CLI", async () => {
  const variables = { VAULT_ADDR: '', BAO_ADDR: proxy.url, BAO_TOKEN: ownToken };
  assert.match(
    await changesNothing('--cluster other', { variables }),
    /BAO_ADDR and BAO_NAMESPACE.*run: bao auth list/,
  );
});

test('it continues if a token is being revoked by someone else', async () => {
  const token = await startPod('shop');
  const { data } = await vault.requestAs<Answer>(token, 'GET', 'auth/token/lookup-self');
  const list = JSON.stringify({ data: { keys: [data['accessor']] } });
  // During a revocation, Vault still lists the token's accessor, and answers like this.
  let isBeingRevoked = false;
  proxy.insteadOf(({ url }) => {
    isBeingRevoked ||= url.includes('revoke-accessor');
    if (url.includes('token/accessors')) return { status: 200, body: list };
    if (url.includes('revoke-accessor')) return refusing(400, 'token not found');
    return isBeingRevoked && url.includes('lookup-accessor')
      ? refusing(403, 'bad token')
      : undefined;
  });
  assert.match(await cleanup('shop --yes'), /Removed 1 role.*\nexit 0$/);
  await write('auth/token/revoke', { token });
  assert.deepEqual(await contentsOf(vault), kept);
});

test('it removes everything under a pagination_limit', async (t) => {
  const policy = POLICY.replace(/("list".*\]) \}/g, '$1, pagination_limit = 2 }');
  const refusal = await write('sys/policies/acl/cleanup', { policy }).then(() => '', String);
  if (refusal.includes('pagination_limit')) return t.skip('only OpenBao has this limit');
  t.after(() => write('sys/policies/acl/cleanup', { policy: POLICY }));
  assert.equal(refusal, '');
  for (let n = 0; n < 5; n += 1) await startPod(`pr-${n}`);
  assert.match(await cleanup('--yes'), /Removed 5 roles, 5 tokens and 10 entities.*exit 0$/s);
  assert.deepEqual(await contentsOf(vault), kept);
});

test("the role for a grant is kept while its namespace doesn't exist yet", async () => {
  const output = await changesNothing('--yes --include-custom-roles');
  assert.match(output, /^Vault has no .*grant in the access file.*: future\..*exit 0$/s);
  assert.doesNotMatch(output, /--include-custom-roles/);
});

test('once that namespace has come and gone, the advice starts with the access file', async () => {
  await startPod('future');
  const output = await changesNothing('--yes');
  assert.match(output, /grant in the access file.*: future\..*#remove-a-namespace.*exit 1$/s);
  assert.doesNotMatch(output, /--include-custom-roles/);
  assert.match(
    await cleanup('future --yes --include-custom-roles'),
    /Removed 1 role.*access file.*: future\..*#create-the-role-again.*exit 0$/s,
  );
});

/** What `apply` creates for a group or a service account, and both logins of one of its pods. */
async function startPodAs(role: string, namespace: string, userClaim = '/kubernetes.io/namespace') {
  const login = { ...roleIdLogin('prod'), user_claim: userClaim };
  await write(`auth/prod-accounts/role/${role}`, login);
  await write('auth/prod-accounts/login', { role, jwt: issuer.token({ namespace }) });
  await logIn(vault, role);
  await write(`auth/prod-pods/role/${role}`, { token_policies: `prod-grants.${role}` });
}

test("a service account's role goes with its namespace, as a custom role", async () => {
  const before = await contentsOf(vault);
  await startPodAs('sa_pay_ledger.v2', 'pay');
  assert.match(await cleanup('--yes'), /sa_pay_ledger\.v2 \(set up for a grant.*: pay\..*exit 1$/s);
  assert.match(await cleanup('--yes --include-custom-roles'), /Removed 1 role, 1 token.*exit 0$/s);
  assert.deepEqual(await contentsOf(vault), before);
});

test("a group, and a living namespace's service account, lose their tokens only after their roles", async () => {
  await startPodAs('group_previews', 'pr-7', '/iss');
  await startPodAs('sa_busy_ledger', 'busy');
  for (const args of ['', 'pr-7', 'previews'])
    assert.match(await changesNothing(`${args} --yes --include-custom-roles`), /exit 0$/);

  for (const role of ['group_previews', 'sa_busy_ledger'])
    await vault.request('DELETE', `auth/prod-pods/role/${role}`);
  assert.match(await changesNothing('pr-7 --yes'), /exit 0$/);
  assert.match(
    await cleanup('--yes'),
    /Removed 0 roles, 2 tokens and 2 entities of 2 deleted roles\.\nexit 0$/,
  );
  const { roles, tokens, entities } = await contentsOf(vault);
  assert.deepEqual([roles, tokens], [['busy', 'idle'], kept.tokens]);
  // All groups share one entity, which stays.
  assert.equal(entities.length, kept.entities.length + 1);
});

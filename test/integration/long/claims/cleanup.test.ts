/** The special cases of `cleanup`, in a Vault that serves two clusters. test/integration/cleanup.test.ts has the main ones. */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { type Answer, contentsOf, logIn, removalOf } from '../../../support/cleanup.ts';
import { type Cluster, cleanupRig, POLICY, refusing } from '../../../support/cleanup-rig.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { startPostgres } from '../../../support/real/postgres.ts';
import { faultyProxy } from '../../../support/servers/faulty-proxy.ts';
import { Administrator, planFor } from '../../../support/setup.ts';

const vault = await shared(startOpenBao());
const proxy = await shared(faultyProxy(vault.addr));
const rig = await cleanupRig(vault, proxy.url);
const { issuer, write, startPod, cleanup, changesNothing } = rig;
const renew = (token: string) => vault.requestAs(token, 'POST', 'auth/token/renew-self');
await new Administrator(vault).setsUp({ ...planFor(vault, issuer, 'preprod'), folder: 'preprod' });

// All of this has to survive every test.
for (const name of ['busy', 'idle']) await startPod(name);
await startPod('shop', 'preprod');
await logIn(vault, 'not_a_namespace');
await write('auth/token/create', { meta: { role_name: 'shop' } });
await write('auth/prod-accounts/role/previews', {
  role_type: 'jwt',
  bound_audiences: 'kubernetes-vault',
  user_claim: '/kubernetes.io/serviceaccount/name',
  user_claim_json_pointer: true,
});
await write('auth/prod-accounts/login', {
  role: 'previews',
  jwt: issuer.token({ namespace: 'shop', name: 'preview' }),
});
const person = (await write('identity/entity', { name: 'person' })).data['id'];
async function addAlias(mount: string, name: string): Promise<void> {
  const { accessor } = (await vault.request<Answer>('GET', `sys/auth/${mount}`)).data;
  await write('identity/entity-alias', { name, canonical_id: person, mount_accessor: accessor });
}
await addAlias('preprod-accounts', 'person');
const kept = await contentsOf(vault);

afterEach(async () => {
  proxy.insteadOf(undefined);
  assert.match(await cleanup('--yes --include-custom-roles'), /exit 0$/);
  assert.deepEqual(await contentsOf(vault), kept);
});

test('20 deleted namespaces are listed, and removed only after a confirmation', async () => {
  for (let n = 0; n < 20; n += 1) await startPod(`pr-${n}`);
  const listed = await changesNothing('--dry-run --yes');
  assert.equal(listed.match(/^pr-\d+ +1 +1 +2$/gm)?.length, 20, listed);
  assert.match(
    listed,
    quoting('src/cli/cleanup/report.ts', 'drops its database users', /.*\nexit 0$/),
  );
  for (const input of ['', 'n\n', 'yesterday\n'])
    assert.match(
      await changesNothing('', { input }),
      quoting('src/cli/cleanup/run-cleanup.ts', 'not confirmed', /.*exit 1$/s),
    );
  assert.match(
    await cleanup('', { input: 'y\n' }),
    removalOf({ roles: 20, tokens: 20, entities: 40, namespaces: 20 }, /\nexit 0$/),
  );
  assert.match(
    await changesNothing(''),
    quoting('src/cli/cleanup/run-cleanup.ts', /^/, 'Vault has no', / .*\nexit 0$/),
  );
});

test('only a named namespace is removed, even if it exists, with the entities of its earlier roles', async () => {
  await startPod('shop-eu');
  const before = await contentsOf(vault);
  await startPod('shop');
  await vault.request('DELETE', 'auth/prod-pods/role/shop');
  await startPod('shop');
  await cleanup('shop --yes', { arrange: ({ namespaces }) => namespaces.push('shop') });
  assert.deepEqual(await contentsOf(vault), before);
});

test('an entity that has another login only loses its alias', async () => {
  await addAlias('prod-accounts', 'shop');
  await startPod('shop');
  await cleanup('shop --yes');
  assert.deepEqual(await contentsOf(vault), kept);
});

test('roles that a person has created or changed need their own confirmation', async () => {
  const changes = {
    'shop.ledger': {},
    granted: { token_policies: 'prod-own-folder,prod-grants.granted' },
    other: { token_policies: 'other' },
    bound: { token_bound_cidrs: '127.0.0.0/8' },
    shorter: { token_period: '1h' },
  };
  for (const [role, change] of Object.entries(changes)) {
    await logIn(vault, role);
    await write(`auth/prod-pods/role/${role}`, change);
  }
  const before = await contentsOf(vault);
  for (const args of ['--yes', '']) {
    await startPod('shop');
    assert.match(
      await cleanup(args, { input: 'n\ny\n' }),
      quoting('src/cli/cleanup/report.ts', 'custom roles remain', /.*\nexit 1$/),
    );
    assert.deepEqual(await contentsOf(vault), before);
  }
  assert.match(await cleanup('bound --yes --include-custom-roles'), /Removed 1 role.*\nexit 0$/);
  assert.match(await cleanup('', { input: 'y\ny\n' }), /Removed 4 roles.*\n.*granted.*\nexit 0$/);
});

test('entities that a person has changed need that confirmation too, even without a role', async () => {
  const entityOf = async (namespace: string) => {
    const login = { role: 'role-id', jwt: issuer.token({ namespace }) };
    return (await write('auth/prod-accounts/login', login)).auth.entity_id;
  };
  for (const [name, value] of Object.entries({ disabled: true, policies: 'a', metadata: 'a=b' }))
    await write(`identity/entity/id/${await entityOf(name)}`, { [name]: value });
  await write('identity/group', { member_entity_ids: [await entityOf('member')] });
  assert.match(
    await changesNothing('--yes'),
    quoting(
      ['src/cli/cleanup/inventory.ts', 'src/cli/cleanup/report.ts'],
      'blocks its logins',
      /.*/,
      'custom roles remain',
      /.*exit 1$/s,
    ),
  );
  await assert.rejects(entityOf('disabled'), { status: 403 });
});

test("a database user that Vault can't drop is reported until it is gone", async () => {
  await using postgres = await startPostgres();
  await write('sys/mounts/eu/database', { type: 'database' });
  await write('eu/database/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${postgres.port}/postgres`,
    allowed_roles: 'web',
    ...postgres.admin,
  });
  await write('eu/database/roles/web', {
    db_name: 'shop',
    creation_statements: 'CREATE USER "{{name}}"',
    revocation_statements: 'DROP USER IF EXISTS "{{name}}"',
  });
  const path = 'eu/database/creds/web';
  const policy = `path "${path}" { capabilities = ["read"] }`;
  await write('sys/policies/acl/prod-own-folder', { policy });
  const leaseOf = async (token: string) =>
    (await vault.requestAs<{ lease_id: string }>(token, 'GET', path)).lease_id;
  await leaseOf(vault.rootToken);
  await leaseOf(await startPod('blog'));
  assert.match(await cleanup('--yes'), /Removed .*\nexit 0$/);

  const lease = await leaseOf(await startPod('shop'));
  const listed = (code: number) => new RegExp(`:\n  ${lease}\nTo revoke.*\nexit ${code}$`);
  await postgres.run(`ALTER USER admin NOLOGIN;
    SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'admin';`);
  assert.match(await cleanup('--yes'), listed(1));
  assert.match(await cleanup('--yes'), listed(0));
  await startPod('blog');
  assert.match(await cleanup('--yes'), listed(0));

  await postgres.run('ALTER USER admin LOGIN;');
  const revoke = 'path "sys/leases/revoke/*" { capabilities = ["update"] }';
  await write('sys/policies/acl/cleanup', { policy: POLICY + revoke });
  const administrator = new Administrator(vault, 'vault', { VAULT_TOKEN: rig.token });
  await administrator.types(`vault lease revoke -sync ${lease}`);
  await write('sys/policies/acl/cleanup', { policy: POLICY });
  assert.match(
    await cleanup('--yes'),
    quoting('src/cli/cleanup/run-cleanup.ts', /^/, 'Vault has no', / .*\nexit 0$/),
  );
});

test('nothing is removed for a namespace with pods, a pattern, or the wrong cluster', async () => {
  await startPod('shop');
  assert.match(
    await changesNothing('shop busy --yes'),
    quoting('src/cli/cleanup/cluster.ts', 'have pods', /.*: busy\..*exit 1$/s),
  );
  for (const name of ["'sh*'", "''", 'shop.ledger'])
    assert.match(await changesNothing(`${name} --yes`), /exit 2$/);
  assert.match(
    await changesNothing('--cluster preprod --yes'),
    quoting('src/cli/cleanup/installation.ts', 'has not created', /.*exit 1$/s),
  );
  const arrange = (cluster: Cluster) => (cluster.uid = 'uid-of-pro');
  assert.match(
    await changesNothing('shop --yes', { arrange }),
    quoting('src/cli/cleanup/installation.ts', 'has not created', /.*exit 1$/s),
  );
});

test('neither an error of the API server nor a partial list counts as gone', async () => {
  await startPod('shop');
  for (const failing of ['namespaces/kube-system', 'namespaces', 'pods', 'namespaces/shop/pods']) {
    for (const status of [403, 404, 500]) {
      const onRequest = (path: string) => (path === failing ? status : undefined);
      const arrange = (cluster: Cluster) => (cluster.onRequest = onRequest);
      assert.match(await changesNothing('--yes', { arrange }), /exit 1$/);
    }
  }
  const arrange = (cluster: Cluster) => (cluster.namespaces = ['busy']);
  assert.match(
    await changesNothing('--yes', { arrange }),
    quoting('src/cli/cleanup/cluster.ts', 'list of namespaces is incomplete'),
  );
});

test('a namespace that gets a pod during the run keeps its role and its token', async () => {
  const token = await startPod('shop');
  await startPod('blog');
  const arrange = (cluster: Cluster) => {
    cluster.onRequest = (path) =>
      void (path === 'namespaces/shop/pods' && cluster.withPods.push('shop'));
  };
  assert.match(
    await cleanup('--yes', { arrange }),
    quoting(
      'src/cli/cleanup/run-cleanup.ts',
      'Removed',
      / 1 role.*/,
      'came into use',
      /.*: shop\..*exit 1$/s,
    ),
  );
  await renew(token);
});

test('a namespace that gets a pod after its role is deleted keeps its tokens', async () => {
  await startPod('shop');
  const arrange = ({ withPods }: Cluster) =>
    proxy.insteadOf(({ method }) => void (method === 'DELETE' && withPods.push('shop')));
  assert.match(
    await cleanup('--yes', { arrange }),
    removalOf({ roles: 1, tokens: 0, entities: 0, namespaces: 1 }, /.*exit 1$/s),
  );
});

test('a token that appears after the listing is revoked too, and one that has expired is no error', async () => {
  await startPod('shop');
  // The first listing ends when its second page repeats the first.
  const lists = Array(2).fill({ status: 200, body: '{"data": {"keys": ["expired"]}}' });
  proxy.insteadOf(({ url }) => (url.includes('token/accessors') ? lists.pop() : undefined));
  assert.match(await cleanup('--yes'), /Found 1 role, 0 tokens.*Removed 1 role, 1 token.*exit 0$/s);
});

for (const step of [/^DELETE .*role\/shop/, /revoke-accessor/, /batch-delete/]) {
  test(`a run that has stopped at ${step} can be repeated`, async () => {
    for (const name of ['blog', 'shop']) await startPod(name);
    proxy.insteadOf(({ method, url }) =>
      step.test(`${method} ${url}`) ? refusing(403, 'permission denied') : undefined,
    );
    assert.match(
      await cleanup('--yes'),
      quoting('src/cli/cleanup/run-cleanup.ts', 'removal is incomplete', /.*\nexit 1$/),
    );
    proxy.insteadOf(undefined);
    assert.match(await cleanup('--yes'), /exit 0$/);
    assert.deepEqual(await contentsOf(vault), kept);
  });
}

test('it waits for a rate limit, and reports its progress meanwhile', async () => {
  await startPod('shop');
  const refusals = Array.from({ length: 6 }, () => refusing(429, 'rate limit quota exceeded'));
  proxy.insteadOf(({ method }) => (method === 'DELETE' ? refusals.pop() : undefined));
  assert.match(
    await cleanup('--yes'),
    quoting('src/cli/cleanup/removal.ts', 'deleting roles', /: 0 of 1\n.*exit 0$/s),
  );
});

test('a missing permission is reported before the first change', async () => {
  await startPod('shop');
  await write('sys/policies/acl/cleanup', { policy: POLICY.replace(/.*revoke-accessor.*/, '') });
  const [real, dry] = [await changesNothing('--yes'), await changesNothing('--dry-run')];
  await write('sys/policies/acl/cleanup', { policy: POLICY });
  assert.match(
    real,
    quoting(
      ['src/cli/cleanup/installation.ts', 'src/cli/cleanup/run-cleanup.ts'],
      'permissions:',
      /\n {2}path "auth\/token\/revoke-accessor".*\n/,
      'Nothing was changed',
    ),
  );
  assert.match(dry, /exit 0$/);
});

/** `cleanup --all`, with the manual's policies. The guide itself, with a real database, is in long/claims. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { type Answer, contentsOf, logIn } from '../support/cleanup.ts';
import { cleanupRig, POLICY, POLICY_FOR_ALL, refusing } from '../support/cleanup-rig.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { faultyProxy } from '../support/servers/faulty-proxy.ts';
import { Administrator, kvOn, planFor } from '../support/setup.ts';

const vault = await shared(startOpenBao());
const proxy = await shared(faultyProxy(vault.addr));
const { issuer, write, startPod, cleanup } = await cleanupRig(vault, proxy.url);
const administrator = new Administrator(vault);

const DESTROY = '--all --yes --destroy-secrets --destroy-database-roles';
const [SAFE, UNSAFE] = [/ safe to reuse\.\nexit 0$/, /not safe to reuse.*exit 1$/s];
const asRoot = { variables: { VAULT_TOKEN: vault.rootToken } };

const rule = (path: string, capability = 'read') =>
  `path "${path}" { capabilities = ["${capability}"] }\n`;
const putPolicy = (name: string, policy: string) => write(`sys/policies/acl/${name}`, { policy });
const put = (path: string) => write(`secret/data/${path}`, { data: { value: 'hunter2' } });
const putDatabaseRole = (name: string) =>
  write(`database/roles/${name}`, { db_name: 'main', creation_statements: 'SELECT 1' });
const setUp = (more: Partial<SetupPlan> = {}, flags = '') =>
  administrator.setsUp({ ...planFor(vault, issuer), databaseRoles: ['database'], ...more }, flags);

/** Returns those of the paths at which Vault has something. */
async function existing(...paths: string[]): Promise<string[]> {
  const found = paths.map((path) =>
    vault.request('GET', path).then(
      () => [path],
      (error) => (error.status === 404 ? [] : Promise.reject(error)),
    ),
  );
  return (await Promise.all(found)).flat();
}

async function assertKept(...paths: string[]): Promise<void> {
  assert.deepEqual(await existing(...paths), paths);
}

async function assertGone(...paths: string[]): Promise<void> {
  assert.deepEqual(await existing(...paths), []);
}

/** Writes something that would change the result of later tests. */
async function writeFor(t: TestContext, path: string, body: object): Promise<void> {
  await write(path, body);
  t.after(() => vault.request('DELETE', path));
}

async function addRulesFor(t: TestContext, name: string, rules: string): Promise<void> {
  const { policy } = (await vault.request<Answer>('GET', `sys/policies/acl/${name}`)).data;
  await putPolicy(name, `${String(policy)}\n${rules}`);
  t.after(() => putPolicy(name, String(policy)));
}

const { accessor } = (await vault.request<Answer>('GET', 'sys/auth/prod-pods')).data;
const ROLE = `{{identity.entity.aliases.${String(accessor)}.metadata.role_name}}`;

await putPolicy('cleanup', POLICY + POLICY_FOR_ALL);
await putPolicy(
  'admin',
  rule('secret/*') + rule('database/*') + rule('sys/policies/acl/*', 'update'),
);
await write('sys/mounts/database', { type: 'database' });
await write('sys/auth/kubernetes', { type: 'kubernetes' });
await setUp();
await startPod('busy');

test('each kind is removed only when it is requested and confirmed', async () => {
  const neighbours = ['shop-eu/db', 'shops/db', 'busy/shop/db', 'shop'].map((one) => `apps/${one}`);
  const own = [
    'shop/db',
    'shop/db/replica',
    'shop/a/b/c',
    'shop/two%20words',
    'shop.ledger/db',
  ].map((one) => `apps/${one}`);
  for (const path of [...own, ...neighbours]) await put(path);
  await vault.request('DELETE', 'secret/data/apps/shop/db');
  for (const name of ['shop.web', 'shop-eu.web', 'shop']) await putDatabaseRole(name);
  await putPolicy(
    'shop-developers',
    rule('secret/data/apps/shop/*') + rule('secret/metadata/apps/shop/*', 'list'),
  );
  await putPolicy('not-shop', rule('secret/data/apps/shop/*', 'deny'));
  const others = await contentsOf(vault);
  await startPod('shop');
  await logIn(vault, 'shop.ledger');
  const all = await contentsOf(vault);
  const metadataOf = (paths: string[]) => paths.map((path) => `secret/metadata/${path}`);
  const [secrets, role, policy] = [
    metadataOf(own),
    'database/roles/shop.web',
    'sys/policies/acl/shop-developers',
  ];

  const listed = await cleanup(`shop ${DESTROY} --dry-run`);
  assert.match(
    listed,
    /^shop +2 +2 +3\n\n1 policy:\n {2}shop-developers\n\n1 database role:\n {2}database\/roles\/shop\.web\n\n5 secrets:\n/m,
  );
  assert.match(listed, UNSAFE);
  assert.match(await cleanup('shop --all --destroy-secrets --destroy-database-roles'), UNSAFE);
  assert.deepEqual(await contentsOf(vault), all);
  await assertKept(policy, role, ...secrets);

  assert.match(
    await cleanup('shop --all --yes'),
    /not safe.*--destroy-database-roles.*--destroy-secrets.*exit 1$/s,
  );
  assert.deepEqual(await contentsOf(vault), others);
  await assertGone(policy);
  await assertKept(role, ...secrets);

  assert.match(
    await cleanup('shop --all --destroy-secrets --destroy-database-roles', { input: 'n\ny\n' }),
    UNSAFE,
  );
  await assertGone(...secrets);
  await assertKept(role);

  assert.match(await cleanup(`shop ${DESTROY}`), SAFE);
  await assertGone(role);
  await assertKept(
    ...metadataOf(neighbours),
    'database/roles/shop-eu.web',
    'database/roles/shop',
    'sys/policies/acl/not-shop',
  );
});

test('the new flags require --all, a name, and a namespace without pods', async () => {
  await put('apps/busy/db');
  for (const args of ['--all', 'busy --destroy-secrets', 'busy --destroy-database-roles'])
    assert.match(await cleanup(`${args} --yes`), /require.*exit 2$/s);
  assert.match(await cleanup(`busy ${DESTROY}`), /have pods.*exit 1$/s);
  assert.match(await cleanup('busy --all --dry-run'), /secret\/apps\/busy\/db\n.*exit 1$/s);
  await assertKept('secret/data/apps/busy/db');
});

test('grants keep the name unsafe until they have left the file', async () => {
  await setUp({
    grants: [
      { namespaces: ['pay'], read: ['secret/shared/mail'], write: [] },
      {
        namespaces: ['busy'],
        read: ['secret/apps/pay/api', 'database/creds/pay.reports'],
        write: [],
      },
    ],
  });
  for (const path of ['apps/pay/api', 'apps/pay/db', 'shared/mail']) await put(path);
  await putDatabaseRole('pay.reports');
  const policy = 'sys/policies/acl/prod-grants.pay';
  const { data } = await vault.request<Answer>('GET', policy);
  await write(policy, { policy: `${String(data['policy'])}\n${rule('secret/data/added')}` });
  const granted = ['secret/metadata/apps/pay/api', 'database/roles/pay.reports', policy];

  const output = await cleanup(`pay ${DESTROY}`);
  assert.match(output, /secret\/apps\/pay\/api \(kept: .*prod-grants\.busy\)/);
  assert.match(output, /not safe.*access file.*prod-grants\.busy, prod-grants\.pay.*exit 1$/s);
  await assertKept(...granted);
  await assertGone('secret/metadata/apps/pay/db');

  await setUp();
  assert.match(await cleanup(`pay ${DESTROY}`), SAFE);
  await assertGone(...granted);
  await assertKept('secret/data/shared/mail');
});

test('a secret that the access file copies into namespaces is kept', async () => {
  await put('apps/certs/wildcard');
  const secrets = { tls: { from: 'secret/apps/certs/wildcard', namespaces: ['*'] } };
  await setUp({ realSecrets: true, secrets });
  const output = await cleanup(`certs ${DESTROY}`);
  assert.match(output, /wildcard \(kept: .*prod-writer\).*from the access file.*exit 1$/s);
  await setUp();
  assert.match(await cleanup(`certs ${DESTROY}`), SAFE);
});

test("a service account's roles and policies go, except for a grant that is still in the file", async () => {
  const grant = {
    namespaces: ['bank', 'busy'],
    serviceAccounts: ['ledger'],
    read: ['secret/private/ledger'],
    write: [],
  };
  const partsOf = (role: string) => [
    `sys/policies/acl/prod-grants.${role}`,
    `sys/policies/acl/prod-role-id.${role}`,
    `auth/prod-accounts/role/${role}`,
    `auth/prod-pods/role/${role}`,
  ];
  const [policy = '', ...rest] = partsOf('sa_bank_ledger');
  await setUp({ grants: [grant] });
  await put('apps/bank/db');
  await write('auth/prod-accounts/login', {
    role: 'sa_bank_ledger',
    jwt: issuer.token({ namespace: 'bank', name: 'ledger' }),
  });
  const token = await logIn(vault, 'sa_bank_ledger');

  assert.match(
    await cleanup(`bank ${DESTROY}`),
    /Removed 1 role, 1 token and 2 entities.*access file.*prod-grants\.sa_bank_ledger.*exit 1$/s,
  );
  await assertGone('secret/metadata/apps/bank/db', ...rest);
  await assertKept(policy, ...partsOf('sa_busy_ledger'));
  await assert.rejects(vault.requestAs(token, 'GET', 'auth/token/lookup-self'), { status: 403 });

  // The script can't see pods, so it keeps the roles of former service accounts.
  await setUp({ grants: [grant] });
  await setUp();
  assert.match(await cleanup(`bank ${DESTROY}`), SAFE);
  await assertGone(policy, ...rest);
});

test('nothing of a group goes with one of its namespaces, or with a namespace whose paths it reads', async (t) => {
  const group = {
    name: 'previews',
    namespaces: ['pr-*', 'demo'],
    folder: 'previews/web',
    read: ['database/creds/pr-7.web', 'secret/apps/previews/*'],
    write: [],
  };
  await put('apps/previews/web/app');
  await putDatabaseRole('pr-7.web');
  await setUp({ groups: [group] });
  t.after(() => setUp());
  await put('previews/web/app');
  await write('auth/prod-accounts/login', {
    role: 'group_previews',
    jwt: issuer.token({ namespace: 'pr-8' }),
  });
  await logIn(vault, 'group_previews');
  const before = await contentsOf(vault);

  assert.match(await cleanup(`pr-8 ${DESTROY}`), /group previews stay.* safe to reuse\.\nexit 0$/s);
  assert.match(
    await cleanup(`demo ${DESTROY}`),
    /Remove the name from the group previews.*exit 1$/s,
  );
  for (const name of ['pr-7', 'previews'])
    assert.match(
      await cleanup(`${name} ${DESTROY}`),
      /through the policy prod-grants\.group_previews.*exit 1$/s,
    );
  assert.deepEqual(await contentsOf(vault), before);
  await assertKept(
    'secret/data/previews/web/app',
    'secret/data/apps/previews/web/app',
    'database/roles/pr-7.web',
    'auth/prod-accounts/role/group_previews',
    'sys/policies/acl/prod-grants.group_previews',
    'sys/policies/acl/prod-role-id.group_previews',
  );
});

test("the caller's own access doesn't make a secret shared", async (t) => {
  await addRulesFor(t, 'cleanup', rule('secret/data/*'));
  await put('apps/solo/db');
  assert.match(await cleanup(`solo ${DESTROY}`), SAFE);
  await assertGone('secret/metadata/apps/solo/db');
});

test("a policy for only the team's folder is kept while another workload has it", async (t) => {
  const paths = ['sys/policies/acl/reads-mail', 'secret/metadata/apps/mail/api'];
  await putPolicy('reads-mail', rule('secret/data/apps/mail/api'));
  await put('apps/mail/api');
  const keeps = async (holder: RegExp) => {
    assert.match(
      await cleanup(`mail ${DESTROY}`),
      new RegExp(`attached to ${holder.source}.*exit 1$`, 's'),
    );
    await assertKept(...paths);
  };
  await t.test('through a role', async (t) => {
    const account = {
      bound_service_account_names: 'web',
      bound_service_account_namespaces: 'busy',
    };
    await writeFor(t, 'auth/kubernetes/role/web', { ...account, token_policies: 'reads-mail' });
    await keeps(/auth\/kubernetes\/role\/web/);
  });
  await t.test("through its entity's group", async (t) => {
    const { data } = await vault.requestAs<Answer>(
      await logIn(vault, 'busy'),
      'GET',
      'auth/token/lookup-self',
    );
    await writeFor(t, 'identity/group/name/mailers', {
      policies: 'reads-mail',
      member_entity_ids: [data['entity_id']],
    });
    await keeps(/identity\/entity/);
  });
  assert.match(await cleanup(`mail ${DESTROY}`), SAFE);
  await assertGone(...paths);
});

test('whatever another policy may read is kept', async (t) => {
  const secret = 'secret/metadata/apps/news/db';
  await put('apps/news/db');
  const readers = {
    'a wide rule': rule('secret/+/apps/*'),
    JSON: JSON.stringify({ path: { 'secret/data/apps/n*': { capabilities: ['read'] } } }),
    'an unknown template': rule('secret/data/apps/{{identity.entity.metadata.team}}/*'),
    'an escape that the parser lacks': rule('secret/data/apps/\\x6eews/*'),
  };
  for (const [name, policy] of Object.entries(readers)) {
    await t.test(name, async (t) => {
      await writeFor(t, 'sys/policies/acl/reader', { policy });
      assert.match(
        await cleanup(`news ${DESTROY}`),
        /news\/db \(kept: .*not safe.* reader.*exit 1$/s,
      );
      await assertKept(secret);
    });
  }
  await t.test('a rule for all namespaces', async (t) => {
    await addRulesFor(t, 'prod-own-folder', rule('secret/data/apps/news/db'));
    assert.match(await cleanup(`news ${DESTROY}`), /through prod-own-folder.*exit 1$/s);
    await assertKept(secret);
  });
  await t.test("an administrator's policy that a pod has", async (t) => {
    await writeFor(t, 'auth/prod-pods/role/busy.backup', { token_policies: 'admin' });
    assert.match(await cleanup(`news ${DESTROY}`), /through admin.*exit 1$/s);
    await assertKept(secret);
  });
  for (const denied of ['sys/policies/acl/admin', 'auth/kubernetes/role']) {
    await t.test(`${denied}, which the caller can't read`, async (t) => {
      proxy.insteadOf(({ url }) =>
        url.includes(denied) ? refusing(403, 'permission denied') : undefined,
      );
      t.after(() => proxy.insteadOf(undefined));
      assert.match(
        await cleanup(`news ${DESTROY}`),
        new RegExp(`may not \\w+ ${denied}.*exit 1$`, 's'),
      );
      await assertKept(secret);
    });
  }
});

test('a reader or a pod that appears during the run stops the destruction', async (t) => {
  const secret = 'secret/metadata/apps/late/db';
  await put('apps/late/db');
  await startPod('late');
  const withPod = await cleanup(`late ${DESTROY}`, {
    arrange: (cluster) => {
      cluster.onRequest = (path) =>
        void (path === 'namespaces/late/pods' && cluster.withPods.push('late'));
    },
  });
  assert.match(withPod, /have pods.*exit 1$/s);
  await assertKept(secret);

  await writeFor(t, 'sys/policies/acl/reader', { policy: rule('secret/data/apps/*') });
  let isHidden = true;
  proxy.insteadOf(({ method, url }) => {
    isHidden &&= method !== 'DELETE';
    return isHidden && url.endsWith('acl/reader')
      ? { status: 404, body: '{"errors":[]}' }
      : undefined;
  });
  t.after(() => proxy.insteadOf(undefined));
  assert.match(
    await cleanup(`late ${DESTROY}`),
    /^ {2}secret\/apps\/late\/db\n.*through reader.*exit 1$/ms,
  );
  await assertKept(secret);
});

test('rules and roles that it cannot remove keep the name unsafe, even without secrets', async (t) => {
  const cases = {
    'sys/policies/acl/two-teams': {
      policy: rule('secret/data/apps/ads/*', 'update') + rule('secret/data/apps/busy/*', 'update'),
    },
    'auth/kubernetes/role/old': {
      bound_service_account_names: 'web',
      bound_service_account_namespaces: 'ads',
    },
  };
  for (const [path, body] of Object.entries(cases)) {
    await t.test(path, async (t) => {
      await writeFor(t, path, body);
      assert.match(await cleanup(`ads ${DESTROY}`), UNSAFE);
      await assertKept(path);
    });
  }
  await t.test('a templated rule for another kind of engine', async (t) => {
    await addRulesFor(t, 'prod-own-folder', rule(`pki/issue/${ROLE}`, 'update'));
    assert.match(await cleanup(`ads ${DESTROY}`), /pki\/issue\/ads.*exit 1$/s);
  });
  assert.match(await cleanup(`ads ${DESTROY}`), SAFE);
});

test('it searches every layout and both versions of KV, and leaves what a namespace with a longer name owns', async (t) => {
  await kvOn(vault, 'team/kv', 1);
  const paths = [`team/kv/${ROLE}/prod/*`, `team/kv/${ROLE}/prod`, `secret/data/old/${ROLE}-*`];
  await addRulesFor(t, 'prod-own-folder', paths.map((path) => rule(path)).join(''));
  const own = [
    'team/kv/web/prod',
    'team/kv/web/prod/a/db',
    'team/kv/web.api/prod/db',
    'secret/data/old/web-db',
  ];
  const others = [
    'team/kv/web/dev/db',
    'team/kv/web/production',
    'team/kv/web.example.com/prod/tls',
    'team/kv/busy/prod',
    'secret/data/old/web-eu-db',
  ];
  for (const path of [...own, ...others]) await write(path, { data: { value: 'hunter2' } });
  assert.match(await cleanup(`web ${DESTROY}`), /may not list team\/kv\/.*exit 1$/s);
  await logIn(vault, 'web.api');
  assert.match(await cleanup(`web ${DESTROY}`, asRoot), /web-eu-db \(kept.*exit 1$/s);
  await assertGone(...own);
  await assertKept(...others);
});

test("a namespace whose folder contains the others' earlier folders takes none of their secrets", async (t) => {
  await addRulesFor(t, 'prod-own-folder', rule(`secret/data/${ROLE}/*`));
  await put('apps/quiet/db');
  await writeFor(t, 'sys/policies/acl/quiet-developers', {
    policy: rule('secret/data/apps/quiet/*'),
  });
  assert.match(await cleanup(`apps ${DESTROY}`, asRoot), UNSAFE);
  await assertKept('secret/data/apps/quiet/db', 'sys/policies/acl/quiet-developers');
});

test('without permission to delete a secret, it stops before its first change', async (t) => {
  await put('apps/locked/db');
  await startPod('locked');
  await addRulesFor(t, 'cleanup', rule('secret/metadata/apps/locked/db', 'list'));
  assert.match(
    await cleanup(`locked ${DESTROY}`),
    /locked\/db".*"delete".*Nothing was changed\.\nexit 1$/s,
  );
  await assertKept('auth/prod-pods/role/locked');
});

test('what a second cluster shares is kept, unless its readers are ignored', async () => {
  const staging = { ...planFor(vault, issuer, 'staging'), databaseRoles: ['database'] };
  await new Administrator(vault).setsUp({
    ...staging,
    namespaces: ['blog'],
    shareFoldersWith: ['prod'],
  });
  for (const name of ['blog', 'wiki']) await put(`apps/${name}/db`);
  await putDatabaseRole('blog.web');
  await putPolicy('blog-developers', rule('secret/data/apps/blog/*'));
  const token = await logIn(vault, 'blog', 'staging');
  const paths = [
    'secret/metadata/apps/blog/db',
    'database/roles/blog.web',
    'sys/policies/acl/blog-developers',
  ];
  assert.match(await cleanup(`blog ${DESTROY}`), /through staging-own-folder.*exit 1$/s);
  await assertKept(...paths);
  // The second cluster doesn't serve this namespace.
  assert.match(await cleanup(`wiki ${DESTROY}`), SAFE);

  assert.match(await cleanup(`blog ${DESTROY} --ignore-readers staging-own-folder`), SAFE);
  await assertGone(...paths);
  await vault.requestAs(token, 'POST', 'auth/token/renew-self');
});

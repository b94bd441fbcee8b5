/** Types "Remove a namespace" into a Vault that the real script has set up, and then gives the name to another team. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { rolePlaceholder } from '../../../../src/shared/vault/policy-templates.ts';
import { type Answer, clusterFor, logIn } from '../../../support/cleanup.ts';
import { commandsIn, commandsOfSteps, sectionOf } from '../../../support/docs/markdown.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBaoPersistent } from '../../../support/real/openbao.ts';
import { CREATE_SHOP, type Login, startPostgres } from '../../../support/real/postgres.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const PAGE = readFileSync(new URL('../../../../docs/how-to/access.md', import.meta.url), 'utf8');
/** Leaves out the command that needs a whole cluster, and answers the questions of `cleanup`. */
const [SNAPSHOT = '', CLEANUP = ''] = commandsOfSteps(sectionOf(PAGE, 'Remove a namespace')).map(
  (block) => block.replace(/^kubectl .*\n/gm, '').replace(/^kubernetes-vault cleanup/m, 'yes | $&'),
);
const DATABASE_PAGE = readFileSync(
  new URL('../../../../docs/how-to/database.md', import.meta.url),
  'utf8',
);

const [DENIED, MISSING] = [{ status: 403 }, { status: 404 }];
const OTHERS = ['billing', 'shop-eu', 'shop-eu.shop', 'shops', 'workshop'];
const SECRETS = ['db', 'db/replica', 'a/b/c', 'two%20words', 'deleted'].map(
  (name) => `apps/shop/${name}`,
);
const LEDGER = 'apps/shop.ledger/db';

for (const hasList of [false, true]) {
  test(`a namespace is removed ${hasList ? 'with' : 'without'} a list of namespaces`, async (t) => {
    await using vault = await startOpenBaoPersistent();
    await using database = await startPostgres();
    const administrator = new Administrator(vault, 'vault', {
      PGHOST: '127.0.0.1',
      PGPORT: String(database.port),
      PGDATABASE: 'postgres',
      PGUSER: database.superuser.username,
      PGPASSWORD: database.superuser.password,
    });
    using _ = await clusterFor(administrator);
    const put = (path: string) => vault.request('POST', `secret/data/${path}`, { data: { path } });
    const read = (token: string, path: string) =>
      vault.requestAs(token, 'GET', `secret/data/${path}`);
    const renew = (token: string) => vault.requestAs(token, 'POST', 'auth/token/renew-self');
    const issuer = tokenIssuer();
    const planWith = (...shop: string[]): SetupPlan => ({
      ...planFor(vault, issuer),
      ...(hasList && { namespaces: [...shop, 'billing', 'shop-*', 'shops', 'workshop'] }),
      databaseRoles: ['database'],
      grants: [
        {
          namespaces: [...shop, 'shop-eu'],
          read: ['secret/shared/mail', 'secret/apps/shops/*'],
          write: [],
        },
        ...shop.map(() => ({ namespaces: ['billing'], read: ['secret/apps/shop/db'], write: [] })),
      ],
    });

    await kvOn(vault);
    await database.run(`${CREATE_SHOP} CREATE USER web;`);
    await administrator.types(`${commandsIn(sectionOf(DATABASE_PAGE, 'Connect Vault to the database'))}
      vault write database/config/shop allowed_roles='*'
      vault write database/static-roles/shop.fixed db_name=shop username=web rotation_period=24h
      vault write database/roles/shop db_name=shop creation_statements='SELECT 1'
      vault write database/roles/shop-eu.web db_name=shop creation_statements="CREATE USER \\"{{name}}\\" PASSWORD '{{password}}'"`);
    await new Administrator(vault).setsUp({
      ...planFor(vault, issuer, 'preprod'),
      folder: 'preprod',
    });
    await administrator.setsUp(planWith('shop'));
    await administrator.types(commandsIn(sectionOf(PAGE, 'Write a Vault policy for developers')));
    // This makes the role `shop` the team's too. Its name is the start of the neighbour's.
    const { data: mount } = await vault.request<Answer>('GET', 'sys/auth/prod-pods');
    await administrator.types(`{ vault policy read prod-own-folder
      echo 'path "database/creds/${rolePlaceholder(String(mount['accessor']))}" { capabilities = ["read"] }'
      } | vault policy write prod-own-folder -`);
    const userOf = async (token: string, role: string) =>
      (await vault.requestAs<{ data: Login }>(token, 'GET', `database/${role}`)).data;
    const kept = ['shared/mail', 'apps/shop', ...OTHERS.map((role) => `apps/${role}/db`)];
    for (const path of [...SECRETS, LEDGER, ...kept]) await put(path).then(() => put(path));
    await vault.request('DELETE', 'secret/data/apps/shop/deleted');
    await administrator.types(`{ vault policy read prod-grants.shop
      echo 'path "secret/data/added" { capabilities = ["read"] }'; } | vault policy write prod-grants.shop -`);
    const developer = await administrator.types(
      'vault token create -field=token -policy=shop-developers',
    );
    const [pod, ledger] = [await logIn(vault, 'shop'), await logIn(vault, 'shop.ledger')];
    const inOtherCluster = await logIn(vault, 'shop', 'preprod');
    const others = new Map<string, string>();
    for (const role of OTHERS) others.set(role, await logIn(vault, role));
    for (const token of [pod, developer]) {
      for (const path of SECRETS) await read(token, `${path}?version=1`);
    }

    const neighbour = await userOf(others.get('shop-eu') ?? '', 'creds/shop-eu.web');
    const users = [
      await userOf(pod, 'creds/shop.web'),
      await userOf(vault.rootToken, 'creds/shop.web'),
    ];
    for (const user of users) await database.query(user, 'SELECT id FROM orders', 1);

    await administrator.types(SNAPSHOT);
    if (hasList) {
      const refusal = await administrator.setsUp(planWith()).then(() => '', String);
      await administrator.types(`yes | ${/kubernetes-vault cleanup .*/.exec(refusal)?.[0]}`);
    }
    await administrator.setsUp(planWith());
    const output = await administrator.types(CLEANUP);

    await t.test('there is a snapshot, and the name is reported as safe', () => {
      assert.ok(statSync(administrator.folder.file('before-removing-shop.snap')).size > 0);
      assert.match(
        output,
        quoting('src/cli/cleanup/departure.ts', 'The name is', / /, 'safe to reuse'),
      );
    });

    await t.test('its roles and its grants are gone', async () => {
      const roles = await vault.request<Answer>('GET', 'auth/prod-pods/role?list=true');
      assert.deepEqual(roles.data, { keys: OTHERS });
      await assert.rejects(vault.request('GET', 'sys/policies/acl/prod-grants.shop'), MISSING);
    });

    const [newPod, newLedger] = [await logIn(vault, 'shop'), await logIn(vault, 'shop.ledger')];

    await t.test("the next team can't read any version of the old secrets", async () => {
      for (const query of ['', '?version=1', '?version=2']) {
        for (const path of SECRETS) await assert.rejects(read(newPod, path + query), MISSING);
        await assert.rejects(read(newLedger, LEDGER + query), MISSING);
      }
      await assert.rejects(read(newPod, 'shared/mail'), DENIED);
    });

    await t.test("neither team can use the old team's database roles", async () => {
      for (const role of ['creds/shop', 'creds/shop.web', 'static-creds/shop.fixed'])
        await assert.rejects(userOf(newPod, role), /unknown role/);
      for (const user of users)
        await assert.rejects(database.query(user, 'SELECT 1', 1), /authentication failed/);
      await database.query(neighbour, 'SELECT 1', 1);
    });

    await t.test("old tokens neither renew nor read the next team's secret", async () => {
      await put('apps/shop/db');
      await read(newPod, 'apps/shop/db');
      for (const token of [pod, ledger]) await assert.rejects(renew(token), DENIED);
      for (const token of [pod, developer])
        await assert.rejects(read(token, 'apps/shop/db'), DENIED);
    });

    await t.test(
      'other namespaces and clusters keep their tokens, secrets and grants',
      async () => {
        for (const token of [inOtherCluster, ...others.values()]) await renew(token);
        for (const [role, token] of others) await read(token, `apps/${role}/db?version=1`);
        for (const path of kept) await read(vault.rootToken, path);
        await read(others.get('shop-eu') ?? '', 'shared/mail');
      },
    );
  });
}

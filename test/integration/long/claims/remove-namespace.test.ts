/** Types "Remove a namespace" into a Vault that the real script has set up, and then gives the name to another team. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { type Answer, clusterFor, logIn } from '../../../support/cleanup.ts';
import { blocksIn, commandsIn, sectionOf } from '../../../support/docs/markdown.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBaoPersistent } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const PAGE = readFileSync(new URL('../../../../docs/how-to/access.md', import.meta.url), 'utf8');
const [VARIABLES = ''] = blocksIn(sectionOf(PAGE, 'Remove a namespace'), 'sh');
/** Leaves out the two commands that need a whole cluster, and answers the question of `cleanup`. */
const commandsOf = (heading: string): string =>
  commandsIn(sectionOf(PAGE, heading))
    .replace(/^(kubectl|kubernetes-vault uses) .*\n/gm, '')
    .replace(/^kubernetes-vault cleanup/m, 'echo y | $&');

const [DENIED, MISSING] = [{ status: 403 }, { status: 404 }];
const OTHERS = ['billing', 'shop-eu', 'shop-eu.shop', 'shops', 'workshop'];
const SECRETS = ['db', 'db/replica', 'a/b/c', 'two%20words', 'deleted'].map(
  (name) => `apps/shop/${name}`,
);
const LEDGER = 'apps/shop.ledger/db';

for (const hasList of [false, true]) {
  test(`a namespace is removed ${hasList ? 'with' : 'without'} a list of namespaces`, async (t) => {
    await using vault = await startOpenBaoPersistent();
    const administrator = new Administrator(vault);
    using _ = await clusterFor(administrator);
    const follow = (heading: string, variables = '') =>
      administrator.types(`${VARIABLES}${variables}\n${commandsOf(heading)}`);
    const put = (path: string) => vault.request('POST', `secret/data/${path}`, { data: { path } });
    const read = (token: string, path: string) =>
      vault.requestAs(token, 'GET', `secret/data/${path}`);
    const renew = (token: string) => vault.requestAs(token, 'POST', 'auth/token/renew-self');
    const issuer = tokenIssuer();
    const planWith = (...shop: string[]): SetupPlan => ({
      ...planFor(vault, issuer),
      ...(hasList && { namespaces: [...shop, 'billing', 'shop-*', 'shops', 'workshop'] }),
      shareFoldersWith: ['preprod'],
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
    await new Administrator(vault).setsUp(planFor(vault, issuer, 'preprod'));
    await administrator.setsUp(planWith('shop'));
    await follow('Write a Vault policy for developers');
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

    const readers = await follow('1. Check who else reads the folder');
    await follow('2. Take a snapshot');
    await follow('3. Delete the namespace, its roles and its tokens');
    const repeated = await follow('3. Delete the namespace, its roles and its tokens');
    await administrator.setsUp(planWith());
    await follow('4. Remove its grants');
    await follow('5. Destroy its secrets');
    await follow('5. Destroy its secrets', 'FOLDER=secret/apps/shop.ledger');

    await t.test('the first steps show who else reads the folder, and save a snapshot', () => {
      assert.deepEqual(readers.match(/^[^:\n]+/gm), [
        'preprod-own-folder',
        'prod-grants.billing',
        'prod-own-folder',
        'shop-developers',
      ]);
      assert.ok(statSync(administrator.folder.file('before-removing-shop.snap')).size > 0);
    });

    await t.test('its roles and its grants are gone', async () => {
      const roles = await vault.request<Answer>('GET', 'auth/prod-pods/role?list=true');
      assert.deepEqual(roles.data, { keys: OTHERS });
      await assert.rejects(vault.request('GET', 'sys/policies/acl/prod-grants.shop'), MISSING);
      assert.match(
        repeated,
        quoting('src/cli/cleanup/run-cleanup.ts', /^/, 'Vault has no roles, tokens or entities'),
      );
    });

    const [newPod, newLedger] = [await logIn(vault, 'shop'), await logIn(vault, 'shop.ledger')];

    await t.test("the next team can't read any version of the old secrets", async () => {
      for (const query of ['', '?version=1', '?version=2']) {
        for (const path of SECRETS) await assert.rejects(read(newPod, path + query), MISSING);
        await assert.rejects(read(newLedger, LEDGER + query), MISSING);
      }
      await assert.rejects(read(newPod, 'shared/mail'), DENIED);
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

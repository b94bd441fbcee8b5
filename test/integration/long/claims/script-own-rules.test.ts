/** The administrator's own rules in the policies are neither lost nor left behind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POLICY_MARKER } from '../../../../src/cli/common/access/marks.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { quoting } from '../../../support/quoting.ts';
import { Administrator, kvOn } from '../../../support/setup.ts';
import { adviceIn, formatting, granting, setupRig, WITH_FILE } from '../../../support/setup-rig.ts';

const { vault, planOf, read, write, policy, writePolicy, refusal, restore } = await setupRig();
await write('sys/mounts/transit', { type: 'transit' });

const { grants } = granting('secret/payments/*');
const current = (administrator: Administrator, plan: SetupPlan) => administrator.setsUp(plan);
const stored = (objects: string, values?: string) => (administrator: Administrator) =>
  restore(administrator, objects, values);
/** A stored setup has the name of its version, which the checksum of its values covers. */
const nameOf = (start: string, topic: string) => (start === 'current' ? `current-${topic}` : start);

const rule = (path: string, ...capabilities: string[]) =>
  `path "${path}" { capabilities = ${JSON.stringify(capabilities).replaceAll(',', ', ')} }`;

test('a formatted policy, or one with other rights on the folder, is put back, and has no earlier folder', async () => {
  const administrator = new Administrator(vault);
  const plan = planOf('edited');
  await administrator.setsUp(plan);
  const name = 'edited-own-folder';
  const original = await policy(name);
  await writePolicy(name, original.replace('["read"]', '["read", "update"]'));
  await administrator.setsUp(plan);
  assert.equal(await policy(name), original);
  await administrator.types(formatting('edited-own-folder'));
  await writePolicy(name, (await policy(name)).replace('" {', '"\n{').replaceAll('\n', '\r\n'));
  await administrator.setsUp(plan);
  assert.equal((await policy(name)).trim(), original.trim());
});

test('a rule that was added above the marker stops the script, and is kept once it is below', async () => {
  const administrator = new Administrator(vault, 'vault');
  const plan = planOf('above');
  await administrator.setsUp(plan);
  const text = await policy('above-controllers');
  const own = 'path "auth/approle/role/web/secret-id" { capabilities = ["update"] }';
  await writePolicy('above-controllers', `${own}\n${text}`);
  const message = await refusal(() => administrator.setsUp(plan));
  assert.ok(message.includes(`from the policy above-controllers:\n  ${own}\nDelete them`), message);
  await writePolicy('above-controllers', `${text}\n${own}`);
  await administrator.setsUp(plan);
  assert.ok((await policy('above-controllers')).includes(own));
});

test('a policy that has lost its marker stops the script, and the removal names it', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('bare', { grants }));
  const path = 'sys/policies/acl/bare-grants.shop';
  const bare = String((await read(path))['policy']).replace(/^#.*\n/gm, '');
  await write(path, { policy: bare });
  const message = await refusal(() => administrator.setsUp(planOf('bare')));
  assert.match(
    message,
    quoting(
      'src/cli/common/configure/policies.ts',
      /^/,
      'The policy',
      / bare-grants.shop /,
      "doesn't have the comment",
    ),
  );
  assert.ok(message.endsWith(`\n${POLICY_MARKER}\n`));
  await write(path, { policy: `${bare}\n${POLICY_MARKER}` });
  await administrator.setsUp(planOf('bare'));
  await assert.rejects(read(path), { status: 404 });

  await write(path, { policy: bare });
  const printed = await administrator.removes(planOf('bare'));
  assert.doesNotMatch(printed, quoting('src/cli/setup/run-script.ts', 'nothing left'));
  await administrator.types(adviceIn(printed));
  await assert.rejects(read(path), { status: 404 });
});

for (const [start, setUp] of Object.entries({ alpha6: stored('alpha.6-grants'), current })) {
  test(`after ${start}, a rule that restricts stops the script until it is below the marker`, async () => {
    const [administrator, name] = [new Administrator(vault), nameOf(start, 'deny')];
    const plan = planOf(name, { grants }, WITH_FILE);
    await setUp(administrator, plan);
    const [, folder] = /^path "(.*)\*"/m.exec(await policy(`${name}-own-folder`)) ?? [];
    for (const [suffix, own] of [
      ['grants.shop', 'path "secret/data/payments/master" { capabilities = ["deny"] }'],
      ['grants.shop', 'path "secret/data/payments/a#b" { capabilities = [] }'],
      ['own-folder', `path "${folder}admin/*" { capabilities = ["deny"] }`],
      ['own-role-id', `path "auth/${name}-pods/role/guests/role-id" { capabilities = ["deny"] }`],
      ['controllers', 'path "secret/metadata/payments/master" { capabilities = ["deny"] }'],
    ] as const) {
      const text = await policy(`${name}-${suffix}`);
      const put = (changed: string) => writePolicy(`${name}-${suffix}`, changed);
      await put(`${own}\n${text}`);
      assert.ok((await refusal(() => administrator.setsUp(plan))).includes(`  ${own}\n`), own);
      await put(`${text}${own}\n`);
    }
    await administrator.setsUp(plan);
    assert.match(await policy(`${name}-grants.shop`), /"deny"/);
  });
}

test('the controllers’ right to list the leases of a grant goes with that grant', async () => {
  const administrator = new Administrator(vault);
  const outsideKv = [{ namespaces: ['shop'], read: ['transit/keys/a'], write: [] }];
  await administrator.setsUp(planOf('leases', { grants: outsideKv }, WITH_FILE));
  assert.match(await policy('leases-controllers'), /sys\/leases/);
  await administrator.setsUp(planOf('leases', {}, WITH_FILE));
  assert.doesNotMatch(await policy('leases-controllers'), /sys\/leases/);
});

test('a rule that narrows a wider one stops the script, and a grant inside another can be taken away', async (t) => {
  const administrator = new Administrator(vault);
  const wide = { namespaces: ['shop'], read: ['secret/payments/*'], write: ['transit/keys/*'] };
  const inner = { ...wide, read: ['secret/payments/card', 'transit/keys/a', 'transit/*'] };
  const plan = planOf('narrow', { grants: [wide] }, WITH_FILE);
  await administrator.setsUp({ ...plan, grants: [wide, inner] });
  const ownFolder = await policy('narrow-own-folder');
  const [, folder = ''] = /^path "(.*)\/\*"/m.exec(ownFolder) ?? [];
  await writePolicy('narrow-own-folder', ownFolder + rule(`${folder}/drafts/*`, 'read', 'update'));

  const above = (added: string) => (text: string) => `${added}\n${text}`;
  for (const [name, suffix, edit] of [
    ['list', 'grants.shop', above(rule('secret/data/payments/master', 'list'))],
    ['keys/release', 'grants.shop', above(rule('transit/keys/release', 'read'))],
    ['drafts/final', 'grants.shop', above(rule('secret/data/narrow/shop/drafts/final', 'read'))],
    ['drafts/old', 'own-folder', above(rule(`${folder}/drafts/old`, 'read'))],
    ['guests', 'controllers', above(rule('auth/narrow-pods/role/guests/secret-id', 'read'))],
    ['"list"', 'own-folder', (text: string) => text.replace('"read"', '"list"')],
    [
      'max_wrapping_ttl',
      'controllers',
      (text: string) => text.replace('"1s"', '"1s"\n  max_wrapping_ttl = "5m"'),
    ],
  ] as const) {
    const text = await policy(`narrow-${suffix}`);
    await writePolicy(`narrow-${suffix}`, edit(text));
    await t.test(`${name} in ${suffix}`, async () => {
      const message = await refusal(() => administrator.setsUp(plan, '--dry-run'));
      assert.match(message, new RegExp(`policy narrow-${suffix}:\n  path .*${name}.*\nDelete`));
    });
    await writePolicy(`narrow-${suffix}`, text);
  }
  await administrator.setsUp(plan);
  assert.doesNotMatch(await policy('narrow-grants.shop'), /card|keys\/a|transit\/\*/);
});

test('the script stops before a deny below the marker is left behind by the paths that it limits', async (t) => {
  await kvOn(vault, 'aging', 1);
  const administrator = new Administrator(vault);
  let plan = planOf('stale', { kv: 'aging', ...granting('aging/pay/*') }, WITH_FILE);
  await administrator.setsUp(plan);
  const folder = async () => /^path "(.*)\/\*"/m.exec(await policy('stale-own-folder'))?.[1];

  const check = (name: string, suffix: string, path: string, change: () => unknown) =>
    t.test(name, async () => {
      const [own] = (await policy(`stale-${suffix}`)).split(POLICY_MARKER);
      await writePolicy(`stale-${suffix}`, `${own}${POLICY_MARKER}\n${rule(path, 'deny')}\n`);
      await change();
      const message = await refusal(() => administrator.setsUp(plan, '--as-given=folder'));
      assert.ok(message.includes(`  stale-${suffix}: ${rule(path, 'deny')}\n`), message);
      await administrator.setsUp(plan, '--rules-checked --as-given=folder');
    });
  const moveTo = (folder: string) => {
    plan = { ...plan, folder };
  };
  await check('a new folder', 'own-folder', `${await folder()}/admin/*`, () => moveTo('second'));
  await check('in another policy', 'grants.shop', 'aging/second/shop/key', () => moveTo('third'));
  await check('a new accessor', 'own-folder', `${await folder()}/admin/*`, () =>
    vault.request('DELETE', 'sys/auth/stale-pods'),
  );
  await check('KV version 2', 'grants.shop', 'aging/pay/master', () =>
    vault.request('POST', 'sys/mounts/aging/tune', { options: { version: '2' } }),
  );
  await check('a moved grant', 'grants.shop', 'aging/data/pay/master', () => {
    plan = { ...plan, ...granting('aging/payments/*') };
  });

  // A grant that only goes away opens nothing.
  const denied = rule('aging/data/payments/master', 'deny');
  await writePolicy('stale-grants.shop', `${await policy('stale-grants.shop')}\n${denied}`);
  await administrator.setsUp({ ...plan, grants: [] });
});

test('a deny can be written for a mount that has no accessor yet, as the stop says', async () => {
  const [administrator, plan] = [new Administrator(vault), planOf('accessor')];
  await administrator.setsUp(plan);
  const name = 'accessor-own-folder';
  const denyFor = (text: string) =>
    `${/^(?: {2}> )?(path ".*)\*"/m.exec(text)?.[1]}admin/*" { capabilities = ["deny"] }\n`;
  const first = await policy(name);
  await writePolicy(name, first + denyFor(first));
  await vault.request('DELETE', 'sys/auth/accessor-pods');

  const message = await refusal(() => administrator.setsUp(plan));
  assert.match(
    message,
    quoting('src/cli/common/configure/policies.ts', 'can have the same placeholder'),
  );
  await writePolicy(name, first + denyFor(message));
  await administrator.setsUp(plan, '--rules-checked');
  const last = await policy(name);
  assert.ok(last.endsWith(denyFor(last)), last);
});

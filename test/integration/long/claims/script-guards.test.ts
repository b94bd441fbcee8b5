/** The script takes nothing away and opens nothing unless its input says so, also over what earlier versions have stored. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { invocationOf } from '../../../../src/cli/common/access/invocation.ts';
import { mountMark, POLICY_MARKER } from '../../../../src/cli/common/access/marks.ts';
import type { SetupCommand } from '../../../../src/cli/common/access/options/options.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { removalScript, setupScript } from '../../../../src/cli/setup/script.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { restoreSetup, storedText } from '../../../support/stored.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
await kvOn(vault);
await vault.request('POST', 'sys/mounts/transit', { type: 'transit' });

const grants = [{ namespaces: ['shop'], read: ['secret/payments/*'], write: [] }];
const WITH_FILE = { filename: 'access.yaml' };

function planOf(
  name: string,
  changes: Partial<SetupPlan> = {},
  flags: SetupCommand = {},
): SetupPlan {
  return {
    ...planFor(vault, cluster, name),
    folder: name,
    ...changes,
    invocation: invocationOf(flags, {}),
  };
}

const policy = async (name: string) =>
  (await vault.request<{ data: { policy: string } }>('GET', `sys/policies/acl/${name}`)).data
    .policy;

const writePolicy = (name: string, text: string) =>
  vault.request('PUT', `sys/policies/acl/${name}`, { policy: text });

/** Returns the message of a run that stops before it has announced a change. */
async function refusal(run: Promise<string>): Promise<string> {
  const { stdout, stderr } = await run.then(assert.fail, (error) => error);
  assert.equal(stdout, '');
  return stderr;
}

/** Returns a function that restores what an earlier script stored, in Vault and as values.yaml. */
function stored(objects: string, values = objects) {
  return async (administrator: Administrator): Promise<void> => {
    await restoreSetup(vault, cluster, objects);
    administrator.folder.write('values.yaml', storedText(`setup/${values}.values.yaml`));
  };
}

const current = (administrator: Administrator, plan: SetupPlan) => administrator.setsUp(plan);
/** A stored setup has the name of its version, which the checksum of its values covers. */
const nameOf = (start: string, topic: string) => (start === 'current' ? `current-${topic}` : start);

for (const [start, setUp] of Object.entries({ alpha6: stored('alpha.6-grants'), current })) {
  test(`after ${start}, a run without the access file stops, and a file without grants takes them away`, async () => {
    const [administrator, name] = [new Administrator(vault), nameOf(start, 'file')];
    await setUp(administrator, planOf(name, { grants }, WITH_FILE));
    const message = await refusal(new Administrator(vault).setsUp(planOf(name)));
    assert.match(message, start === 'current' ? /setup -f access.yaml\n/ : /setup -f YOUR_/);
    await administrator.setsUp(planOf(name, {}, WITH_FILE));
    await assert.rejects(policy(`${name}-grants.shop`), { status: 404 });
  });

  test(`after ${start}, a rule that restricts stops the script until it is below the marker`, async () => {
    const [administrator, name] = [new Administrator(vault), nameOf(start, 'deny')];
    const plan = planOf(name, { grants }, WITH_FILE);
    await setUp(administrator, plan);
    const [, folder] = /^path "(.*)\*"/m.exec(await policy(`${name}-own-folder`)) ?? [];
    for (const [suffix, rule] of [
      ['grants.shop', 'path "secret/data/payments/master" { capabilities = ["deny"] }'],
      ['grants.shop', 'path "secret/data/payments/a#b" { capabilities = [] }'],
      ['own-folder', `path "${folder}admin/*" { capabilities = ["deny"] }`],
      ['own-role-id', `path "auth/${name}-pods/role/guests/role-id" { capabilities = ["deny"] }`],
      ['controllers', 'path "secret/metadata/payments/master" { capabilities = ["deny"] }'],
    ] as const) {
      const text = await policy(`${name}-${suffix}`);
      const write = (changed: string) => writePolicy(`${name}-${suffix}`, changed);
      await write(`${rule}\n${text}`);
      assert.ok((await refusal(administrator.setsUp(plan))).includes(`  ${rule}\n`), rule);
      await write(`${text}${rule}\n`);
    }
    await administrator.setsUp(plan);
    assert.match(await policy(`${name}-grants.shop`), /"deny"/);
  });
}

for (const [start, setUp] of Object.entries({
  alpha5: stored('alpha.5'),
  alpha6: stored('alpha.6', 'alpha.6-registry'),
  current,
})) {
  test(`after ${start}, the files of values stay with their cluster, their registry and their owners`, async () => {
    const [administrator, name] = [new Administrator(vault), nameOf(start, 'values')];
    const registry = { registry: 'registry.example' };
    const plan = planOf(name, registry, registry);
    await setUp(administrator, plan);
    assert.match(
      await refusal(administrator.setsUp(planOf('staging'))),
      new RegExp(
        `${quoting('src/cli/setup/script/values.sh', 'is for the cluster').source} ${name},`,
      ),
    );
    assert.match(
      await refusal(administrator.setsUp(planOf(name))),
      /setup --registry registry.example\n/,
    );
    // A values.yaml of alpha5 has no checksum. One that would lose a line counts as edited, and stays as it is.
    const shown = await administrator.setsUp(planOf(name), '--as-given --dry-run');
    assert.equal(
      quoting(
        'src/cli/setup/script/changes.sh',
        /^/,
        'Would',
        / write values.yaml,.*< +imageRegistry/ms,
      ).test(shown),
      start !== 'alpha5',
    );

    await administrator.setsUp(plan);
    assert.deepEqual(administrator.values(), administrator.values('values.setup.yaml'));
    assert.equal(administrator.values().injection.fromVault, true);
    await administrator.types(
      String.raw`sed -i "s/'/\"/g; s/$/\r/; 1i ---" values.setup.yaml; echo 'replicas: 5' >>values.own.yaml`,
    );
    assert.equal(await administrator.setsUp(plan, '--dry-run'), '');
  });
}

test('beside an edited values.yaml, a new address is shown and applied, and a limit is not lifted unasked', async () => {
  const administrator = new Administrator(vault);
  const plan = planOf('alpha6');
  await stored('alpha.6')(administrator);
  await administrator.types(
    `sed -i "s/- '[*]'/- shop/; s/fromVault: true/fromVault: false/" values.yaml`,
  );
  assert.match(
    await refusal(administrator.setsUp(plan)),
    /: namespaceRoles.namespaces injection.fromVault\n/,
  );

  administrator.folder.write(
    'values.yaml',
    `${storedText('setup/alpha.6.values.yaml')}replicas: 5\n`,
  );
  const moved = { ...plan, vault: { ...plan.vault, addressForPods: 'https://moved' } };
  assert.match(await administrator.setsUp(moved, '--dry-run'), /> +addr: https:\/\/moved/);
  assert.match(await administrator.setsUp(moved), /-f values.yaml -f values.setup.yaml\n$/);
  assert.equal(administrator.values('values.setup.yaml').vault.addr, 'https://moved');
  assert.equal(administrator.values().replicas, 5);
  assert.ok(!existsSync(administrator.folder.file('values.own.yaml')));
});

test('a folder that overlaps another cluster’s gets a warning', async () => {
  await new Administrator(vault).setsUp(planOf('inner', { folder: 'apps/prod' }));
  for (const [folder, overlaps] of Object.entries({
    apps: true,
    'apps/prod/eu': true,
    'apps/production': false,
    'apps/x-{namespace}': false,
  })) {
    const printed = await new Administrator(vault).setsUp(
      planOf('outer', { folder }),
      '--dry-run 2>&1',
    );
    assert.equal(
      quoting(
        'src/cli/setup/script/folders.sh',
        /^/m,
        'Warning: ',
        /.*/,
        'the cluster',
        / inner/,
      ).test(printed),
      overlaps,
      folder,
    );
  }
});

test('the controllers’ right to list the leases of a grant goes with that grant', async () => {
  const administrator = new Administrator(vault);
  const outsideKv = [{ namespaces: ['shop'], read: ['transit/keys/a'], write: [] }];
  await administrator.setsUp(planOf('leases', { grants: outsideKv }, WITH_FILE));
  assert.match(await policy('leases-controllers'), /sys\/leases/);
  await administrator.setsUp(planOf('leases', {}, WITH_FILE));
  assert.doesNotMatch(await policy('leases-controllers'), /sys\/leases/);
});

const rule = (path: string, ...capabilities: string[]) =>
  `path "${path}" { capabilities = ${JSON.stringify(capabilities).replaceAll(',', ', ')} }`;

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
      const message = await refusal(administrator.setsUp(plan, '--dry-run'));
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
  const granted = (path: string) => ({
    grants: [{ namespaces: ['shop'], read: [path], write: [] }],
  });
  let plan = planOf('stale', { kv: 'aging', ...granted('aging/pay/*') }, WITH_FILE);
  await administrator.setsUp(plan);
  const folder = async () => /^path "(.*)\/\*"/m.exec(await policy('stale-own-folder'))?.[1];

  const check = (name: string, suffix: string, path: string, change: () => unknown) =>
    t.test(name, async () => {
      const [own] = (await policy(`stale-${suffix}`)).split(POLICY_MARKER);
      await writePolicy(`stale-${suffix}`, `${own}${POLICY_MARKER}\n${rule(path, 'deny')}\n`);
      await change();
      const message = await refusal(administrator.setsUp(plan));
      assert.ok(message.includes(`  stale-${suffix}: ${rule(path, 'deny')}\n`), message);
      await administrator.setsUp(plan, '--rules-checked');
    });
  const moveTo = async (folder: string) => {
    plan = { ...plan, folder };
    for (const mount of ['accounts', 'pods'])
      await vault.request('POST', `sys/auth/stale-${mount}/tune`, { description: mountMark(plan) });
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
    plan = { ...plan, ...granted('aging/payments/*') };
  });

  // A grant that only goes away opens nothing.
  const denied = rule('aging/data/payments/master', 'deny');
  await writePolicy('stale-grants.shop', `${await policy('stale-grants.shop')}\n${denied}`);
  await administrator.setsUp({ ...plan, grants: [] });
});

const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';

for (const [start, setUp] of Object.entries({
  alpha6: stored('alpha.6', 'alpha.6-tls'),
  current,
})) {
  test(`after ${start}, a shell without Vault’s variables does not take the CA or the server name away`, async () => {
    const administrator = new Administrator(vault);
    const bare = planOf(nameOf(start, 'tls'));
    const withTls = (changes: object) => ({ ...bare, vault: { ...bare.vault, ...changes } });
    await setUp(administrator, withTls({ ca: PEM, serverName: 'vault.example' }));
    // Vault remembers them for a run in another directory. In the format of alpha.6, only values.yaml has them.
    const next = start === 'current' ? new Administrator(vault) : administrator;
    assert.match(await refusal(next.setsUp(bare)), /had VAULT_CACERT and VAULT_TLS_SERVER_NAME,/);
    assert.match(await refusal(next.setsUp(withTls({ ca: PEM }))), /had VAULT_TLS_SERVER_NAME,/);

    await next.setsUp(withTls({ addressForPods: 'http://vault' }), '--dry-run');
    const flags = { podVaultCacert: 'public', podVaultServerName: 'vault.vault' };
    await next.setsUp(planOf(nameOf(start, 'tls'), {}, flags), '--dry-run');
    await next.setsUp(bare, '--as-given');
    assert.equal(await next.setsUp(bare, '--dry-run'), '');
  });
}

test('a shell without VAULT_NAMESPACE does not move the setup to the root namespace', async (t) => {
  if (!(await vault.hasNamespaces())) return t.skip('this Vault has no namespaces');
  await vault.request('POST', 'sys/namespaces/team', {});
  await kvOn(vault, 'secret', 2, { 'x-vault-namespace': 'team' });
  const [administrator, plan] = [new Administrator(vault), planOf('nested')];
  await administrator.setsUp({ ...plan, vault: { ...plan.vault, namespace: 'team' } });
  assert.match(await refusal(administrator.setsUp(plan)), /had VAULT_NAMESPACE,/);
});

test('the address of an agent does not lead the script to another Vault', async () => {
  const other = createServer((_, response) => response.writeHead(403).end()).listen(0, '127.0.0.1');
  await once(other, 'listening');
  using _ = { [Symbol.dispose]: () => other.close().closeAllConnections() };
  const address = `http://127.0.0.1:${(other.address() as AddressInfo).port}`;
  const variables = { VAULT_AGENT_ADDR: address, BAO_AGENT_ADDR: address };
  await new Administrator(vault, 'vault', variables).setsUp(planOf('agent'));
  assert.ok(await policy('agent-controllers'));
});

test('a limit that is later added to values.yaml gets a warning until it is in values.own.yaml', async () => {
  const [administrator, plan] = [new Administrator(vault), planOf('later')];
  await administrator.setsUp(plan);
  const warnedOf = async (values: string, changes: Partial<SetupPlan> = {}) => {
    administrator.folder.write('values.yaml', values);
    const printed = await administrator.setsUp({ ...plan, ...changes }, '--dry-run 2>&1');
    return /^Warning: .* values.yaml: (.*)/m.exec(printed)?.[1];
  };
  const limits = `watchNamespace: shop # only this one
namespaceRoles: { namespaces: [shop, blog] }
injection:
    renew: true
    enabled: false
`;
  assert.equal(await warnedOf('replicas: 5\n'), undefined);
  assert.equal(
    await warnedOf(limits),
    'watchNamespace namespaceRoles.namespaces injection.enabled',
  );
  administrator.folder.write(
    'values.own.yaml',
    'watchNamespace: shop\ninjection: {enabled: false}',
  );
  assert.equal(await warnedOf(limits, { namespaces: ['shop', 'ci'] }), 'namespaceRoles.namespaces');
  assert.equal(await warnedOf(limits, { namespaces: ['shop'] }), undefined);
});

test('a script that was saved with CRLF stops with one message, whose command repairs it', async () => {
  const administrator = new Administrator(vault);
  for (const script of [removalScript, setupScript]) {
    administrator.folder.write('saved.sh', script(planOf('crlf')).replaceAll('\n', '\r\n'));
    for (const shell of ['dash', 'bash']) {
      const message = await refusal(administrator.types(`${shell} saved.sh`));
      assert.match(
        message,
        quoting(
          'src/cli/setup/script/line-ends.sh',
          /^/,
          'This script has Windows line ends',
          /.*\n {2}tr .*\n$/,
        ),
      );
    }
  }
  const [, repair = ''] = (await refusal(administrator.types('sh saved.sh'))).split('\n');
  assert.match(
    await administrator.types(`${repair}; sh saved.sh.lf --dry-run`),
    quoting('src/cli/setup/script/changes.sh', /^/, 'Would', / enable/),
  );
});

test('a forgotten flag is noticed even if the role or the mounts that showed it are gone', async () => {
  const administrator = new Administrator(vault);
  const flags = { folder: 'lost', namespaces: ['shop'] };
  const run = (given: object, more = '') =>
    administrator.setsUp(planOf('lost', given, given), more);
  await run(flags);
  await vault.request('DELETE', 'auth/lost-accounts/role/role-id');
  assert.match(await refusal(run({ folder: 'lost' })), /had --namespaces,/);
  for (const mount of ['accounts', 'pods']) await vault.request('DELETE', `sys/auth/lost-${mount}`);
  assert.match(await refusal(run({})), /had --folder and --namespaces,/);
  await run(flags, '--dry-run');
});

test('a value that setup has dropped gets a warning while an edited values.yaml keeps it in force', async () => {
  const [administrator, plan] = [new Administrator(vault), planOf('public')];
  await administrator.setsUp({ ...plan, vault: { ...plan.vault, ca: PEM, serverName: 'old' } });
  await administrator.types('echo "replicas: 5" >>values.yaml');
  const run = () => administrator.setsUp(plan, '--as-given 2>&1');
  assert.match(await run(), /^Warning: .*: vault.ca.pem vault.tlsServerName\n/);
  administrator.folder.write('values.own.yaml', 'vault: { tlsServerName: old }');
  assert.match(await run(), /^Warning: .*: vault.ca.pem\n/);
});

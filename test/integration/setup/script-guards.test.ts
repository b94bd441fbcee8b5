/** The script takes nothing away and opens nothing unless its input says so, also after the scripts of earlier releases. */
import assert from 'node:assert/strict';
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { invocationOf } from '../../../src/cli/setup/invocation.ts';
import type { SetupCommand } from '../../../src/cli/setup/options/options.ts';
import type { SetupPlan } from '../../../src/cli/setup/plan.ts';
import { formerCheckout } from '../../support/former/former-dist.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
await kvOn(vault);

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

/** Returns the message of a run that stops before it has announced a change. */
async function refusal(run: Promise<string>): Promise<string> {
  const { stdout, stderr } = await run.then(assert.fail, (error) => error);
  assert.equal(stdout, '');
  return stderr;
}

/** Returns a function that sets up with the script of a release. */
async function release(version: string, commit: string, file: string) {
  const checkout = await formerCheckout({ version, commit }, new ScratchFolder('former').path);
  symlinkSync(join(import.meta.dirname, '../../../node_modules'), join(checkout, 'node_modules'));
  const { setupScript } = await import(pathToFileURL(join(checkout, 'src/setup', file)).href);
  return (administrator: Administrator, plan: SetupPlan) => {
    administrator.folder.write('former.sh', setupScript(plan));
    return administrator.types('sh former.sh');
  };
}

const alpha5 = await release('1.0.0-alpha.5', '26ed80fbb1a8', 'setup-script.ts');
const alpha6 = await release('1.0.0-alpha.6', 'de3914d5', 'script.ts');
const current = (administrator: Administrator, plan: SetupPlan) => administrator.setsUp(plan);

for (const [start, setUp] of Object.entries({ alpha6, current })) {
  test(`after ${start}, a run without the access file stops, and a file without grants takes them away`, async () => {
    const [administrator, name] = [new Administrator(vault), `${start}-file`];
    await setUp(administrator, planOf(name, { grants }, WITH_FILE));
    const message = await refusal(new Administrator(vault).setsUp(planOf(name)));
    assert.match(message, start === 'current' ? /setup -f access.yaml\n/ : /setup -f YOUR_/);
    await administrator.setsUp(planOf(name, {}, WITH_FILE));
    await assert.rejects(policy(`${name}-grants.shop`), { status: 404 });
  });

  test(`after ${start}, a rule that restricts stops the script until it is below the marker`, async () => {
    const [administrator, name] = [new Administrator(vault), `${start}-deny`];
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
      const write = (policy: string) =>
        vault.request('PUT', `sys/policies/acl/${name}-${suffix}`, { policy });
      await write(`${rule}\n${text}`);
      assert.ok((await refusal(administrator.setsUp(plan))).includes(`  ${rule}\n`), rule);
      await write(`${text}${rule}\n`);
    }
    await administrator.setsUp(plan);
    assert.match(await policy(`${name}-grants.shop`), /"deny"/);
  });
}

for (const [start, setUp] of Object.entries({ alpha5, alpha6, current })) {
  test(`after ${start}, the files of values stay with their cluster, their registry and their owners`, async () => {
    const [administrator, name] = [new Administrator(vault), `${start}-values`];
    const registry = { registry: 'registry.example' };
    const plan = planOf(name, registry, registry);
    await setUp(administrator, plan);
    assert.match(
      await refusal(administrator.setsUp(planOf('staging'))),
      new RegExp(`is for the cluster ${name},`),
    );
    assert.match(
      await refusal(administrator.setsUp(planOf(name))),
      /setup --registry registry.example\n/,
    );
    // A values.yaml of alpha5 has no checksum. One that would lose a line counts as edited, and stays as it is.
    const shown = await administrator.setsUp(planOf(name), '--as-given --dry-run');
    assert.equal(/^Would write values.yaml\n.*< +imageRegistry/ms.test(shown), start !== 'alpha5');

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
  const plan = planOf('edited');
  await alpha6(administrator, plan);
  await administrator.types(
    `sed -i "s/- '[*]'/- shop/; s/fromVault: true/fromVault: false/" values.yaml`,
  );
  assert.match(
    await refusal(administrator.setsUp(plan)),
    /: namespaceRoles.namespaces fromVault\n/,
  );

  await administrator.types('rm values.yaml; sh former.sh; echo "replicas: 5" >>values.yaml');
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
    assert.equal(/^Warning: .*the cluster inner/m.test(printed), overlaps, folder);
  }
});

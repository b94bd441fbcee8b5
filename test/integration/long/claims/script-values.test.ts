/** The files of values beside the script, also those that earlier versions have written. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { quoting } from '../../../support/quoting.ts';
import { Administrator } from '../../../support/setup.ts';
import { setupRig } from '../../../support/setup-rig.ts';
import { storedText } from '../../../support/stored.ts';

const { vault, planOf, refusal, restore } = await setupRig();

const PEM = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const current = (administrator: Administrator, plan: SetupPlan) => administrator.setsUp(plan);
const stored = (objects: string, values?: string) => (administrator: Administrator) =>
  restore(administrator, objects, values);
/** A stored setup has the name of its version, which the checksum of its values covers. */
const nameOf = (start: string, topic: string) => (start === 'current' ? `current-${topic}` : start);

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
      await refusal(() => administrator.setsUp(planOf('staging'))),
      new RegExp(
        `${quoting('src/cli/common/configure/values.ts', 'is for the cluster').source} ${name},`,
      ),
    );
    assert.match(
      await refusal(() => administrator.setsUp(planOf(name))),
      /setup --registry registry.example\n/,
    );
    // A values.yaml of alpha5 has no checksum. One that would lose a line counts as edited, and stays as it is.
    const shown = await administrator.setsUp(planOf(name), '--as-given --dry-run');
    assert.equal(/^Would delete values.yaml/m.test(shown), start === 'alpha6');

    await administrator.setsUp(plan);
    assert.ok(!existsSync(administrator.folder.file('values.yaml')));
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
  await restore(administrator, 'alpha.6');
  await administrator.types(
    `sed -i "s/- '[*]'/- shop/; s/fromVault: true/fromVault: false/" values.yaml`,
  );
  assert.match(
    await refusal(() => administrator.setsUp(plan)),
    /: namespaceRoles.namespaces injection.fromVault\n/,
  );

  administrator.folder.write(
    'values.yaml',
    `${storedText('setup/alpha.6.values.yaml')}replicas: 5\n`,
  );
  const moved = { ...plan, vault: { ...plan.vault, addressForPods: 'https://moved' } };
  assert.match(
    await administrator.setsUp(moved, '--dry-run --as-given=vault'),
    /> +addr: https:\/\/moved/,
  );
  assert.match(
    await administrator.setsUp(moved, '--as-given=vault'),
    /-f values.yaml -f values.setup.yaml\n/,
  );
  assert.equal(administrator.values().vault.addr, 'https://moved');
  assert.equal(administrator.values('values.yaml').replicas, 5);
  assert.ok(!existsSync(administrator.folder.file('values.own.yaml')));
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

test('a value that setup has dropped gets a warning while an edited values.yaml keeps it in force', async () => {
  const [administrator, plan] = [new Administrator(vault), planOf('public')];
  await administrator.setsUp({ ...plan, vault: { ...plan.vault, ca: PEM, serverName: 'old' } });
  await administrator.types('cp values.setup.yaml values.yaml; echo "replicas: 5" >>values.yaml');
  const run = () => administrator.setsUp(plan, '--as-given 2>&1');
  assert.match(await run(), /^Warning: .*: vault.ca.pem vault.tlsServerName$/m);
  administrator.folder.write('values.own.yaml', 'vault: { tlsServerName: old }');
  assert.match(await run(), /^Warning: .*: vault.ca.pem$/m);
});

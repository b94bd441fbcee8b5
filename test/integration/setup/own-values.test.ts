/** The user's own values take precedence in Helm, so a run is refused if they would hide a decision, or break pods. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { createTestCa } from '../../support/real/test-ca.ts';
import { Administrator } from '../../support/setup.ts';
import { commandIn, granting, setupRig, WITH_FILE } from '../../support/setup-rig.ts';

const { vault, write, planOf, refusal } = await setupRig();
await write('sys/mounts/database', { type: 'database' });
const [oldCa, newCa] = await Promise.all([createTestCa('old'), createTestCa('new')]);
const FIRST = { registry: 'old.example', vault: { ca: oldCa.caPem } };
const keysIn = (message: string) => message.match(/(?<=^ {2})[\w.]+/gm);

test('a copy of all values is accepted until it would hide a change, and the advice works', async () => {
  const administrator = new Administrator(vault);
  const run = (changes = {}) =>
    administrator.setsUp(
      planOf('copy', { ...FIRST, ...changes }, WITH_FILE),
      '--as-given=settings',
    );
  await run();
  await administrator.types('cp values.setup.yaml values.own.yaml');
  await run();

  const changes = {
    registry: 'new.example',
    vault: { ca: newCa.caPem },
    namespaces: ['shop'],
    ...granting('secret/mail'),
  };
  assert.deepEqual(keysIn(await refusal(() => run(changes))), [
    'global.imageRegistry',
    'vault.ca.pem',
    'namespaceRoles.namespaces',
    'namespaceRoles.grants',
  ]);
  assert.deepEqual(keysIn(await refusal(() => run({ vault: { ca: undefined } }))), [
    'vault.ca.pem',
  ]);
  await administrator.types('mv values.setup.yaml elsewhere');
  assert.deepEqual(keysIn(await refusal(() => run({ registry: 'new.example' }))), [
    'global.imageRegistry',
  ]);
  await administrator.types('mv elsewhere values.setup.yaml; : >values.own.yaml');
  const printed = await run(changes);
  assert.match(printed, /^ {2}< +\(certificate \w{8}\)\n {2}> +\(certificate \w{8}\)$/m);
  assert.match(printed, /> path "secret\/data\/mail"/);
});

test("a copy of the CA for the pods alone doesn't hide a new CA", async () => {
  const administrator = new Administrator(vault);
  administrator.folder.write(
    'values.own.yaml',
    stringify({ injection: { ca: { pem: oldCa.caPem } } }),
  );
  await administrator.setsUp(planOf('pods', FIRST));
  const changed = planOf('pods', { ...FIRST, vault: { ca: newCa.caPem } });
  assert.deepEqual(keysIn(await refusal(() => administrator.setsUp(changed))), [
    'injection.ca.pem',
  ]);
});

test('own values may add to what the access file decides, and set what it leaves open', async () => {
  const administrator = new Administrator(vault);
  const run = (leaseMounts: string[]) => {
    const own = {
      global: { imageRegistry: 'own.example' },
      vault: { ca: { pem: '', existingConfigMap: 'bundle' } },
      namespaceRoles: { namespaces: ['shop'] },
      rollouts: { paths: ['secret/other/*'], leaseMounts },
      healing: { enabled: false },
    };
    administrator.folder.write('values.own.yaml', stringify(own));
    return administrator.setsUp(planOf('own', { vault: FIRST.vault, databaseRoles: ['database'] }));
  };
  await run(['mysql', 'database']);
  assert.deepEqual(keysIn(await refusal(() => run(['mysql']))), ['rollouts.leaseMounts']);
});

test('without Helm, a new CA that has failed to verify Vault is refused once the chart is installed', async () => {
  const administrator = new Administrator(vault);
  const installed = { namespace: 'kubernetes-vault', cluster: 'gitops' };
  await administrator.setsUp(planOf('gitops', { vault: { ...FIRST.vault, isUntrusted: true } }));
  const run = ({ caPem }: typeof oldCa) =>
    administrator.setsUp(planOf('gitops', { installed, vault: { ca: caPem, isUntrusted: true } }));
  await run(oldCa);
  const message = await refusal(() => run(newCa));
  assert.match(message, /has just failed to verify Vault/);
  await administrator.types(commandIn(message));
});

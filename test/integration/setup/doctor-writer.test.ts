/** The doctor's view of the writer's role and policy, on a real server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changesIn, doctorComplaints } from '../../support/doctor/after-setup.ts';
import { Administrator, planFor } from '../../support/setup.ts';
import { setupRig } from '../../support/setup-rig.ts';

const { vault, cluster } = await setupRig();
const plan = { ...planFor(vault, cluster), realSecrets: true };
const administrator = new Administrator(vault);
await administrator.setsUp(plan);

const { changed, edited } = changesIn(vault);
const complaints = async () =>
  (await doctorComplaints(vault, administrator.folder, plan, { keys: [cluster] })).join('\n');
const login = (settings: object) =>
  changed('auth/prod-accounts/role/writer', (data) => ({ ...data, ...settings }));
const without = (policy: string, word: string) =>
  edited(policy, (text) => text.replaceAll(new RegExp(`^path.*${word}.*\n`, 'gm'), ''));
const UPDATE = '\npath "auth/prod-pods/role/+/policies" { capabilities = ["update"] }';

test('it has no complaint after setup', async () => {
  assert.equal(await complaints(), '');
});

for (const [plant, expected] of [
  [() => changed('auth/prod-accounts/role/writer'), /^failed .*Vault has no role/],
  [() => login({ bound_subject: '' }), /^failed .*admits every service account/],
  [() => login({ bound_audiences: ['other'] }), /^failed .*doesn't accept the writer's audience/],
  [
    () => login({ token_policies: ['prod-writer', 'admin'] }),
    /^warning .*also has the policy admin/,
  ],
  [() => without('writer', 'secret-id'), /^failed .*is missing .*secret-id/],
  [() => without('writer', 'sA'), /^failed .*log in with these roles: sA\*/],
  [() => edited('writer', (text) => text + UPDATE), /^failed .*lets the writer change roles/],
  [() => without('controllers', 'writer'), /^skipped .*add real-secrets: true/],
] as const) {
  test(`it finds ${expected.source}`, async () => {
    await using _ = await plant();
    assert.match(await complaints(), expected);
  });
}

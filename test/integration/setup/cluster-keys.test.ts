/** Vault never comes to depend on a copy of an outside issuer's keys, unless the access file says so. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Administrator, publishingIssuer } from '../../support/setup.ts';
import { granting, setupRig } from '../../support/setup-rig.ts';
import { stateInVault, valuesFilesOf } from '../../support/setup-state.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const { vault, cluster, planOf, changesNothing, administratorWith, logIn } = await setupRig();
const REFUSAL = /cannot fetch the cluster's signing keys.*copy-keys: true\nNothing was changed/s;

for (const [name, refused] of Object.entries({ document: /well-known/, keys: /keys/ })) {
  test(`if the issuer denies Vault the ${name}, nothing is left of the run, and copy-keys works`, async () => {
    using published = await publishingIssuer();
    const { issuer, state } = published;
    state.refused = refused;
    const [administrator, plan] = [new Administrator(vault), planOf(name, { cluster: { issuer } })];
    const before = await stateInVault(vault, name);
    await assert.rejects(administrator.setsUp(plan), REFUSAL);
    assert.deepEqual(await stateInVault(vault, name), before);
    assert.equal(valuesFilesOf(administrator).size, 0);

    await administrator.setsUp({ ...plan, copyKeys: true });
    await logIn(name, cluster.token({ namespace: 'shop', issuer }));
  });
}

test('a cluster that already has a copy is never refused, and gets its new keys', async () => {
  using published = await publishingIssuer();
  const { issuer, state } = published;
  state.refused = /keys/;
  const [administrator, plan] = [new Administrator(vault), planOf('copy', { cluster: { issuer } })];
  await administrator.setsUp({ ...plan, copyKeys: true });
  assert.match(
    await changesNothing(() => administrator.setsUp(plan)),
    /^Warning: Vault has a copy/m,
  );

  const rotated = tokenIssuer();
  const later = planOf('copy', { cluster: { issuer, keys: [rotated.publicKeyPem] } });
  assert.match(await administrator.setsUp(later, '2>&1'), /so it keeps a copy/);
  await logIn('copy', rotated.token({ namespace: 'shop', issuer }));
});

test('a copy that still verifies tokens gets a new key without a trial, during which logins would fail', async () => {
  using published = await publishingIssuer();
  const [{ issuer }, administrator] = [published, new Administrator(vault)];
  await administrator.setsUp(planOf('added'));
  const keys = [cluster.publicKeyPem, published.state.signer.publicKeyPem];
  const printed = await administrator.setsUp(
    planOf('added', { cluster: { issuer, keys } }),
    '2>&1',
  );
  assert.doesNotMatch(printed, /checking that Vault can fetch/);
  await logIn('added', cluster.token({ namespace: 'shop' }));
  await administrator.types(/^ {2}printf .*/m.exec(printed)?.[0] ?? 'false');
  await logIn('added', published.state.signer.token({ namespace: 'shop', issuer }));
});

test('a run notices that Vault can no longer fetch the keys, and still makes its changes', async () => {
  using published = await publishingIssuer();
  const administrator = new Administrator(vault);
  const plan = planOf('later', { cluster: { issuer: published.issuer } });
  await administrator.setsUp(plan);
  assert.doesNotMatch(await administrator.setsUp(plan, '2>&1'), /cannot fetch/);
  published.state.refused = /keys/;
  const printed = await administrator.setsUp({ ...plan, ...granting('secret/mail') }, '2>&1');
  assert.match(
    printed,
    /later-grants.shop.*Vault is configured.*cannot fetch the cluster's signing keys/s,
  );
});

test('after a new issuer that Vault cannot reach, the earlier one still works', async () => {
  using earlier = await publishingIssuer();
  using later = await publishingIssuer();
  later.state.refused = /keys/;
  const administrator = new Administrator(vault);
  const run = ({ issuer }: typeof earlier) =>
    administrator.setsUp(planOf('moved', { cluster: { issuer } }));
  await run(earlier);
  const before = await stateInVault(vault, 'moved');
  await assert.rejects(run(later), REFUSAL);
  assert.deepEqual(await stateInVault(vault, 'moved'), before);
  await logIn('moved', earlier.state.signer.token({ namespace: 'shop', issuer: earlier.issuer }));
});

test('a token that may not remove the new mount is refused again, until Vault reaches the issuer', async () => {
  using published = await publishingIssuer();
  const { issuer, state } = published;
  state.refused = /keys/;
  const rules = 'path "*" { capabilities = ["create", "read", "update", "list", "sudo"] }';
  const administrator = await administratorWith('without-delete', rules);
  const run = () => administrator.setsUp(planOf('left', { cluster: { issuer } }));
  await assert.rejects(run(), /Only the mount auth\/left-accounts has changed/);
  await assert.rejects(run(), /cannot fetch the cluster's signing keys/);
  state.refused = /^$/;
  await run();
  await logIn('left', state.signer.token({ namespace: 'shop', issuer }));
});

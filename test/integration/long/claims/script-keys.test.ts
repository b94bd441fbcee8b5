/** Where Vault gets the cluster's keys over time. test/integration/setup has the first installation. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { test } from 'node:test';
import { quoting } from '../../../support/quoting.ts';
import { Administrator, publishingIssuer } from '../../../support/setup.ts';
import { adviceIn, setupRig } from '../../../support/setup-rig.ts';
import { type TokenIssuer, tokenIssuer } from '../../../support/vault/service-accounts.ts';

const { vault, cluster, planOf, write, policy, writePolicy, changesNothing, refusal, logIn } =
  await setupRig();

const shopOf = (issuer: TokenIssuer) => issuer.token({ namespace: 'shop' });

test('a second run takes rotated keys, and keeps the administrator’s rules and values', async () => {
  const administrator = new Administrator(vault, 'bao', { VAULT_FORMAT: 'json' });
  assert.match(
    await administrator.setsUp(planOf('again')),
    quoting('src/cli/common/configure/keys.ts', "Vault has a copy of the cluster's signing keys."),
  );
  assert.equal(administrator.values().rollouts.enabled, true);
  const extended = `${await policy('again-own-folder')}path "pki/issue/web" { capabilities = ["update"] }\n`;
  await writePolicy('again-own-folder', extended);
  await administrator.types('echo "replicas: 5" >>values.own.yaml');

  const rotated = tokenIssuer();
  await assert.rejects(logIn('again', shopOf(rotated)), /signature/);
  const { publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const keys = [String(publicKey.export({ type: 'spki', format: 'pem' })), rotated.publicKeyPem];
  const printed = await administrator.setsUp(planOf('again', { cluster: { keys } }));
  await logIn('again', shopOf(rotated));
  await assert.rejects(logIn('again', shopOf(cluster)), /signature/);
  assert.equal(await policy('again-own-folder'), extended);
  assert.equal(administrator.values('values.own.yaml').replicas, 5);
  assert.match(printed, quoting('src/cli/common/configure/keys.ts', '< a key that'));
});

test('Vault follows the keys of an issuer that it can reach, also after a run during an outage, until it is given a copy', async () => {
  // The issuers of AKS end with a slash.
  using published = await publishingIssuer('/tenant/id/');
  const { issuer, state } = published;
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('managed', { cluster: { issuer } }));
  state.refused = /./;
  await administrator.setsUp(planOf('managed', { cluster: { issuer } }));
  Object.assign(state, { signer: tokenIssuer(), refused: /^$/ });
  await logIn('managed', state.signer.token({ namespace: 'shop', issuer }));
  await administrator.setsUp({ ...planOf('managed', { cluster: { issuer } }), copyKeys: true });
  await logIn('managed', cluster.token({ namespace: 'shop', issuer }));
});

test('a copy of the keys gives way to discovery, an administrator’s jwks_url is kept, and --copy-keys says that it would undo it', async () => {
  using published = await publishingIssuer();
  const { issuer, state } = published;
  const plan = planOf('jwks', { cluster: { issuer } });
  const administrator = new Administrator(vault);
  await administrator.setsUp({ ...plan, copyKeys: true });
  await administrator.types(
    adviceIn(await administrator.setsUp(plan)).replace(/^ {2}helm .*/gm, ''),
  );
  const jwt = state.signer.token({ namespace: 'shop', issuer });
  await write('auth/jwks-accounts/login', { role: 'role-id', jwt });

  const theirs = { jwks_url: `${issuer}/keys`, bound_issuer: issuer };
  await write('auth/jwks-accounts/config', theirs);
  await changesNothing(() => administrator.setsUp(plan));
  const copying = { ...plan, copyKeys: true };
  await administrator.types(adviceIn(await refusal(() => administrator.setsUp(copying))));
  assert.equal(await administrator.setsUp(copying, '--dry-run'), '');
});

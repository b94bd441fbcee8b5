/** What the doctor tries instead of predicting it: a role with a secret_id, and a login. */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { TRIAL_ROLE } from '../../../src/shared/wire/role-name.ts';
import { changesIn, doctorFindings, type World } from '../../support/doctor/after-setup.ts';
import { assertFinds } from '../../support/installation/doctor.ts';
import { shared } from '../../support/installation/shared.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { likeOpenBao274 } from '../../support/servers/openbao-2.7.4.ts';
import { Administrator, planFor, publishingIssuer } from '../../support/setup.ts';
import { formatting, setupRig } from '../../support/setup-rig.ts';
import { withFormerRoleRule } from '../../support/stored.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const { vault, cluster, read, write, policy } = await setupRig();
const newer = { connection: { addr: (await shared(likeOpenBao274(vault))).url } };
const plan = { ...planFor(vault, cluster), namespaces: ['shop'] };
const administrator = new Administrator(vault);
await administrator.setsUp(plan);
const { changed, edited, created } = changesIn(vault);

const findings = (world: Partial<World> = {}) =>
  doctorFindings(vault, administrator.folder, plan, { keys: [cluster], ...world });
const complaints = async (world?: Partial<World>) =>
  (await findings(world)).filter((one) => !one.startsWith('ok '));
const TRIED = /^ok namespace-roles\.rights: /;
const ROLE = `auth/prod-pods/role/${TRIAL_ROLE}`;
const ROLE_URL = new RegExp(`/${TRIAL_ROLE}$`);

const keysAt = (path: string) =>
  read(`${path}?list=true`).then(
    ({ keys }) => keys,
    (error) => assert.equal(error.status, 404),
  );

afterEach(async () => assert.equal(await keysAt('auth/prod-pods/role'), undefined));

test('the doctor creates a role and a wrapped secret_id as the controllers do, and leaves nothing', async () => {
  await using proxy = await faultyProxy(vault.addr);
  const connection = { addr: proxy.url, wrappingTTL: '45s', secretIdMetadata: ['namespace'] };
  const found = await findings({ connection });
  assertFinds(found, TRIED);
  assertFinds(found, /^ok namespace-roles\.authentication: /);
  assert.deepEqual(
    proxy.callsTo(ROLE).map(({ method }) => method),
    ['POST', 'DELETE'],
  );
  const [mint = assert.fail()] = proxy.callsTo(`${ROLE}/secret-id`);
  assert.equal(mint.headers['x-vault-wrap-ttl'], '45s');
  assert.match(mint.body, /kv_namespace/);
  const { token } = JSON.parse(mint.answer).wrap_info;
  await assert.rejects(write('sys/wrapping/lookup', { token }), { status: 400 });
});

test('with the behavior of OpenBao 2.7.4, a new installation passes', async () => {
  assert.deepEqual(await complaints(newer), []);
});

for (const layout of ['true', formatting('prod-controllers')]) {
  const which = layout === 'true' ? 'the' : 'the reformatted';
  test(`with the behavior of OpenBao 2.7.4, ${which} policy of 2.0.0 fails, and the advice repairs it`, async () => {
    const current = await policy('prod-controllers');
    await edited('controllers', withFormerRoleRule);
    await administrator.types(layout);
    assert.match(
      (await complaints(newer)).join('\n'),
      /^failed namespace-roles\.rights: Vault denies the parameters .* → run kubernetes-vault apply[^\n]*$/,
    );
    await administrator.setsUp(plan);
    assert.equal(await policy('prod-controllers'), current);
  });
}

test('the doctor fails if only the rule for the namespaces denies their roles', async () => {
  await using _ = await edited('controllers', (text) => text.replace('"10m", 600', '"5m", 300'));
  assertFinds(await findings(), /^failed namespace-roles\.rights: Vault denies the parameters/);
});

test('a rule of the user’s that denies the parameters fails, and the advice names such rules', async () => {
  const own = 'path "auth/prod-pods/role/+" { denied_parameters = { token_period = [] } }';
  await using _ = await edited('controllers', (text) =>
    `${text}${own}`.replaceAll('token_period = ["", []], ', ''),
  );
  assertFinds(await findings(), /^failed .*rights: .* own policy rules for auth\/prod-pods\/role/);
});

test('under a policy that works but allows no trial, the doctor creates nothing and claims nothing', async () => {
  await using _ = await edited('controllers', (text) => text.replace(', "delete"', ''));
  assert.match(
    (await complaints()).join('\n'),
    /^skipped namespace-roles\.rights: no role was created, .* run kubernetes-vault apply[^\n]*$/,
  );
});

test('a secret_id that the policy denies fails the check, and the role is deleted', async () => {
  await using _ = await edited('controllers', (text) => text.replace('"1s"', '"1h"'));
  assertFinds(await findings(), /^failed .*rights: .* cannot mint a secret_id .*min_wrapping_ttl/);
});

test('the role of a killed doctor disturbs no command, and the next doctor removes it', async () => {
  await created(TRIAL_ROLE, { secret_id_ttl: 0 });
  await administrator.setsUp(plan);
  {
    await using _ = await edited('controllers', (text) => text.replace(', "delete"', ''));
    assert.equal((await complaints()).length, 1);
  }
  assertFinds(await findings(), TRIED);
});

test('doctors that run at once all pass', async () => {
  for (const found of await Promise.all([findings(), findings(), findings()]))
    assertFinds(found, TRIED);
});

test('the doctor starts again if its role is deleted before it has a secret_id', async () => {
  await using proxy = await faultyProxy(vault.addr);
  const body = JSON.stringify({ errors: [`role "${TRIAL_ROLE}" does not exist`] });
  proxy.faults.order({ fault: { kind: 'answer', status: 404, body }, url: /secret-id$/, times: 1 });
  assertFinds(await findings({ connection: { addr: proxy.url } }), TRIED);
});

for (const [what, fault] of [
  ['a lost response', { kind: 'lose' }],
  ['a rate limit', { kind: 'answer', status: 429, body: '{"errors":["rate limit quota"]}' }],
] as const) {
  test(`the trial passes after ${what} at the creation and at the deletion`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    for (const method of ['POST', 'DELETE'])
      proxy.faults.order({ fault, method, url: ROLE_URL, times: 1 });
    assertFinds(await findings({ connection: { addr: proxy.url } }), TRIED);
  });
}

test('the check fails if the role cannot be deleted', async () => {
  await using proxy = await faultyProxy(vault.addr);
  const fault = { kind: 'answer', status: 500, body: '{"errors":["internal error"]}' } as const;
  proxy.faults.order({ fault, method: 'DELETE', url: ROLE_URL });
  assertFinds(await findings({ connection: { addr: proxy.url } }), /^failed .*rights: /);
  await vault.request('DELETE', ROLE);
});

const CONFIG = 'auth/prod-accounts/config';

/** The settings of controllers that have a token, and so don't log in like the pods. */
async function withStoredToken(): Promise<Partial<World>> {
  await write('auth/token/roles/stored', { period: '1h' });
  const { auth } = await write('auth/token/create/stored', { policies: ['prod-controllers'] });
  const token = auth.client_token;
  return { connection: { auth: undefined, token, skipTokenRoleNameValidation: true } };
}

test('a key that Vault does not have fails the authentication', async () => {
  assertFinds(
    await findings({ keys: [tokenIssuer()] }),
    /^failed namespace-roles\.authentication: .* doesn't have the key .* → run kubernetes-vault apply/,
  );
});

test('an issuer that does not give Vault its keys fails the authentication, with any login', async () => {
  using published = await publishingIssuer();
  published.state.refused = /keys/;
  await using _ = await changed(CONFIG, () => ({
    oidc_discovery_url: published.issuer,
    jwt_supported_algs: ['ES256'],
  }));
  for (const world of [{}, await withStoredToken()]) {
    assertFinds(
      await findings(world),
      /^failed namespace-roles\.authentication: Vault cannot fetch .* → let Vault reach .* --copy-keys$/,
    );
  }
});

test('without a login at the pods’ mount, the authentication is skipped', async () => {
  assertFinds(
    await findings(await withStoredToken()),
    /^skipped namespace-roles\.authentication: the controllers don't log in at auth\/prod-accounts/,
  );
  await using _ = await changed('auth/prod-accounts/role/controllers');
  assertFinds(await findings(), /^skipped namespace-roles\.authentication: .* another reason/);
});

test('a mount without keys fails the authentication, and the advice repairs it', async () => {
  const { data: roles } = await vault.request<{ data: object }>(
    'GET',
    'auth/prod-accounts/role/controllers',
  );
  const { description } = await read('sys/mounts/auth/prod-accounts');
  await vault.request('DELETE', 'sys/auth/prod-accounts');
  await write('sys/auth/prod-accounts', { type: 'jwt', description });
  await write('auth/prod-accounts/role/controllers', roles);
  for (const world of [{}, await withStoredToken()]) {
    assertFinds(
      await findings(world),
      /^failed namespace-roles\.authentication: .* has no keys.* → run kubernetes-vault apply/,
    );
  }
  await administrator.setsUp(plan);
  assert.deepEqual(await complaints(), []);
});

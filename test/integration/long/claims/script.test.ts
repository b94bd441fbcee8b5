import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor, publishingIssuer } from '../../../support/setup.ts';
import { type TokenIssuer, tokenIssuer } from '../../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
await kvOn(vault);

type Read = { readonly data: Readonly<Record<string, string>> };
const read = async (path: string, headers = {}) =>
  (await vault.request<Read>('GET', path, undefined, headers)).data;
const policy = async (name: string) => String((await read(`sys/policies/acl/${name}`))['policy']);
const logIn = (name: string, jwt: string) =>
  vault.request('POST', `auth/${name}-accounts/login`, { role: 'role-id', jwt });
const shopOf = (issuer: TokenIssuer) => issuer.token({ namespace: 'shop' });

function planOf(name: string, changes: Partial<SetupPlan['cluster']> = {}): SetupPlan {
  const plan = planFor(vault, cluster, name);
  return { ...plan, cluster: { ...plan.cluster, ...changes } };
}

test('a second run takes rotated keys, and keeps the administrator’s rules and values', async () => {
  const administrator = new Administrator(vault, 'bao', { VAULT_FORMAT: 'json' });
  assert.match(
    await administrator.setsUp(planOf('again')),
    quoting('src/cli/setup/script/keys.sh', 'a name that only this cluster knows'),
  );
  assert.equal(administrator.values().rollouts.enabled, true);
  const extended = `${await policy('again-own-folder')}path "pki/issue/web" { capabilities = ["update"] }\n`;
  await vault.request('PUT', 'sys/policies/acl/again-own-folder', { policy: extended });
  await administrator.types('echo "replicas: 5" >>values.yaml');

  const rotated = tokenIssuer();
  await assert.rejects(logIn('again', shopOf(rotated)), /signature/);
  const { publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const keys = [String(publicKey.export({ type: 'spki', format: 'pem' })), rotated.publicKeyPem];
  const printed = await administrator.setsUp(planOf('again', { keys }));
  await logIn('again', shopOf(rotated));
  await assert.rejects(logIn('again', shopOf(cluster)), /signature/);
  assert.equal(await policy('again-own-folder'), extended);
  assert.equal(administrator.values().replicas, 5);
  assert.match(
    printed,
    quoting('src/cli/setup/script/values.sh', /< a key that.*/s, 'values.yaml was not changed'),
  );
});

test('another cluster of the same name, or a forgotten flag, changes nothing', async () => {
  await new Administrator(vault).setsUp({ ...planOf('twin'), folder: 'twin' });
  const before = [await policy('twin-own-folder'), await read('auth/twin-accounts/config')];
  const administrator = new Administrator(vault);
  const other = planOf('twin', { id: 'another-uid', keys: [tokenIssuer().publicKeyPem] });
  for (const plan of [{ ...other, folder: 'twin' }, planOf('twin')]) {
    await assert.rejects(
      administrator.setsUp(plan),
      quoting(
        'src/cli/setup/script/mounts.sh',
        /auth\/twin-accounts /,
        'was set up for something else',
      ),
    );
  }
  const after = [await policy('twin-own-folder'), await read('auth/twin-accounts/config')];
  assert.deepEqual(after, before);
  assert.ok(!existsSync(administrator.folder.file('values.yaml')));
});

test('a rebuilt cluster takes the mounts over, as the refusal says', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('rebuilt'));
  const rebuilt = tokenIssuer();
  const plan = planOf('rebuilt', { id: 'new-uid', keys: [rebuilt.publicKeyPem] });
  const refusal = await administrator.setsUp(plan).catch(({ stderr }) => stderr);
  await administrator.types(
    quoting('src/cli/setup/script/mounts.sh', 'To take', / .*/, ' over', /.*?: (.+)/).exec(
      refusal,
    )?.[1] ?? 'false',
  );
  await administrator.setsUp(plan);
  await logIn('rebuilt', shopOf(rebuilt));
});

test('a mount or policy of someone else, or a missing engine, stops the script before it creates anything', async () => {
  await vault.request('POST', 'sys/auth/one-pods', { type: 'approle' });
  await vault.request('PUT', 'sys/policies/acl/two-controllers', { policy: '# theirs' });
  const administrator = new Administrator(vault);
  await assert.rejects(
    administrator.setsUp(planOf('one')),
    quoting(
      'src/cli/setup/script/mounts.sh',
      /auth\/one-pods /,
      'exists, and setup has not created it',
    ),
  );
  await assert.rejects(
    administrator.setsUp(planOf('two')),
    quoting(
      ['src/cli/setup/script/policies.sh', 'src/cli/setup/script/mounts.sh'],
      'The policy',
      / two-controllers/,
      ' exists',
    ),
  );
  await assert.rejects(
    administrator.setsUp({ ...planOf('three'), kv: 'kv' }),
    quoting('src/cli/setup/script/engines.sh', 'no KV engine at', / kv/),
  );
  assert.doesNotMatch(Object.keys(await read('sys/auth')).join(), /(one|two|three)-accounts/);
  assert.equal(await policy('two-controllers'), '# theirs');
});

test('the script stops at the first error', async () => {
  const administrator = new Administrator(vault, 'vault', { VAULT_TOKEN: 'expired' });
  const { stdout, stderr } = await administrator.setsUp(planOf('denied')).catch((error) => error);
  assert.deepEqual([stdout, stderr.match(/Code: 403/g)], ['', ['Code: 403']]);
});

test('with KV 1, the folder has no data/, and the controllers get no metadata/', async () => {
  await kvOn(vault, 'teams/old', 1);
  const administrator = new Administrator(vault);
  await administrator.setsUp({ ...planOf('old'), kv: 'teams/old' });
  assert.match(await policy('old-own-folder'), /^path "teams\/old\/apps\/\{\{/m);
  assert.match(await policy('old-controllers'), /^path "teams\/old\/metadata\/.*\["deny"\]/m);
  const values = { namespaceRoles: { folder: 'teams/old/apps' }, rollouts: { enabled: false } };
  assert.partialDeepStrictEqual(administrator.values(), values);
});

test('everything is created in the Vault namespace', async (t) => {
  if (!(await vault.hasNamespaces())) return t.skip('this Vault has no namespaces');
  const inTeam = { 'x-vault-namespace': 'team' };
  await vault.request('POST', 'sys/namespaces/team', {});
  await kvOn(vault, 'secret', 2, inTeam);
  const administrator = new Administrator(vault, 'bao', { BAO_NAMESPACE: 'elsewhere' });
  const plan = planOf('nested');
  await administrator.setsUp({ ...plan, vault: { ...plan.vault, namespace: 'team' } });
  assert.ok('nested-pods/' in (await read('sys/auth', inTeam)));
  assert.equal(administrator.values().config.vault.namespace, 'team');
});

test('Vault follows the keys of an issuer that it can reach, also after a run during an outage, until it is given a copy', async () => {
  // The issuers of AKS end with a slash.
  using published = await publishingIssuer('/tenant/id/');
  const { issuer, state } = published;
  const administrator = new Administrator(vault);
  assert.match(
    await administrator.setsUp(planOf('managed', { issuer })),
    quoting('src/cli/setup/script/apply.sh', 'OIDC discovery'),
  );
  state.refused = /./;
  await administrator.setsUp(planOf('managed', { issuer }));
  Object.assign(state, { signer: tokenIssuer(), refused: /^$/ });
  await logIn('managed', state.signer.token({ namespace: 'shop', issuer }));
  await administrator.setsUp({ ...planOf('managed', { issuer }), copyKeys: true });
  await logIn('managed', cluster.token({ namespace: 'shop', issuer }));
});

for (const [name, refused] of Object.entries({ document: /well-known/, keys: /keys/ })) {
  test(`Vault gets a copy of the keys if the issuer refuses it the ${name}`, async () => {
    using published = await publishingIssuer();
    published.state.refused = refused;
    const administrator = new Administrator(vault);
    const plan = planOf(name, { issuer: published.issuer });
    const printed = await administrator.setsUp(plan);
    assert.match(
      printed,
      quoting(
        ['src/cli/setup/script/keys.sh', 'src/cli/setup/script/apply.sh'],
        "has a copy of the cluster's keys, since",
        / /,
        'it cannot fetch them',
      ),
    );
    await logIn(name, shopOf(cluster));
  });
}

test('text from the cluster and from flags stays text', async () => {
  const text = `'"$(touch made)\`touch made\`\\n\nEND\ntouch made\n`;
  const administrator = new Administrator(vault);
  const printed = await administrator.setsUp({ ...planOf('no', { issuer: text }), registry: text });
  assert.ok(printed.includes(text));
  assert.equal(administrator.values().global.imageRegistry, text);
  assert.ok(!existsSync(administrator.folder.file('made')));
});

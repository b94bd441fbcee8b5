/** Whose mounts the script uses, and in which Vault. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { mountMark, TERRAFORM_SUFFIX } from '../../../../src/cli/common/access/marks.ts';
import { quoting } from '../../../support/quoting.ts';
import { Administrator, kvOn } from '../../../support/setup.ts';
import { commandIn, setupRig } from '../../../support/setup-rig.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const { vault, planOf, read, write, policy, changesNothing, refusal, logIn } = await setupRig();

test('another cluster of the same name, or a forgotten folder, changes nothing', async () => {
  await new Administrator(vault).setsUp(planOf('twin'));
  const administrator = new Administrator(vault);
  const other = { id: 'another-uid', keys: [tokenIssuer().publicKeyPem] };
  assert.match(
    await refusal(() => administrator.setsUp(planOf('twin', { cluster: other }))),
    quoting(
      'src/cli/common/configure/mounts.ts',
      /auth\/twin-accounts /,
      'was set up for another cluster',
    ),
  );
  assert.match(
    await refusal(() => administrator.setsUp(planOf('twin', { folder: 'apps' }))),
    quoting(
      'src/cli/common/configure/mounts.ts',
      'would change from',
      / secret\/twin to secret\/apps/,
    ),
  );
  assert.ok(!existsSync(administrator.folder.file('values.setup.yaml')));
});

test('a rebuilt cluster takes the mounts over, as the refusal says', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('rebuilt'));
  const rebuilt = tokenIssuer();
  const plan = planOf('rebuilt', { cluster: { id: 'new-uid', keys: [rebuilt.publicKeyPem] } });
  await administrator.types(commandIn(await refusal(() => administrator.setsUp(plan))));
  await logIn('rebuilt', rebuilt.token({ namespace: 'shop' }));
  await changesNothing(() => administrator.setsUp(plan));
});

test('a mount or policy of someone else, or a missing engine, stops the script before it creates anything', async () => {
  await vault.request('POST', 'sys/auth/one-pods', { type: 'approle' });
  await vault.request('PUT', 'sys/policies/acl/two-controllers', { policy: '# theirs' });
  const administrator = new Administrator(vault);
  await assert.rejects(
    administrator.setsUp(planOf('one')),
    quoting(
      'src/cli/common/configure/mounts.ts',
      /auth\/one-pods /,
      'exists, and kubernetes-vault has not created it',
    ),
  );
  await assert.rejects(
    administrator.setsUp(planOf('two')),
    quoting(
      ['src/cli/common/configure/policies.ts', 'src/cli/common/configure/mounts.ts'],
      'The policy',
      / two-controllers/,
      ' exists',
    ),
  );
  await assert.rejects(
    administrator.setsUp({ ...planOf('three'), kv: 'kv' }),
    quoting('src/cli/common/configure/engines.ts', 'no KV engine at', / kv/),
  );
  assert.doesNotMatch(Object.keys(await read('sys/auth')).join(), /(one|two|three)-accounts/);
  assert.equal(await policy('two-controllers'), '# theirs');
});

test('both scripts leave the mounts of Terraform alone', async () => {
  const plan = planOf('declared');
  await write('sys/auth/declared-pods', {
    type: 'approle',
    description: mountMark(plan) + TERRAFORM_SUFFIX,
  });
  const administrator = new Administrator(vault);
  assert.match(
    await refusal(() => administrator.setsUp(plan)),
    quoting('src/cli/common/configure/vault-state.ts', /^/, 'Terraform manages'),
  );
  assert.match(
    await refusal(() => administrator.removes(plan)),
    quoting('src/cli/common/configure/vault-state.ts', /^/, 'Terraform manages'),
  );
});

test('with KV 1, the folder has no data/, and the controllers get no metadata/', async () => {
  await kvOn(vault, 'teams/old', 1);
  const administrator = new Administrator(vault);
  await administrator.setsUp({ ...planOf('old'), kv: 'teams/old' });
  assert.match(await policy('old-own-folder'), /^path "teams\/old\/old\/\{\{/m);
  assert.match(await policy('old-controllers'), /^path "teams\/old\/metadata\/.*\["deny"\]/m);
  const values = { namespaceRoles: { folder: 'teams/old/old' }, rollouts: { enabled: false } };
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

test('a shell without VAULT_NAMESPACE does not move the setup to the root namespace', async (t) => {
  if (!(await vault.hasNamespaces())) return t.skip('this Vault has no namespaces');
  await vault.request('POST', 'sys/namespaces/unit', {});
  await kvOn(vault, 'secret', 2, { 'x-vault-namespace': 'unit' });
  const [administrator, plan] = [new Administrator(vault), planOf('rooted')];
  await administrator.setsUp({ ...plan, vault: { ...plan.vault, namespace: 'unit' } });
  assert.match(
    await refusal(() => administrator.setsUp(plan)),
    /now: .* Vault namespace unit\n.*--as-given=vault\n/s,
  );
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

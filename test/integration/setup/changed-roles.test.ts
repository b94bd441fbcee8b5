/** Later edits, of the access file and of the user's own rules, where there are groups and service accounts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rolePlaceholder } from '../../../src/shared/vault/policy-templates.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { kvOn } from '../../support/setup.ts';
import { ClusterInVault } from '../../support/vault/assigned-roles.ts';

const vault = await shared(startOpenBao());
await kvOn(vault);

const LEDGER = { namespace: 'pay', name: 'ledger' };
const ofLedger = (path: string) => ({
  namespaces: ['pay'],
  'service-accounts': ['ledger'],
  read: [path],
});
const FILE = { grants: [ofLedger('secret/private/ledger')] };
const deny = (path: string) => `path "secret/data/${path}" { capabilities = ["deny"] }`;

test('after the user has narrowed a rule, the unchanged file passes that on', async () => {
  const cluster = new ClusterInVault(vault, 'edit');
  await cluster.apply(FILE);
  const mount = await vault.request<{ data: { accessor: string } }>(
    'GET',
    'sys/mounts/auth/edit-pods',
  );
  const role = rolePlaceholder(mount.data.accessor);
  await cluster.addRules('own-folder', deny(`edit/apps/${role}/admin/*`));
  await cluster.apply(FILE);
  await cluster.editPolicy('own-folder', (text) => text.replace('/admin/*', '/admin/db'));
  await cluster.apply(FILE);
  const paths = ['mail', 'db'].map((name) => `secret/data/edit/apps/pay/admin/${name}`);
  const token = await cluster.pod(LEDGER, 'sa_pay_ledger');
  assert.deepEqual(await cluster.readable(token, paths), [paths[0]]);
});

test("a grant doesn't move away from under a deny rule in the other policy of a service account", async () => {
  const cluster = new ClusterInVault(vault, 'deny');
  const file = (forAll: string, forLedger: string) => ({
    grants: [
      { namespaces: ['pay'], read: [`secret/${forAll}/*`] },
      ofLedger(`secret/${forLedger}/*`),
    ],
  });
  await cluster.apply(file('team', 'app'));
  await cluster.addRules('grants.sa_pay_ledger', deny('team/root'));
  await cluster.addRules('grants.pay', deny('app/root'));
  await assert.rejects(cluster.apply(file('moved', 'app')), /grants\.sa_pay_ledger: .*team\/root/);
  await assert.rejects(cluster.apply(file('team', 'moved')), /grants\.pay: .*app\/root/);
});

test('the advice for closing an earlier folder also closes it for service accounts', async () => {
  const cluster = new ClusterInVault(vault, 'moves');
  await cluster.apply(FILE);
  const token = await cluster.pod(LEDGER, 'sa_pay_ledger');
  const moved = { ...FILE, folder: 'moves/teams' };
  const output = await cluster.apply(moved, '--as-given=folder 2>&1');
  const paths = ['apps', 'teams'].map((name) => `secret/data/moves/${name}/pay/db`);
  assert.deepEqual(await cluster.readable(token, paths), paths);
  const [, command = ''] =
    /close it:\n(.*)\nThen apply the access file of moves again/.exec(output) ??
    assert.fail(output);
  await cluster.administrator.types(command);
  await cluster.apply(moved);
  assert.deepEqual(await cluster.readable(token, paths), [paths[1]]);
});

test('the next run completes a move that was interrupted between two policies', async () => {
  const cluster = new ClusterInVault(vault, 'half');
  await cluster.apply(FILE);
  const path = 'sys/policies/acl/half-grants.sa_pay_ledger';
  const { policy } = (await vault.request<{ data: { policy: string } }>('GET', path)).data;
  const moved = { ...FILE, folder: 'half/teams' };
  await cluster.apply(moved, '--as-given=folder');
  await vault.request('PUT', path, { policy });
  await cluster.apply(moved, '--as-given=folder');
  const paths = ['apps', 'teams'].map((name) => `secret/data/half/${name}/pay/db`);
  assert.deepEqual(
    await cluster.readable(await cluster.pod(LEDGER, 'sa_pay_ledger'), paths),
    paths,
  );
});

test('a run says which tokens outlast a smaller or a removed group', async () => {
  const cluster = new ClusterInVault(vault, 'less');
  const file = (...namespaces: string[]) => ({
    groups: [{ name: 'previews', namespaces, folder: 'less/previews' }],
  });
  await cluster.apply(file('pr-*', 'qa-*', 'demo'));
  const smaller = file('pr-*', 'demo*');
  assert.match(await cluster.apply(smaller), /keep the access of group_previews.*: qa-\*\n/);
  assert.doesNotMatch(await cluster.apply(smaller), /keep the access/);
  assert.match(await cluster.apply({}), /group_previews.*less-own-folder.* cleanup --cluster less/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { loadOptions } from '../../../../src/cli/common/access/options/load-options.ts';
import { atTheEnd } from '../../../support/config/config-text.ts';
import { settingsOf } from '../../../support/config/load.ts';
import { converted, externalSecret, store } from '../../../support/convert.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startOpenBao, startOpenBaoPersistent } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const OBJECTS = 5_000;
const pathOf = (index: number) => `production/services/service-${index}/database`;
const grantsIn = (text: string) =>
  loadOptions({ filename: 'access.yaml' }, () => text).grants ?? [];

test('5,000 objects with paths of their own go through convert and setup', async () => {
  const objects = Array.from({ length: OBJECTS }, (_, index) =>
    externalSecret(
      { dataFrom: [{ extract: { key: pathOf(index) } }] },
      { name: `app-${index}`, namespace: `team-${index % 25}` },
    ),
  );
  const { code, textOf } = await converted([store(), ...objects]);
  assert.equal(code, 0);
  const grants = grantsIn(textOf('_grants.yaml'));
  await kvOn(vault);
  await new Administrator(vault).setsUp({ ...planFor(vault, tokenIssuer()), grants });
  const { data } = await vault.request<{ data: { policy: string } }>(
    'GET',
    'sys/policies/acl/prod-controllers',
  );
  assert.equal(data.policy.match(/service-\d/g)?.length, OBJECTS);
});

test('the controllers take those grants even if each is for another namespace', () => {
  const written = Array.from({ length: OBJECTS }, (_, index) => ({
    namespaces: [`team-${index}`],
    read: [`secret/${pathOf(index)}`],
  }));
  const grants = grantsIn(stringify({ grants: written }));
  const namespaceRoles = {
    mount: 'pods',
    policy: 'own',
    loginMount: 'accounts',
    namespaces: ['*'],
    grants,
  };
  const config = atTheEnd(stringify({ namespaceRoles }, { aliasDuplicateObjects: false }));
  assert.ok(config.length < 2 ** 20);
  assert.equal(settingsOf(config).namespaceRoles?.grants.length, OBJECTS);
});

test('a namespace can read exactly its 1,500 paths, and the controllers only their metadata', async () => {
  // Raft storage limits the size of a policy.
  await using onRaft = await startOpenBaoPersistent();
  const objects = Array.from({ length: 1_500 }, (_, index) =>
    externalSecret({ dataFrom: [{ extract: { key: pathOf(index) } }] }, { name: `app-${index}` }),
  );
  const { textOf } = await converted([store(), ...objects]);
  const grants = grantsIn(textOf('_grants.yaml'));
  await kvOn(onRaft);
  await new Administrator(onRaft).setsUp({ ...planFor(onRaft, tokenIssuer()), grants });
  const names = grants.flatMap(({ read }) => read).map((path) => path.replace('secret/', ''));
  // Vault evaluates the whole policy for each path, so asking about all of them would take minutes.
  const sample = names.filter((_, index) => index % 30 === 29);
  const others = [pathOf(1_500), `${pathOf(0)}/below`, 'apps/team-0/db'];
  const readableWith = async (
    policies: readonly string[],
    endpoint: string,
    asked: readonly string[],
  ) => {
    const { auth } = await onRaft.request<{ auth: { client_token: string } }>(
      'POST',
      'auth/token/create',
      { policies },
    );
    const paths = asked.map((name) => `secret/${endpoint}/${name}`);
    const { data } = await onRaft.request<{ data: Record<string, string[]> }>(
      'POST',
      'sys/capabilities',
      { token: auth.client_token, paths },
    );
    return paths.filter((path) => data[path]?.includes('read')).length;
  };
  const role = await onRaft.request<{ data: { token_policies: string[] } }>(
    'GET',
    'auth/prod-pods/role/shop',
  );
  assert.equal(await readableWith(role.data.token_policies, 'data', sample), 50);
  assert.equal(await readableWith(role.data.token_policies, 'data', others), 0);
  assert.equal(await readableWith(['prod-controllers'], 'metadata', sample), 50);
  assert.equal(await readableWith(['prod-controllers'], 'data', sample), 0);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { loadOptions } from '../../../../src/cli/setup/options/load-options.ts';
import { atTheEnd } from '../../../support/config/config-text.ts';
import { settingsOf } from '../../../support/config/load.ts';
import { converted, externalSecret, store } from '../../../support/convert.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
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

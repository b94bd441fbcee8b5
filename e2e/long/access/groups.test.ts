/** Previews, an app's private secret and a secret for every namespace, all from one access file. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import { CREATE_SHOP, type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf } from '../../support/pods.ts';
import { postgresVariables } from '../../support/postgres-variables.ts';
import { Reader } from '../../support/reader.ts';
import { APPLY, guide } from '../../support/shop.ts';
import type { TeamApp } from '../../support/team-app.ts';
import { TeamInstallation } from '../../support/team-installation.ts';
import { deleteNamespaces, restart } from '../../support/users.ts';

const PREVIEWS = Array.from({ length: 20 }, (_, at) => `pr-${at + 1}`);
const HEAD = `registry: registry.example/team
namespaces: [shop, pay]
groups:
  - { name: previews, namespaces: ['pr-*'], folder: previews/web, read: [database/creds/shop.web] }
grants:
  - { namespaces: ['*'], read: [secret/shared/registry] }
  - { namespaces: [shop], read: [database/creds/shop.web] }
`;
const PRIVATE =
  '  - { namespaces: [pay], service-accounts: [ledger], read: [secret/private/ledger] }\n';

const reader = new Reader();
const installation = new TeamInstallation(reader);
let postgres: Postgres;
afterEach(reportIfFailed);

function asking(app: TeamApp, lines: readonly string[], serviceAccountName?: string): TeamApp {
  const { metadata, spec } = app.manifest.spec.template;
  metadata.annotations['pod.boostport.com/vault-env'] = lines.join('\n');
  Object.assign(spec, { serviceAccountName });
  return app;
}

/** The same manifest in every namespace. It starts only with the value of `./api` in both of its forms. */
function web(namespace: string): TeamApp {
  const app = asking(installation.app(namespace), [
    'KEY = ./api#key',
    'REGISTRY = secret/shared/registry#key',
    'DB_USER = database/creds/shop.web#username',
  ]);
  const secretKeyRef = { name: 'from-vault.api', key: 'key' };
  app.manifest.spec.template.spec.containers[0].env = [
    { name: 'SAME', valueFrom: { secretKeyRef } },
  ];
  app.checksAtStart(
    '[ "$SAME" = "$KEY" ] && [ "$REGISTRY" = everyone ] && [ "$DB_USER" ] || exit 1',
  );
  return app;
}

async function start(app: TeamApp, value: string): Promise<void> {
  await kubectl('create', 'namespace', app.namespace);
  await app.deploy();
  await app.serves(value);
}

function list(path: string): Promise<string[]> {
  return installation.vault.request<{ data: { keys: string[] } }>('LIST', path).then(
    ({ data }) => data.keys,
    () => [],
  );
}

const users = () => list('sys/leases/lookup/database/creds/shop.web');
const lasting = () =>
  Promise.all(['auth/e2e-pods/role', 'identity/entity/id', 'sys/policies/acl'].map(list));

describe('one access file', { skip: !isOwnCluster() && 'runs programs on the node' }, () => {
  const ledger = asking(
    installation.app('pay'),
    ['KEY = secret/private/ledger#key', 'OWN = ./api#key'],
    'ledger',
  );

  before(
    diagnosed(async () => {
      postgres = await startPostgres(ADDRESSES.node);
      await postgres.run(`${CREATE_SHOP} SET ROLE admin; CREATE USER web IN ROLE shop;`);
      reader.exports(postgresVariables(postgres));
      await installation.install();
      await reader.types(guide('how-to/database', 'Connect Vault to the database'));
      await reader.typed(`vault kv put secret/shared/registry key=everyone
        vault kv put secret/previews/web/api key=first
        vault kv put secret/apps/shop/api key=production
        vault kv put secret/private/ledger key=private`);
      reader.writes('access.yaml', HEAD + PRIVATE);
      reader.writes('values.own.yaml', 'rollouts: { interval: 5s }\n');
      assert.match(await reader.typed(`exec 2>&1; ${APPLY}`), /\D0 failed/);
    }),
  );
  after(async () => {
    await using _ = postgres;
    await installation[Symbol.asyncDispose]();
  });

  test('twenty previews come, roll out and go with production’s manifest, and leave nothing', async () => {
    await Promise.all([start(web('shop'), 'production'), start(web('pr-0'), 'first')]);
    const before = await lasting();
    assert.ok(before.every((names) => names.length > 0));
    const apps = PREVIEWS.map(web);
    await Promise.all(apps.map((app) => start(app, 'first')));
    assert.equal((await users()).length, 22);
    await reader.typed('vault kv put secret/previews/web/api key=second');
    for (const app of apps) await app.serves('second');
    assert.match(await reader.typed('kubernetes-vault uses secret/previews/web/api -A'), /pr-20/);
    await deleteNamespaces(...PREVIEWS);
    await eventually('only two users are left', async () => (await users()).length === 2, 180_000);
    assert.deepEqual(await lasting(), before);
  });

  test('ledger reads its private secret and its namespace’s, and Vault denies its neighbour', async () => {
    await ledger.prepare();
    await ledger.kubectl('create', 'serviceaccount', 'ledger');
    await ledger.deploy();
    await ledger.serves('private');
    await reader.typed('vault kv put secret/private/ledger key=changed');
    await ledger.serves('changed');

    const neighbour = asking(installation.app('pay'), ['KEY = secret/private/ledger#key']);
    neighbour.manifest.metadata.name = 'neighbour';
    await neighbour.deploy();
    await neighbour.event(/^VaultSecretFailed.*secret\/private\/ledger/);
    await neighbour.serves('changed', 1, 1);
    await neighbour.kubectl('delete', 'deployment/neighbour', '--cascade=foreground');
    assert.match(await reader.typed('kubernetes-vault doctor'), /\D0 failed/);
  });

  test('after its last grant, the role stays while a pod has it, and then goes', async () => {
    const hasRole = async () => (await list('auth/e2e-pods/role')).includes('sa_pay_ledger');
    reader.writes('access.yaml', HEAD);
    await assert.rejects(reader.typed(APPLY), /pay.*web.*secret\/private\/ledger/s);
    await asking(ledger, ['KEY = ./api#key'], 'ledger').deploy();
    await ledger.serves('first');
    await reader.typed(`${APPLY}; ${APPLY}`);
    assert.ok(await hasRole());

    await restart('pay', 'deployment/web');
    await ledger.serves('first');
    const [pod = assert.fail()] = await ledger.pods();
    assert.doesNotMatch(await logOf(pod, { container: 'kubernetes-vault' }), /sa_pay_ledger/);
    await reader.typed(APPLY);
    assert.ok(!(await hasRole()));
  });

  test('a group goes in one command, but not by accident', async () => {
    reader.writes('access.yaml', HEAD.replace(/groups:\n.*\n/, ''));
    await assert.rejects(reader.typed(APPLY), /delete the role group_previews.*pr-0\/web-/s);
    await reader.typed(`${APPLY} --as-given=access`);
    assert.deepEqual((await list('auth/e2e-pods/role')).toSorted(), ['pay', 'shop']);
  });
});

/** The recipes of database.md. Both databases run beside the node. */
import assert from 'node:assert/strict';
import { chmodSync, globSync } from 'node:fs';
import { dirname } from 'node:path';
import { openSession, startMariaDb } from '../../../test/support/real/mariadb.ts';
import { CREATE_SHOP, type Login, type Postgres } from '../../../test/support/real/postgres.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ScratchFolder } from '../../../test/support/real/scratch-folder.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { applyObjects } from '../../support/kubectl.ts';
import { isReady, podsOf } from '../../support/pods.ts';
import { postgresVariables } from '../../support/postgres-variables.ts';
import { passage, type Reader } from '../../support/reader.ts';
import { environmentOf, guide, readyPod } from '../../support/shop.ts';
import { busyboxShell, loadStandIn, withLibraries } from '../../support/stand-in-images.ts';
import {
  checkOf,
  developerOf,
  follow,
  readerIn,
  savesExample,
  soon,
  soonPrints,
} from './developer.ts';

export const ON_MARIADB = 'store';

export async function loadPostgresImage(): Promise<void> {
  const packages = `${dirname(findBinary('psql'))}/packages`;
  const [program = findBinary('psql')] = globSync(`${packages}/usr/lib/postgresql/*/bin/psql`);
  const { files, command } = await withLibraries(
    program,
    'real-psql',
    globSync(`${packages}/{usr/lib,lib}/*-linux-gnu`),
  );
  const psql = new ScratchFolder('psql').write(
    'psql',
    `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`,
  );
  chmodSync(psql, 0o755);
  await loadStandIn('library/postgres:17', { ...busyboxShell(), ...files, psql });
}

/** Connects Vault to the database, and gives it the name that the examples use. */
export async function connectPostgres(admin: Reader, postgres: Postgres): Promise<void> {
  await postgres.run(`${CREATE_SHOP}\nCREATE DATABASE shop OWNER shop;`);
  admin.exports(postgresVariables(postgres, 'shop'));
  await admin.types(guide('how-to/database', 'Connect Vault to the database'));
  const metadata = { name: 'db-postgresql', namespace: 'shop' };
  await applyObjects(
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { ports: [{ name: 'sql', port: 5432 }] } },
    {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { ...metadata, labels: { 'kubernetes.io/service-name': metadata.name } },
      addressType: 'IPv4',
      endpoints: [{ addresses: [ADDRESSES.node] }],
      ports: [{ name: 'sql', port: postgres.port }],
    },
  );
}

export async function initContainer(developer: Reader, postgres: Postgres): Promise<void> {
  const recipe = guide('how-to/database', 'Run a migration in an init container');
  const release = (sql: string): Promise<string> =>
    developer.typed(`sed "s/CREATE TABLE[^']*/${sql}/" migration.yaml | kubectl apply -f -`);
  savesExample(developer, 'migration.yaml');
  await follow(developer, recipe);
  await assertOwnedByShop(postgres, 'stock');

  const before = await readyNames('stock');
  await release('ALTER TABLE typo ADD amount int');
  await soonPrints(developer, checkOf(recipe), '"typo" does not exist');
  assert.deepEqual(await readyNames('stock'), before);

  await release('ALTER TABLE stock ADD amount int');
  await developer.typed('kubectl rollout status deployment/stock --timeout=3m');
  await postgres.run('SELECT amount FROM stock;', 'shop');
}

export async function helmHook(developer: Reader, postgres: Postgres): Promise<void> {
  const recipe = guide('how-to/database', 'Run a migration in a Helm hook');
  const release = (sql: string): Promise<string> =>
    developer.typed(
      `helm upgrade --install invoices deploy/examples/migration-hook --wait --set migration='${sql}'`,
    );
  const withoutGrant = `cp -r deploy/examples/migration-hook ungranted
    sed -i s/shop.web/shop.other/ ungranted/templates/migrate.yaml
    helm install invoices ./ungranted --wait`;
  await assert.rejects(developer.typed(withoutGrant), /failed pre-install/);
  await assert.rejects(developer.typed(checkOf(recipe)), /PodInitializing/);
  const advice = /`(kubectl .*?)`/.exec(passage(recipe))?.[1] ?? assert.fail('no advice');
  await soonPrints(developer, advice, 'VaultSecretFailed');

  await follow(developer, recipe);
  await assertOwnedByShop(postgres, 'invoices');

  const before = await readyNames('invoices');
  await assert.rejects(release('ALTER TABLE typo ADD author text'), /pre-upgrade hooks failed/);
  assert.match(await developer.typed(checkOf(recipe)), /"typo" does not exist/);
  assert.deepEqual(await readyNames('invoices'), before);

  await release(
    'ALTER TABLE invoices ADD author text DEFAULT session_user; INSERT INTO invoices VALUES (1)',
  );
  assert.notDeepEqual(await readyNames('invoices'), before);
  await soon('the Job’s user is dropped', () =>
    assertRow(postgres, 'invoices WHERE author NOT IN (SELECT rolname FROM pg_roles)'),
  );
}

export async function mariaDb(admin: Reader): Promise<void> {
  await using database = await startMariaDb(ADDRESSES.node);
  await database.run(`CREATE DATABASE ${ON_MARIADB}`);
  const reader = readerIn(ON_MARIADB, admin);
  reader.installs('mariadb', `'${findBinary('mariadb')}' --no-defaults`);
  reader.exports(database.variables);
  // PostgreSQL already uses the engine.
  reader.substitutes(/^vault secrets enable database\n/m, '');
  savesExample(reader, 'mysql.sql');
  await reader.types(guide('how-to/database', 'MySQL or MariaDB'));

  const developer = await developerOf(ON_MARIADB, admin);
  const loginOfPod = async (): Promise<Login> => {
    const { DB_USER, DB_PASSWORD } = await environmentOf(await readyPod('0 0', ON_MARIADB));
    return { username: DB_USER, password: DB_PASSWORD };
  };
  await developer.types(guide('how-to/database', 'A user for each pod'));
  const old = await loginOfPod();
  await database.run(`CREATE VIEW ${ON_MARIADB}.totals AS SELECT 7 AS total`, old);
  const hasEnded = await openSession(database, old);

  await developer.types(guide('how-to/database', 'Check the rotation'));
  await soon('the old pod’s session has ended', async () => hasEnded());
  await assert.rejects(database.run('SELECT 1', old), /account is locked/);
  assert.equal(await database.run(`SELECT * FROM ${ON_MARIADB}.totals`, await loginOfPod()), '7');
}

async function readyNames(app: string): Promise<string[]> {
  return (await podsOf('shop', `app=${app}`)).filter(isReady).map(({ metadata }) => metadata.name);
}

function assertOwnedByShop(postgres: Postgres, table: string): Promise<true> {
  return assertRow(postgres, `pg_tables WHERE tablename = '${table}' AND tableowner = 'shop'`);
}

async function assertRow(postgres: Postgres, from: string): Promise<true> {
  await postgres.run(`DO $$ BEGIN ASSERT EXISTS (SELECT FROM ${from}); END $$;`, 'shop');
  return true;
}

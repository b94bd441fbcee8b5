/** The statements of database.md for MySQL and MariaDB, as they are typed. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../../../support/docs/markdown.ts';
import { execute } from '../../../support/execute.ts';
import { shared } from '../../../support/installation/shared.ts';
import { openSession, startMariaDb } from '../../../support/real/mariadb.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import type { Login } from '../../../support/real/postgres.ts';
import { findBinary } from '../../../support/real/process/binaries.ts';
import { until } from '../../../support/until.ts';

const ROOT = new URL('../../../../', import.meta.url);

type User = Login & { readonly lease_id: string };

const [database, vault] = await Promise.all([shared(startMariaDb()), shared(startOpenBao())]);
await database.run('CREATE DATABASE shop; CREATE TABLE shop.orders (id int)');
await followGuide();

async function followGuide(adapt = (commands: string): string => commands): Promise<void> {
  const page = readFileSync(new URL('docs/how-to/database.md', ROOT), 'utf8');
  const script = `vault() { '${findBinary('openbao')}' "$@"; }
    mariadb() { '${findBinary('mariadb')}' --no-defaults "$@"; }
    ${adapt(commandsIn(sectionOf(page, 'MySQL or MariaDB')))}`;
  const env = {
    ...database.variables,
    PATH: process.env['PATH'],
    VAULT_ADDR: vault.addr,
    VAULT_TOKEN: vault.rootToken,
  };
  await execute('sh', ['-euc', script], { env, cwd: new URL('deploy/examples', ROOT) });
}

async function newUser(role = 'shop.web'): Promise<User> {
  type Answer = { data: Login; lease_id: string };
  const { data, lease_id } = await vault.request<Answer>('GET', `database/creds/${role}`);
  return { ...data, lease_id };
}

async function revoke({ lease_id }: User): Promise<void> {
  await vault.request('POST', 'sys/leases/revoke', { lease_id, sync: true });
}

async function exists({ username }: User): Promise<boolean> {
  return (await database.run('SELECT user FROM mysql.user')).includes(username);
}

test('a revocation drops the user and ends its sessions, but not those of another user', async () => {
  const [user, other] = [await newUser(), await newUser()];
  const firstHasEnded = await openSession(database, user);
  await openSession(database, other);
  const secondHasEnded = await openSession(database, user);
  await revoke(user);
  await until('both sessions have ended', () => firstHasEnded() && secondHasEnded());
  assert.equal(await exists(user), false);
  assert.ok((await database.run('SHOW PROCESSLIST')).includes(other.username));
});

const OBJECTS = [
  { kind: 'VIEW', body: 'AS SELECT 7 AS id', use: 'SELECT * FROM made' },
  { kind: 'PROCEDURE', body: '() SELECT 7', use: 'CALL made()' },
  {
    kind: 'TRIGGER',
    body: 'BEFORE INSERT ON orders FOR EACH ROW SET NEW.id = 7',
    use: 'INSERT INTO orders VALUES (1); SELECT * FROM orders',
  },
  {
    kind: 'EVENT',
    body: 'ON SCHEDULE EVERY 1 SECOND DO CREATE TABLE IF NOT EXISTS ticks SELECT 7 AS id',
    use: 'SELECT * FROM ticks',
  },
];

for (const { kind, body, use } of OBJECTS) {
  test(`a revoked user is locked out, and its ${kind.toLowerCase()} still works`, async () => {
    const [creator, next] = [await newUser(), await newUser()];
    await database.run('SET GLOBAL event_scheduler = OFF');
    await database.run(`USE shop; CREATE ${kind} made ${body}`, creator);
    const hasEnded = await openSession(database, creator);
    await revoke(creator);
    await until('the session has ended', hasEnded);
    await assert.rejects(database.run('SELECT 1', creator), /account is locked/i);
    await database.run('SET GLOBAL event_scheduler = ON');
    await until(
      'the object works',
      async () => (await database.run(`USE shop; ${use}`, next)) === '7',
    );

    await database.run(`DROP ${kind} shop.made`, next);
    await database.run(`CALL vault.remove_user('${creator.username}')`);
    assert.equal(await exists(creator), false);
  });
}

test('a second database, with a dash in its name, gets users of its own', async () => {
  await database.run('CREATE DATABASE `shop-eu`');
  await followGuide((commands) =>
    commands.replaceAll('shop', 'shop-eu').replace('vault secrets enable database', ''),
  );
  const user = await newUser('shop-eu.web');
  await database.run('CREATE TABLE `shop-eu`.orders (id int)', user);
  await assert.rejects(database.run('SELECT * FROM shop.orders', user), /denied/);
  await assert.rejects(database.run('SELECT * FROM `shop-eu`.orders', await newUser()), /denied/);
  await revoke(user);
  assert.equal(await exists(user), false);
});

test('a later user can replace a view, but not alter it', async () => {
  const [creator, next] = [await newUser(), await newUser()];
  await database.run('CREATE VIEW shop.totals AS SELECT 1', creator);
  await revoke(creator);
  await assert.rejects(database.run('ALTER VIEW shop.totals AS SELECT 2', next), /denied/);
  await database.run('CREATE OR REPLACE VIEW shop.totals AS SELECT 2', next);
  assert.equal(await database.run('SELECT * FROM shop.totals', next), '2');
});

test('a lease can be revoked after a restore has lost its user', async () => {
  const user = await newUser();
  await database.run(`DROP USER '${user.username}'`);
  await assert.doesNotReject(revoke(user));
});

test('an app may not remove users', async () => {
  await assert.rejects(database.run("CALL vault.remove_user('nobody')", await newUser()), /denied/);
});

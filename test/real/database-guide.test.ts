/** The Vault commands of database.md as they are typed, with an administrator of PostgreSQL who is no superuser. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../support/docs/markdown.ts';
import { execute } from '../support/execute.ts';
import { shared } from '../support/installation/shared.ts';
import { startOpenBao } from '../support/real/openbao.ts';
import { CREATE_SHOP, type Login, startPostgres } from '../support/real/postgres.ts';
import { findBinary } from '../support/real/process/binaries.ts';
import { until } from '../support/until.ts';

const PAGE = readFileSync(new URL('../../docs/how-to/database.md', import.meta.url), 'utf8');
const REFERENCE = readFileSync(
  new URL('../../docs/how-to/leaked-secret.md', import.meta.url),
  'utf8',
);

type User = Login & { readonly lease_id: string };

const [database, vault] = await Promise.all([shared(startPostgres()), shared(startOpenBao())]);
await database.run(CREATE_SHOP);
await follow('Connect Vault to the database');

function follow(heading: string): Promise<void> {
  return type(commandsIn(sectionOf(PAGE, heading)));
}

async function type(commands: string): Promise<void> {
  const env = {
    PATH: process.env['PATH'],
    VAULT_ADDR: vault.addr,
    VAULT_TOKEN: vault.rootToken,
    PGHOST: '127.0.0.1',
    PGPORT: String(database.port),
    PGDATABASE: 'postgres',
    PGUSER: database.admin.username,
    PGPASSWORD: database.admin.password,
  };
  const alias = `vault() { '${findBinary('openbao')}' "$@"; }`;
  await execute('sh', ['-euc', `${alias}\n${commands}`], { env });
}

async function newUser(role = 'shop.web'): Promise<User> {
  type Answer = { data: Login; lease_id: string };
  const { data, lease_id } = await vault.request<Answer>('GET', `database/creds/${role}`);
  return { ...data, lease_id };
}

const revoke = ({ lease_id }: User) =>
  vault.request('POST', 'sys/leases/revoke', { lease_id, sync: true });
const lookUp = ({ lease_id }: User) => vault.request('POST', 'sys/leases/lookup', { lease_id });
const writeAs = (user: User, seconds = 1) =>
  database.query(user, 'UPDATE orders SET id = 1;', seconds);

async function assertRows(count: number, from: string): Promise<true> {
  await database.run(`DO $$ BEGIN ASSERT (SELECT count(*) FROM ${from}) = ${count}; END $$;`);
  return true;
}

async function assertSessionsEnd(user: User, cause: () => Promise<unknown>): Promise<void> {
  const sessions = `pg_stat_activity WHERE usename = '${user.username}' AND query LIKE 'UPDATE%'`;
  await Promise.all([
    assert.rejects(writeAs(user, 30), { stderr: /terminating connection|backend died/ }),
    until('the user has sessions', () => assertRows(2, sessions)).then(cause),
  ]);
}

test('a renewal extends the user', async () => {
  const { username, lease_id } = await newUser();
  await vault.request('POST', 'sys/leases/renew', { lease_id, increment: '24h' });
  await assertRows(1, `pg_user WHERE usename = '${username}' AND valuntil > now() + '23h'`);
});

test('a revoked user loses its sessions and its login', async () => {
  const user = await newUser();
  await assertSessionsEnd(user, () => revoke(user));
  await assert.rejects(writeAs(user), { stderr: /password authentication failed/ });
});

test('a user with a table and a privilege of its own is dropped, and shop gets the table', async () => {
  const user = await newUser();
  await database.run(`GRANT CREATE ON SCHEMA public TO shop;
    SET ROLE shop; GRANT SELECT ON orders TO "${user.username}";
    SET ROLE "${user.username}"; CREATE TABLE own ();`);
  await revoke(user);
  await assertRows(0, `pg_roles WHERE rolname = '${user.username}'`);
  await assertRows(1, "pg_tables WHERE tablename = 'own' AND tableowner = 'shop'");
});

test('a user that cannot be dropped is locked out all the same', async () => {
  const user = await newUser();
  // The administrator can't take back what the superuser has granted.
  await database.run(`GRANT CREATE ON SCHEMA public TO "${user.username}";`);
  await assertSessionsEnd(user, () => assert.rejects(revoke(user)));
  await assert.rejects(writeAs(user), { stderr: /not permitted to log in/ });
  await database.run(`DROP OWNED BY "${user.username}";`);
  await revoke(user);
});

for (const way of ['a superuser', '-force']) {
  test(`a right in another database stops a revocation, and the reference's advice with ${way} completes it`, async () => {
    const advice = sectionOf(REFERENCE, 'If a revocation fails');
    const revoking = () => follow('If you restore the database');
    const users = [await newUser(), await newUser()];
    // Vault revokes the leases in the order of their IDs.
    const [stuck, later] = users.toSorted((a, b) => (a.lease_id < b.lease_id ? -1 : 1));
    assert.ok(stuck && later);
    await database.run(`GRANT CREATE ON SCHEMA public TO "${stuck.username}";`, 'template1');

    await assert.rejects(revoking(), { stderr: /cannot be dropped/ });
    await assert.rejects(writeAs(stuck), { stderr: /not permitted to log in/ });
    await lookUp(stuck);
    await writeAs(later);

    if (way === '-force') {
      await type(commandsIn(advice));
    } else {
      const sql = /```sql\n(.*)/.exec(advice)?.[1] ?? assert.fail();
      await database.run(sql.replaceAll('v-…', stuck.username), 'template1');
      await revoking();
    }
    for (const user of users) {
      await assert.rejects(lookUp(user), /invalid lease/);
      await assert.rejects(writeAs(user), { stderr: /FATAL/ });
    }
  });
}

test('the command for a restored database ends the leases of lost users, and none of a role with a longer name', async () => {
  const { data } = await vault.request<{ data: object }>('GET', 'database/roles/shop.web');
  await vault.request('POST', 'database/roles/shop.web-eu', data);
  const [lost, other] = [await newUser(), await newUser('shop.web-eu')];
  await database.run(`DROP ROLE "${lost.username}";`);
  await follow('If you restore the database');
  await assert.rejects(lookUp(lost), /invalid lease/);
  await lookUp(other);
});

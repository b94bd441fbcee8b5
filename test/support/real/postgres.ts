import { createHash, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { execute } from '../execute.ts';
import { findBinary } from './process/binaries.ts';
import { dyingWithUs } from './process/dying-with-us.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';

/** PostgreSQL refuses to run as root, so it sees another user, who owns the same files. */
const AS_USER = ['--user', '--map-user=1000', '--map-group=1000'];

/** The role and the table of the guides' app. Since PostgreSQL 16, it matters who has created a role. */
export const CREATE_SHOP = `SET ROLE admin; CREATE ROLE shop; RESET ROLE;
  CREATE TABLE orders AS SELECT 1 AS id; ALTER TABLE orders OWNER TO shop;`;

export interface Login {
  readonly username: string;
  readonly password: string;
}

/** A real PostgreSQL; disposing ends it and removes its files. */
export interface Postgres extends AsyncDisposable {
  readonly port: number;
  readonly superuser: Login;
  /** Has only CREATEROLE, because a managed service gives its customers no superuser. */
  readonly admin: Login;
  /** Runs statements as the superuser, by default in the database `postgres`. */
  run(sql: string, database?: string): Promise<void>;
  /** Runs this query repeatedly over two connections that live for `seconds`. Throws if one of them fails. */
  query(login: Login, sql: string, seconds: number): Promise<void>;
}

export async function startPostgres(address = '127.0.0.1'): Promise<Postgres> {
  const folder = new ScratchFolder('postgres');
  const admin = { username: 'admin', password: randomBytes(16).toString('hex') };
  const superuser = { username: 'postgres', password: randomBytes(16).toString('hex') };
  writeFileSync(folder.file('password'), superuser.password);
  const data = folder.file('data');
  const how = [`--pwfile=${folder.file('password')}`, '--auth=scram-sha-256', '--no-sync'];
  const initdb = [findBinary('initdb'), '-D', data, '-U', superuser.username, '--locale=C', ...how];
  await execute('unshare', [...AS_USER, ...initdb]);
  writeFileSync(`${data}/pg_hba.conf`, 'host all all all scram-sha-256\n');
  const port = await freePort(address);
  const benchmark = async (
    { username, password }: Login,
    sql: string,
    how: readonly string[],
    database = 'postgres',
  ) => {
    const file = folder.file(`${createHash('sha256').update(sql).digest('hex')}.sql`);
    writeFileSync(file, sql);
    const at = ['-h', address, '-p', String(port), '-U', username, database];
    const env = { PATH: process.env['PATH'], PGPASSWORD: password };
    await execute(findBinary('pgbench'), ['-n', '-f', file, ...how, ...at], { env });
  };
  const run = (sql: string, database?: string) => benchmark(superuser, sql, ['-t', '1'], database);
  const settings = [`listen_addresses=${address}`, 'fsync=off', `unix_socket_directories=`];
  const server = new ServerProcess({
    name: 'postgres',
    path: 'unshare',
    args: [
      ...AS_USER,
      ...dyingWithUs(),
      ...[findBinary('postgres'), '-D', data, '-p', String(port)],
      ...settings.flatMap((setting) => ['-c', setting]),
    ],
    cwd: folder.path,
    log: folder.file('log'),
  });
  await server.ready(() => run('SELECT 1;'));
  await run(`CREATE USER admin CREATEROLE PASSWORD '${admin.password}';`);
  return {
    port,
    superuser,
    admin,
    run,
    query: (login, sql, seconds) =>
      benchmark(login, sql, ['-c', '2', '-R', '100', '-T', String(seconds)]),
    async [Symbol.asyncDispose]() {
      await server.kill();
      folder.remove();
    },
  };
}

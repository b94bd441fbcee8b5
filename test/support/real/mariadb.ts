import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { obtained } from '../../../tools/servers/obtained.ts';
import { execute } from '../execute.ts';
import { until } from '../until.ts';
import type { Login } from './postgres.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import { ScratchFolder } from './scratch-folder.ts';

/** A real MariaDB; disposing ends it and removes its files. */
export interface MariaDb extends AsyncDisposable {
  /** With these variables, `mariadb -u root` logs in. */
  readonly variables: Readonly<Record<string, string>>;
  /** Runs statements, by default as root, and returns their rows. */
  run(sql: string, login?: Login): Promise<string>;
}

export async function startMariaDb(address = '127.0.0.1'): Promise<MariaDb> {
  const path = await obtained('mariadbd', process.env);
  const client = await obtained('mariadb', process.env);
  const folder = new ScratchFolder('mariadb');
  const root = { username: 'root', password: randomBytes(16).toString('hex') };
  const port = await freePort(address);
  const variables = { MYSQL_HOST: address, MYSQL_TCP_PORT: String(port), MYSQL_PWD: root.password };
  const run = async (input: string, { username, password }: Login = root): Promise<string> => {
    const env = { ...variables, PATH: process.env['PATH'], MYSQL_PWD: password };
    const args = ['--no-defaults', '--skip-column-names', '-u', username];
    return (await execute(client, args, { env, input })).stdout.trim();
  };

  const unpacked = join(dirname(path), 'packages/usr');
  const base = existsSync(unpacked) ? unpacked : dirname(dirname(path));
  const settings = [
    '--no-defaults',
    `--basedir=${base}`,
    `--datadir=${folder.file('data')}`,
    `--user=${userInfo().username}`,
    '--innodb-log-file-size=8M',
  ];
  // mariadb-install-db would need a program from another package.
  const tables = readFileSync(join(base, 'share/mysql/mysql_system_tables.sql'), 'utf8');
  mkdirSync(folder.file('data'));
  await execute(path, [...settings, '--bootstrap'], {
    input: `CREATE DATABASE mysql;\nUSE mysql;\n${tables}`,
  });
  const createRoot = `GRANT ALL ON *.* TO root IDENTIFIED BY '${root.password}' WITH GRANT OPTION;\n`;
  const server = new ServerProcess({
    name: 'mariadbd',
    path,
    args: [
      ...settings,
      `--bind-address=${address}`,
      `--port=${port}`,
      '--socket=',
      '--skip-name-resolve',
      `--init-file=${folder.write('root.sql', createRoot)}`,
    ],
    cwd: folder.path,
    log: folder.file('log'),
  });
  await server.ready(() => run('SELECT 1'));
  return {
    variables,
    run,
    async [Symbol.asyncDispose]() {
      await server.kill();
      folder.remove();
    },
  };
}

/** Opens a session that stays for ten minutes, and returns a check of whether it has been ended. */
export async function openSession(database: MariaDb, login: Login): Promise<() => boolean> {
  const query = `SELECT SLEEP(600) AS session_${randomBytes(4).toString('hex')}`;
  let hasEnded = false;
  database.run(query, login).catch(() => {
    hasEnded = true;
  });
  await until('the session is open', async () =>
    (await database.run('SHOW PROCESSLIST')).includes(query),
  );
  return () => hasEnded;
}

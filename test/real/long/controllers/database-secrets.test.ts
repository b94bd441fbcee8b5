import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { parseExpiry } from '../../../../src/shared/wire/expiry.ts';
import { appRoleOn } from '../../../support/init/app-role.ts';
import { InitContainer } from '../../../support/init/init-container.ts';
import { post } from '../../../support/init/post.ts';
import { probeReadiness } from '../../../support/init/typical-sidecar.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { isRefused } from '../../../support/real/admin-client.ts';
import { type OpenBao, startOpenBao } from '../../../support/real/openbao.ts';
import { type Login, type Postgres, startPostgres } from '../../../support/real/postgres.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { until } from '../../../support/until.ts';

const ROTATIONS = 3;
const TTL_SECONDS = 12;
const POLICY = 'path "database/+/*" { capabilities = ["read"] }';
const CREATE = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;
const QUERY = 'SELECT count(*) FROM orders;';

/** How Vault makes the users of each role: as most people do it, and with the rights of a lasting user. */
const ROLES = {
  shop: [CREATE, 'GRANT SELECT ON orders TO "{{name}}"'],
  lasting: [CREATE, 'GRANT owner TO "{{name}}"', 'ALTER ROLE "{{name}}" SET ROLE owner'],
};

/** Makes Vault create users of the database that live for 12 s, whatever is renewed. */
async function makeUsers(vault: OpenBao, { port, superuser, run }: Postgres): Promise<void> {
  await run('CREATE ROLE owner; CREATE TABLE orders (id int); ALTER TABLE orders OWNER TO owner;');
  await vault.request('POST', 'sys/mounts/database', { type: 'database' });
  await vault.request('POST', 'database/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    allowed_roles: ['*'],
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres?sslmode=disable`,
    ...superuser,
  });
  const ttl = { default_ttl: `${TTL_SECONDS}s`, max_ttl: `${TTL_SECONDS}s` };
  for (const [role, statements] of Object.entries(ROLES)) {
    const settings = { db_name: 'shop', creation_statements: statements, ...ttl };
    await vault.request('POST', `database/roles/${role}`, settings);
  }
  await vault.request('POST', 'sys/policies/acl/shop', { policy: POLICY });
}

const [database, vault] = await Promise.all([shared(startPostgres()), shared(startOpenBao())]);
await makeUsers(vault, database);
const approle = await appRoleOn(vault, { roles: ['shop'] });
await vault.request('POST', 'auth/approle/role/shop', { token_policies: ['default', 'shop'] });

async function sidecarWith(VAULT_SECRETS: string, more = {}): Promise<InitContainer> {
  const environment = {
    VAULT_ROLE_ID: approle.roleId('shop'),
    VAULT_SECRETS,
    KEEP_RENEWING: 'true',
    ...more,
  };
  const container = await InitContainer.listening({ environment });
  await container.push(await approle.push('shop'));
  return container;
}

/** Waits until Vault has no lease below `path`, which it answers with 404. Then the database must refuse the user. */
async function assertRevoked(path: string, login: Login): Promise<void> {
  await until(`${path} has no lease`, () =>
    isRefused(vault.request('LIST', `sys/leases/lookup/${path}`), 404),
  ).catch((error) => assert.fail([error.message, ...vault.errors].join('\n')));
  await assert.rejects(database.query(login, 'SELECT 1;', 1), {
    stderr: /password authentication failed/,
  });
}

test('while a database password is replaced three times, only connections that outlive their user fail', async () => {
  await using container = await sidecarWith(
    'db.json = database/creds/shop\nlasting.json = database/creds/lasting',
  );
  const login = (file: string) => JSON.parse(container.file(file)) as Login;
  const longer = TTL_SECONDS * 2;
  await Promise.all([
    assert.rejects(database.query(login('db.json'), QUERY, longer), {
      stderr: /permission denied for table orders/,
    }),
    // With SET ROLE, even connections that outlive their user lose no query.
    database.query(login('lasting.json'), QUERY, longer),
    (async () => {
      const users = new Set<string>();
      while (users.size <= ROTATIONS) {
        const current = login('db.json');
        users.add(current.username);
        await database.query(current, QUERY, 1);
      }
    })(),
  ]);
  const last = login('db.json');
  container.signal('SIGTERM');
  assert.equal(await container.ended(), 0);
  await assertRevoked('database/creds/shop', last);
});

test('the password of a static role follows its rotation, long before SECRETS_REFRESH', async () => {
  await database.run("CREATE ROLE fixed LOGIN PASSWORD 'x';");
  const role = { db_name: 'shop', username: 'fixed', rotation_period: '6s' };
  await vault.request('POST', 'database/static-roles/fixed', role);
  await using container = await sidecarWith('db.json = database/static-creds/fixed');
  const first = container.file('db.json');
  await until('the file changes', () => container.file('db.json') !== first);
  const login: Login = JSON.parse(container.file('db.json'));
  assert.ok(!first.includes(login.password));
  await database.query(login, 'SELECT 1;', 1);
});

/** A role of its own for each test, whose users live for an hour, and for a day at most. */
async function lastingRole(name: string, ttl = '1h'): Promise<string> {
  const settings = {
    db_name: 'shop',
    creation_statements: [CREATE],
    default_ttl: ttl,
    max_ttl: '24h',
  };
  await vault.request('POST', `database/roles/${name}`, settings);
  return `database/creds/${name}`;
}

async function problemsOf({ host, port }: InitContainer) {
  return (
    parseExpiry((await post({ host, port, path: '/expiry', method: 'GET' })).body).problems ?? []
  );
}

for (const sync of [true, false]) {
  test(`a lease that an operator revokes (sync=${sync}) is replaced long before its renewal`, async () => {
    const path = await lastingRole(`revoked-${sync}`);
    await using container = await sidecarWith(`db.json = ${path}`, { SECRETS_REFRESH: '1s' });
    const first = container.file('db.json');
    await vault.request('POST', `sys/leases/revoke-prefix/${path}`, { sync });
    await until('the sidecar notices', () =>
      container.says(quoting('src/pod/secrets/refresh/refresher.ts', /^/, 'a lease was revoked')),
    );
    await until('the file changes', () => container.file('db.json') !== first);
    await database.query(JSON.parse(container.file('db.json')), 'SELECT 1;', 1);
  });
}

test('a sidecar that is killed goes on with its user, which still ends with the pod', async () => {
  const path = await lastingRole('killed');
  const more = { VAULT_ADDR: vault.addr, STATE_PATH: new ScratchFolder('state').path };
  await using first = await sidecarWith(`db.json = ${path}`, more);
  const login = first.file('db.json');
  await until('it is ready', () => probeReadiness(first).then(() => true));
  first.signal('SIGKILL');
  const environment = { ...more, VAULT_ROLE_ID: approle.roleId('shop'), KEEP_RENEWING: 'true' };
  await using second = new InitContainer({
    environment: {
      ...environment,
      VAULT_SECRETS: `db.json = ${path}`,
      CREDENTIALS_PATH: first.credentials,
    },
  });
  // Until a probe has passed, a restarted sidecar can't tell the end of its pod from another restart, and revokes nothing.
  await until('it is ready again', () => probeReadiness(second).then(() => true));
  const leases = () =>
    vault.request<{ data: { keys: string[] } }>('LIST', `sys/leases/lookup/${path}`);
  assert.deepEqual([first.file('db.json'), (await leases()).data.keys.length], [login, 1]);
  await database.query(JSON.parse(login), 'SELECT 1;', 1);
  second.signal('SIGTERM');
  assert.equal(await second.ended(), 0);
  await assertRevoked(path, JSON.parse(login));
});

test('a variable is announced with the max TTL of its lease, and the lease keeps its TTL', async () => {
  const path = await lastingRole('variable');
  const annotations = new ScratchFolder('annotations');
  annotations.write('pod.boostport.com/vault-env', `DB_USER = ${path}#username`);
  await using container = await sidecarWith('', { ANNOTATIONS_PATH: annotations.path });
  await until('it says so', async () => (await problemsOf(container)).length > 0);
  const [problem] = await problemsOf(container);
  const hours = Math.round(((problem?.time ?? 0) - Date.now()) / 3_600_000);
  assert.deepEqual([problem?.reason, problem?.names, hours], ['variable-expires', ['DB_USER'], 24]);
  type Answer = { data: { keys: string[]; ttl: number } };
  const [id] = (await vault.request<Answer>('LIST', `sys/leases/lookup/${path}`)).data.keys;
  const { data } = await vault.request<Answer>('POST', 'sys/leases/lookup', {
    lease_id: `${path}/${id}`,
  });
  assert.ok(data.ttl <= 3_600, `${data.ttl}`);
});

function connect(name: string, to: string) {
  return vault.request('POST', `database/config/${name}`, {
    plugin_name: 'postgresql-database-plugin',
    allowed_roles: ['*'],
    verify_connection: false,
    connection_url: `postgresql://${to}/postgres?sslmode=disable`,
  });
}

async function podOfDatabase(name: string, at: string) {
  await connect(name, at);
  await vault.request('POST', `database/roles/${name}`, {
    db_name: name,
    creation_statements: [CREATE],
  });
  const environment = {
    VAULT_ROLE_ID: approle.roleId('shop'),
    VAULT_SECRETS: `db.json = database/creds/${name}`,
  };
  return await InitContainer.listening({ environment });
}

async function mistakesOf(container: InitContainer) {
  const reply = await container.push(await approle.push('shop'));
  return reply.kind === 'answered' && reply.diagnosis?.mistakes;
}

test('a new pod names the path of a database that hangs', async (t) => {
  const silent = createServer((socket) => t.after(() => socket.destroy()));
  t.after(() => silent.close());
  const port = await freePort('127.0.0.1');
  await once(silent.listen(port, '127.0.0.1'), 'listening');
  await using container = await podOfDatabase('silent', `admin:hunter2@127.0.0.1:${port}`);
  assert.deepEqual(await mistakesOf(container), [
    { kind: 'engine-timeout', path: 'database/creds/silent' },
  ]);
});

for (const [name, login, port, words] of [
  ['down', 'admin:hunter2', undefined, /connection refused/],
  ['wrong', 'admin:hunter2', database.port, /password authentication failed/],
  ['malformed', 'admin:hunter2/x', database.port, /cannot parse/],
] as const) {
  test(`a new pod reports the engine's error at once, and starts after the repair (${name})`, async () => {
    await using container = await podOfDatabase(
      name,
      `${login}@127.0.0.1:${port ?? (await freePort('127.0.0.1'))}`,
    );
    assert.deepEqual(await mistakesOf(container), [
      { kind: 'engine-error', path: `database/creds/${name}` },
    ]);
    await connect(name, `admin:${database.admin.password}@127.0.0.1:${database.port}`);
    assert.equal(await container.ended(), 0);
    assert.match(container.printed, words);
    assert.doesNotMatch(container.printed, /hunter2/);
  });
}

test('a running pod reports a database that is down as an outage, and recovers with it', async () => {
  const working = `admin:${database.admin.password}@127.0.0.1:${database.port}`;
  await connect('stopping', working);
  const role = { db_name: 'stopping', creation_statements: [CREATE], default_ttl: '4s' };
  await vault.request('POST', 'database/roles/stopping', role);
  await using container = await sidecarWith('db.json = database/creds/stopping');
  await connect('stopping', `admin:hunter2@127.0.0.1:${await freePort('127.0.0.1')}`);
  const reasons = async () => (await problemsOf(container)).map(({ reason }) => reason);
  await until('it names a cause', async () => (await reasons()).length > 1, 60_000);
  assert.deepEqual(await reasons(), ['expired', 'engine-unavailable']);
  await connect('stopping', working);
  await until('it has a new user', async () => (await reasons()).length === 0, 60_000);
});

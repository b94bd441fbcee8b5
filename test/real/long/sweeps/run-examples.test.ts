/** `run` serves each app in deploy/examples, with a real Vault and a real database. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { obtained } from '../../../../tools/servers/obtained.ts';
import { helmSucceeds } from '../../../support/chart/helm.ts';
import { webWith } from '../../../support/check.ts';
import { secretsVault } from '../../../support/init/secrets-vault.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startPostgres } from '../../../support/real/postgres.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { realReader } from '../../../support/secrets/real-reader.ts';

const { vault, put } = await shared(secretsVault());
const postgres = await shared(startPostgres());
await vault.request('POST', 'sys/mounts/database', { type: 'database' });
await vault.request('POST', 'database/config/shop', {
  plugin_name: 'postgresql-database-plugin',
  connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${postgres.port}/postgres`,
  allowed_roles: 'shop.web',
  ...postgres.superuser,
});
await vault.request('POST', 'database/roles/shop.web', {
  db_name: 'shop',
  creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
});
for (const name of ['worker', 'feed', 'mail', 'search', 'billing', 'db'])
  await put(`apps/shop/${name}`, { user: 'u', password: 'p', token: 't', license: 'l' });
await put('sample-app', { greeting: 'hello' });
const { reader } = await realReader(vault, {
  allowed: ['secret/data/apps/shop/*', 'secret/data/sample-app', 'database/creds/shop.web'],
});

const cwd = new URL('../../../../deploy/examples/', import.meta.url);
const tools = [await obtained('helm', process.env), await obtained('kubectl', process.env)];
const env = {
  PATH: [...tools.map(dirname), process.env['PATH']].join(':'),
  HOME: new ScratchFolder('home').path,
  VAULT_ADDR: vault.addr,
  VAULT_TOKEN: reader.access.login.token.reveal(),
};

function run(input: string, script: string) {
  const ours = [builtProgram('kubernetes-vault'), 'run', '-n', 'shop', ...input.split(' ')];
  const words = ['sh', '-c', `cd "$CREDENTIALS_PATH" && ${script}`];
  return promisify(execFile)(process.execPath, [...ours, '--', ...words], { cwd, env });
}

const LEASE = '--allow-lease database/creds/shop.web';
const WITH_USER = ['echo $PGUSER $PGPASSWORD', /^v-token-\S+ \S+/] as const;
const APPS: readonly (readonly [input: string, script: string, printed: RegExp])[] = [
  ['all-fields.yaml', '. ./app.env && echo $token', /^t\n/],
  ['generated-configmap', 'cat feed.yaml', /^token: "t"/],
  ['mailer.yaml', 'cat config.yaml', /password: "p"/],
  [`migration.yaml ${LEASE}`, ...WITH_USER],
  [`migration.yaml -c migrate ${LEASE}`, ...WITH_USER],
  [`web ./migration-hook --workload web ${LEASE}`, ...WITH_USER],
  [`web ./migration-hook --workload web-migrate ${LEASE}`, ...WITH_USER],
  ['one-file.yaml', 'cat license.key', /^l$/],
  ['web ./sample-chart --set auth.existingSecret=from-vault.db --local-paths', 'cat user', /^u$/],
  [
    'secrets-as-files.yaml -n sample-app --allow-read secret/sample-app',
    'cat greeting app.json',
    /^hello\{"greeting":"hello"\}$/,
  ],
  ['spring-boot.yaml --local-paths', 'cat "$SPRING_CONFIG_IMPORT"', /^password=p$/m],
];
const ONLY_A_TOKEN = ['native-sidecar.yaml', 'vault-agent.yaml'];

for (const [input, script, printed] of APPS) {
  test(input, async () => {
    const { stdout, stderr } = await run(input, script);
    assert.match(stdout, printed);
    assert.doesNotMatch(stderr, /warning|--/);
  });
}

test('a writer that Helm has rendered serves envFrom, also from another namespace', async () => {
  const files = new ScratchFolder('writer');
  const app = files.write(
    'web.json',
    JSON.stringify(webWith({}, { envFrom: [{ secretRef: { name: 'db' } }] })),
  );
  for (const [namespace, secrets] of Object.entries({
    shop: { db: { from: './db' } },
    platform: { 'shop.db': { name: 'db', namespaces: ['shop'], from: 'secret/apps/shop/db' } },
  })) {
    const values = files.write(
      'values.json',
      JSON.stringify({ global: { imageRegistry: 'registry.example' }, secrets }),
    );
    const chart = `${cwd.pathname}../helm/vault-secrets`;
    const writer = await helmSucceeds('template', 'secrets', chart, '-n', namespace, '-f', values);
    assert.equal(
      (await run(`${app} ${files.write('writer.yaml', writer)}`, 'echo $user')).stdout,
      'u\n',
    );
  }
});

test('an app that only gets a token is told to use your own', async () => {
  for (const file of ONLY_A_TOKEN)
    await assert.rejects(
      run(file, 'true'),
      quoting('src/cli/run/choose.ts', 'with your own token'),
    );
});

test('the remaining examples have no app', () => {
  const tried = [...APPS.flatMap(([input]) => input.split(/[ /]/)), ...ONLY_A_TOKEN];
  const others = readdirSync(cwd).filter((name) => !tried.includes(name));
  assert.deepEqual(others.sort(), ['README.md', 'change-freeze', 'mysql.sql']);
});

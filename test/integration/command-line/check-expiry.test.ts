/** `check --vault` finds the environment variables that expire, by their engine's type on a real Vault. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tryVault } from '../../../src/cli/check/try-vault.ts';
import { logInToRead } from '../../../src/cli/common/caller/login.ts';
import { type Finding, mistake } from '../../../src/cli/common/lint/finding.ts';
import { checkWorkloads } from '../../../src/cli/common/lint/workloads.ts';
import type { ManifestObject } from '../../../src/cli/common/manifests/shapes.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { readTextSync } from '../../../src/shared/base/user-text.ts';
import { webWith } from '../../support/check.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { shared } from '../../support/installation/shared.ts';
import { realReader } from '../../support/secrets/real-reader.ts';

const NAME = 'expiring-variable';
const secrets = await shared(secretsVault());
const { vault } = secrets;
const TYPES = ['database', 'rabbitmq', 'kubernetes', 'ssh', 'totp', 'transit', 'pki'];
for (const type of TYPES) await vault.request('POST', `sys/mounts/eu/${type}`, { type });
await vault.request('POST', 'old/creds/web', { password: 'hunter1' });
await secrets.put('apps/shop/db', { password: 'hunter2', next: 'eu/database/creds/hunter' });

/**
 * The findings of `--vault` about expiry. Plain `check` goes by a path's shape, so its finding is replaced with `earlier`.
 */
async function check(
  object: ManifestObject,
  { token = vault.rootToken, earlier = [] as readonly Finding[] } = {},
): Promise<string[]> {
  const workloads = checkWorkloads([object], { namespace: 'shop' }).map((one) => ({
    ...one,
    findings: earlier,
  }));
  const variables = { VAULT_ADDR: vault.addr, VAULT_TOKEN: token };
  using caller = await logInToRead({
    variables,
    readFile: readTextSync,
    clock: systemClock,
    complain() {},
  });
  const tried = await tryVault(workloads, [], caller);
  return tried.workloads
    .flatMap(({ findings }) => findings)
    .filter(({ message }) => /expire/.test(message))
    .map(({ severity, name = '', message }) => `${severity} ${name}: ${message}`);
}

const withLine = (source: string) => webWith({ env: `A = ${source}` });
const withDb = (body: string) => `{{ with secret "./db" }}${body}{{ end }}`;
const DATABASE = 'eu/database/creds/web#password';

async function assertExpires(object: ManifestObject, message = /./): Promise<void> {
  const [finding = '', ...more] = await check(object);
  assert.match(finding, /^mistake expiring-variable: /);
  assert.match(finding, /vault-on-change: rollout .*restart .*vault-on-expiry: ignore/);
  assert.match(finding, message);
  assert.doesNotMatch(finding, /hunter/);
  assert.deepEqual(more, []);
}

for (const source of [
  DATABASE,
  'eu/database/static-creds/web#password',
  'eu/rabbitmq/creds/web#password',
  'eu/kubernetes/creds/web#service_account_token kubernetes_namespace=shop',
  'eu/ssh/sign/web#signed_key public_key=a',
  'eu/totp/code/web#code',
  'pki/issuer/default/issue/web#certificate common_name=a.test',
  'auth/token/create#client_token ttl=1h',
  'auth/approle/role/shop/secret-id#secret_id ttl=1h',
  'identity/oidc/token/web#token',
  'eu/database/creds/$(POD_NAME)#password',
  withDb('{{ (secret .Data.data.next).Data.password }}'),
  '{{ if (secret "pki/cert/ca").Data }}{{ (secret "eu/totp/code/web").Data.code }}{{ end }}',
])
  test(`it expires: ${source}`, () => assertExpires(withLine(source)));

for (const source of [
  './db#password',
  'old/creds/web#password',
  'pki/cert/ca#certificate',
  'pki/issue/web#issuing_ca common_name=a.test',
  'eu/pki/issuer/default/json#certificate',
  'eu/ssh/config/ca#public_key',
  'eu/database/static-roles/web#username',
  'eu/transit/decrypt/web#plaintext ciphertext=a',
  'auth/token/lookup-self#id',
  'auth/approle/role/shop/role-id#role_id',
  'sys/policies/password/web/generate#password',
  withDb('{{ if eq .Data.data.password "" }}{{ secret "eu/totp/code/web" }}{{ end }}'),
])
  test(`it does not expire: ${source}`, async () =>
    assert.deepEqual(await check(withLine(source)), []));

test('a workload gets one error, and no credential is issued', async () => {
  const tokens = await secrets.tokens();
  const env = `A = auth/token/create#client_token ttl=1h\nB = ./db#password\nC = ${DATABASE}`;
  await assertExpires(webWith({ env }), /: A, C: /);
  assert.equal(await secrets.tokens(), tokens);
});

test('either annotation is enough, and a file needs none', async () => {
  const env = `A = ${DATABASE}`;
  for (const annotations of [
    { env, 'on-change': 'rollout' },
    { env, 'on-change': 'restart' },
    { env, 'on-expiry': 'ignore' },
    { secrets: `a = ${DATABASE}` },
  ])
    assert.deepEqual(await check(webWith(annotations)), []);
  await assertExpires(webWith({ env, 'on-expiry': 'Ignore' }));
});

test('a pod that the policies cannot read does not end the check', async () => {
  const object = webWith({});
  Object.assign(object.spec.template.metadata.annotations, {
    'pod.boostport.com/vault-env': { A: DATABASE },
  });
  assert.deepEqual(await check(object), []);
});

test('a file that is never updated counts as a variable', async () => {
  const mounting = (annotations: Record<string, string>, volume: object, subPath: string) => {
    const web = webWith(annotations);
    const volumeMounts = [{ name: 'kubernetes-vault', ...volume, mountPath: '/etc/a', subPath }];
    Object.assign(web.spec.template.spec, {
      containers: [{ name: 'app', volumeMounts }],
      volumes: [
        { name: 'kubernetes-vault', emptyDir: { medium: 'Memory' } },
        { name: 'db', secret: { secretName: 'db' } },
      ],
    });
    return web;
  };
  const secrets = `a = ${DATABASE}\nb = ./db#password`;
  const virtual = { 'as-secret': `db/a = ${DATABASE}\ndb/b = ./db#password` };
  await assertExpires(webWith({ secrets, renew: 'false' }), /: a: /);
  await assertExpires(mounting({ secrets }, {}, 'a'), /: a: /);
  await assertExpires(mounting(virtual, { name: 'db' }, 'a'), /: volume db: /);
  assert.deepEqual(await check(mounting({ secrets }, {}, 'b')), []);
  assert.deepEqual(await check(mounting(virtual, { name: 'db' }, 'b')), []);
});

test("a rollout doesn't count for a static role's password", async () => {
  const secrets = `a = ${withDb('{{ (secret "eu/database/static-creds/web").Data.password }}')}`;
  const [finding = ''] = await check(webWith({ secrets, 'on-change': 'rollout' }));
  assert.match(finding, /^mistake expiring-variable: a: .*change vault-on-change to restart/);
  assert.deepEqual(await check(webWith({ secrets, 'on-change': 'restart' })), []);
});

test('only a long-running container counts, also with a virtual Secret', async () => {
  const reference = { env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'db', key: 'a' } } }] };
  for (const [annotations, container] of [
    [{ env: `A = ${DATABASE}`, containers: 'first' }, {}],
    [{ 'as-secret': `db/a = ${DATABASE}` }, reference],
  ] as const) {
    const withSpec = (spec: object, kind = 'Deployment') => {
      const web = webWith(annotations);
      Object.assign(web.spec.template.spec, spec);
      return { ...web, kind };
    };
    const first = { name: 'first', ...container };
    await assertExpires(withSpec({ containers: [first] }));
    await assertExpires(withSpec({ initContainers: [{ ...first, restartPolicy: 'Always' }] }));
    for (const object of [
      withSpec({ initContainers: [first] }),
      withSpec({ containers: [first], restartPolicy: 'OnFailure' }, 'Job'),
      { kind: 'Pod', ...withSpec({ containers: [first], restartPolicy: 'Never' }).spec.template },
    ])
      assert.deepEqual(await check(object), []);
  }
});

test("plain check's error is not repeated, and gets a note if the path is in a KV engine", async () => {
  const earlier = [mistake(NAME, 'A expires')];
  const error = `mistake ${NAME}: A expires`;
  assert.deepEqual(await check(withLine(DATABASE), { earlier }), [error]);
  const [kept, note = ''] = await check(withLine('old/creds/web#password'), { earlier });
  assert.equal(kept, error);
  assert.match(note, /^note .*in a KV engine.*denies it all the same.*vault-on-expiry: ignore/);
});

test('any permission in the engine or in sys/mounts shows the type, and otherwise a note says so', async () => {
  const checkWith = async (path: string) => {
    const { reader } = await realReader(vault, { allowed: [path] });
    const token = reader.access.login.token.reveal();
    return (await check(withLine(DATABASE), { token })).join('\n');
  };
  assert.match(await checkWith('eu/database/roles/other'), /^mistake .*the type database/);
  assert.match(await checkWith('sys/mounts'), /^mistake .*the type database/);
  assert.match(await checkWith('old/*'), /^note : A: whether the value expires was not checked/);
});

/** Counts what Vault stores before and after 30 Jobs and 20 namespaces have come and gone. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { contentsOf, removalOf } from '../../../test/support/cleanup.ts';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { quoting } from '../../../test/support/quoting.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { CREATE_SHOP, type Postgres, startPostgres } from '../../../test/support/real/postgres.ts';
import { findBinary } from '../../../test/support/real/process/binaries.ts';
import { ADDRESSES } from '../../cluster/layout.ts';
import { diagnosed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { postgresVariables } from '../../support/postgres-variables.ts';
import { passage, Reader } from '../../support/reader.ts';
import {
  environmentOf,
  existingVault,
  guide,
  IDLE_APP,
  inApp,
  installBySetup,
  uninstall,
} from '../../support/shop.ts';
import { deleteNamespaces } from '../../support/users.ts';
import { runPod } from './audited-installation.ts';

/** Their names begin with that of the namespace that stays. */
const TEMPORARY = Array.from({ length: 20 }, (_, index) => `shop-${index}`);
const KV = 'PASSWORD = ./db#password';
const DATABASE =
  'USER = database/creds/shop.web#username\nPASSWORD = database/creds/shop.web#password';
const EXISTING_ROLE = {
  role: 'batch',
  renew: 'false',
  env: 'PASSWORD = secret/apps/shop/db#password',
};
const ON_ITS_OWN = { renew: 'false', 'keep-alive': 'false' };
/** The Jobs' tokens are revoked by the sidecar, the leader, the init container, and nobody. */
const JOB_KINDS = [
  { env: DATABASE, renew: 'true' },
  { env: DATABASE, renew: 'false' },
  { env: KV, ...ON_ITS_OWN },
  { env: DATABASE, ...ON_ITS_OWN },
];
const ABANDONED = TEMPORARY.length / JOB_KINDS.length;

for (const server of ['openbao', 'vault-2'] as const) {
  const skip = !isOwnCluster() && 'runs Vault on the node';
  test(`on ${server}, nothing is left after cleanup, and a namespace that stays has lost nothing`, {
    skip,
  }, async (t) => {
    process.env['BAO'] = findBinary(server);
    const admin = new Reader();
    await using vault = await existingVault(admin);
    await using postgres = await startPostgres(ADDRESSES.node);
    await using undo = new AsyncDisposableStack();
    undo.defer(() => uninstall(admin));
    undo.defer(() => deleteNamespaces(...TEMPORARY));
    await diagnosed(async () => {
      await install(admin, vault, postgres);
      t.diagnostic(JSON.stringify(await comeAndGo(admin, vault, postgres)));
    })(t);
  });
}

/** Returns the counts before the Jobs, and before and after the cleanup. */
async function comeAndGo(admin: Reader, vault: OpenBao, postgres: Postgres) {
  const staying = { env: DATABASE, secrets: 'password = ./db#password', refresh: '30s' };
  const web = await runPod('shop', 'web', podAskingFor(staying, { containers: [IDLE_APP] }));
  // The first login with an existing role creates the entity that later ones share.
  await runJobs([jobIn('shop', 'first', EXISTING_ROLE)]);
  const before = await everythingIn(vault);

  await applyObjects(
    ...TEMPORARY.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  );
  await runJobs([
    ...TEMPORARY.map((name, index) => jobIn(name, 'job', JOB_KINDS[index % JOB_KINDS.length])),
    ...Array.from({ length: 10 }, (_, index) => jobIn('shop', `job-${index}`, EXISTING_ROLE)),
  ]);
  await deleteNamespaces(...TEMPORARY);
  await eventually(
    'only the tokens that nobody revokes are left',
    async () => (await contentsOf(vault)).tokens.length === before.tokens.length + ABANDONED,
  );
  const littered = await everythingIn(vault);

  const operator = await withDocumentedPolicy(admin);
  await assert.rejects(
    operator.typed('kubernetes-vault cleanup shop --yes'),
    quoting('src/cli/cleanup/cluster.ts', 'have pods'),
  );
  const cleanUp = () => operator.types(guide('how-to/access', 'Clean up after deleted namespaces'));
  assert.match(await cleanUp(), removalOf({ roles: 20, tokens: 5, entities: 40, namespaces: 20 }));
  assert.match(
    await cleanUp(),
    quoting('src/cli/cleanup/run-cleanup.ts', 'Vault has no roles, tokens or entities'),
  );
  await operator.typed('vault token revoke -self');
  await eventually(
    'Vault has revoked the leases',
    async () => (await leasesIn(vault)).length <= before.leases.length,
  );
  const after = await everythingIn(vault);
  assert.deepEqual(after, before);
  await postgres.run(
    "DO $$ BEGIN ASSERT (SELECT count(*) FROM pg_roles WHERE rolname LIKE 'v-%') = 1; END $$",
  );

  const { USER: username, PASSWORD: password } = await environmentOf(web);
  await postgres.query({ username, password }, 'SELECT id FROM orders', 1);
  await admin.typed(
    'vault kv get secret/apps/shop-0/db; vault kv put secret/apps/shop/db password=new',
  );
  const read = "fs.readFileSync('/var/run/secrets/boostport.com/password', 'utf8')";
  await eventually(
    'the running pod follows a change',
    async () => (await inApp(web, read)) === 'new',
  );
  await runJobs([jobIn('shop', 'last', { env: KV })]);
  return [before, littered, after].map((all) =>
    Object.fromEntries(Object.entries(all).map(([kind, { length }]) => [kind, length])),
  );
}

async function install(admin: Reader, vault: OpenBao, postgres: Postgres): Promise<void> {
  await postgres.run(CREATE_SHOP);
  admin.exports(postgresVariables(postgres));
  await admin.types(guide('how-to/database', 'Connect Vault to the database'));
  admin.writes(
    'values.own.yaml',
    'injection: { login: { mount: prod-accounts, type: jwt, audience: vault } }',
  );
  await installBySetup(admin, '--cluster prod');
  await admin.typed(`kubectl create namespace shop
    kubectl -n shop wait --for=create serviceaccount/default
    { vault policy read prod-own-folder; echo 'path "database/creds/shop.web" { capabilities = ["read"] }'; } |
      vault policy write prod-own-folder -
    echo 'path "secret/data/apps/shop/db" { capabilities = ["read"] }' | vault policy write batch -
    vault write auth/prod-accounts/role/batch role_type=jwt user_claim=sub bound_audiences=vault \\
      bound_subject=system:serviceaccount:shop:default token_policies=batch`);
  for (const name of ['shop', ...TEMPORARY])
    await vault.request('POST', `secret/data/apps/${name}/db`, { data: { password: 'old' } });
}

async function withDocumentedPolicy(admin: Reader): Promise<Reader> {
  const [policy = ''] = blocksIn(
    passage(guide('reference/setup', 'The policy for cleanup')),
    'hcl',
  );
  admin.writes('cleanup.hcl', policy);
  await admin.typed('vault policy write cleanup cleanup.hcl');
  const operator = new Reader(admin);
  operator.vaultToken = await admin.typed('vault token create -policy=cleanup -field=token');
  return operator;
}

function jobIn(namespace: string, name: string, annotations: Record<string, string> = {}): object {
  const command = ['/usr/bin/node', '--eval', 'assert(process.env.PASSWORD)'];
  const pod = podAskingFor(annotations, { containers: [{ ...IDLE_APP, command }] });
  return { ...workload('Job', pod), metadata: { namespace, name, labels: { test: 'cleanup' } } };
}

/** Runs five at a time, which fit on a small node. */
async function runJobs(jobs: readonly object[]): Promise<void> {
  const all = ['jobs', '--all-namespaces', '--selector=test=cleanup'];
  for (let start = 0; start < jobs.length; start += 5) {
    await applyObjects(...jobs.slice(start, start + 5));
    await kubectl('wait', '--for=condition=Complete', '--timeout=3m', ...all);
    await kubectl('delete', ...all);
  }
}

async function everythingIn(vault: OpenBao) {
  return { ...(await contentsOf(vault)), leases: await leasesIn(vault) };
}

async function leasesIn(vault: OpenBao, prefix = ''): Promise<string[]> {
  const keys: string[] = await vault
    .request<{ data: { keys?: string[] } }>('LIST', `sys/leases/lookup/${prefix}`)
    .then(
      ({ data }) => data.keys ?? [],
      (error) => (error.status === 404 ? [] : Promise.reject(error)),
    );
  const leases: string[] = [];
  for (const key of keys.toSorted())
    leases.push(...(key.endsWith('/') ? await leasesIn(vault, prefix + key) : [prefix + key]));
  return leases;
}

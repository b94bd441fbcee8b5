/**
 * Every example in the manual works after `setup`: its lines parse, and a real Vault lets its namespace's role use each
 * path. A path outside the namespace's folder needs a grant, in an access file that the same page shows.
 */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, test } from 'node:test';
import { parse } from 'yaml';
import { loadOptions } from '../../../src/cli/common/access/options/load-options.ts';
import {
  DEFAULT_OPTIONS,
  type SetupOptions,
} from '../../../src/cli/common/access/options/options.ts';
import type { SetupPlan } from '../../../src/cli/common/access/plan.ts';
import type { SecretRequest } from '../../../src/pod/secrets/read/request.ts';
import { accessFilesIn, examplesIn, requestsOf } from '../../support/docs/examples.ts';
import { shared } from '../../support/installation/shared.ts';
import { AdminClient } from '../../support/real/admin-client.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { NAMESPACE_ROLE, tokenIssuer } from '../../support/vault/service-accounts.ts';

/** These pages and examples use another login, with a Vault policy of the reader's own. Their lines must still parse. */
const PAGES_OF_OTHER_LOGINS = [
  'named-approles.md',
  'from-agent-injector.md',
  'from-go-program.md',
  'quick-start.md',
];
const NAMES_ANOTHER_ROLE = /\bvault-(?:role|approle):|\bname: VAULT_ROLE(?:_ID)?\b/;

interface Answer {
  readonly data: Record<string, string>;
  readonly auth: { readonly client_token: string };
}

const ROOT = new URL('../../../', import.meta.url);
const pages = globSync(['README.md', 'docs/{start,how-to,reference,explanation}/*.md'], {
  cwd: ROOT,
})
  .toSorted()
  .map((file) => ({ file, page: readFileSync(new URL(file, ROOT), 'utf8') }))
  .filter(({ page }) => examplesIn(page).length > 0);

const vault = await shared(startOpenBao());
const client = new AdminClient(`${vault.addr}/v1/`, {});
const issuer = tokenIssuer();

/** Runs `create` once for each key, also for tests that ask at the same time. */
function once<Value>(create: (key: string, index: number) => Promise<Value>) {
  const values = new Map<string, Promise<Value>>();
  return (key: string) => {
    const value = values.get(key) ?? create(key, values.size);
    values.set(key, value);
    return value;
  };
}

/** Vault's policies treat all engines but KV alike, so transit stands in for the others. */
const mount = once(async (key) => {
  const [path = '', version] = key.split(' ');
  if (version) await kvOn(vault, path, Number(version));
  else await vault.request('POST', `sys/mounts/${path}`, { type: 'transit' });
});

const kvEnginesOf = (plan: SetupPlan) => Object.entries({ [plan.kv]: 2, ...plan.engines });

async function enableEngines(plan: SetupPlan): Promise<void> {
  const kvEngines = kvEnginesOf(plan);
  for (const [path, version] of kvEngines) await mount(`${path} ${version}`);
  for (const path of (plan.grants ?? []).flatMap(({ read, write }) => [...read, ...write])) {
    if (!kvEngines.some(([kv]) => path.startsWith(`${kv}/`))) await mount(path.replace(/\/.*/, ''));
  }
}

/** Inserts the `data/` of KV version 2, as the init container does. */
function apiPath(path: string, plan: SetupPlan): string {
  const [kv] = kvEnginesOf(plan).find(([at, is]) => is === 2 && path.startsWith(`${at}/`)) ?? [];
  if (kv === undefined || path.startsWith(`${kv}/data/`)) return path;
  return path.replace(`${kv}/`, `${kv}/data/`);
}

/** Returns the token of a namespace's pod. Like a controller, it creates the namespace role unless the script has. */
async function logIn(cluster: string, namespace: string): Promise<string> {
  const role = `auth/${cluster}-pods/role/${namespace}`;
  const shape = { ...NAMESPACE_ROLE, token_policies: `${cluster}-own-folder` };
  await vault.request('GET', role).catch(() => vault.request('POST', role, shape));
  const account = await client.request<Answer>('POST', `auth/${cluster}-accounts/login`, {
    role: 'role-id',
    jwt: issuer.token({ namespace }),
  });
  const roleId = await vault.requestAs<Answer>(account.auth.client_token, 'GET', `${role}/role-id`);
  const secretId = await vault.request<Answer>('POST', `${role}/secret-id`, {});
  const body = { role_id: roleId.data['role_id'], secret_id: secretId.data['secret_id'] };
  return (await client.request<Answer>('POST', `auth/${cluster}-pods/login`, body)).auth
    .client_token;
}

const optionsOf = (accessFile: string) =>
  loadOptions({ filename: 'access.yaml' }, () => accessFile);

/** Runs the real script, for a cluster of this name in the one Vault. */
async function install(name: string, options: SetupOptions) {
  const { cluster, vault: connection } = planFor(vault, issuer, name);
  const plan = { ...options, cluster, vault: connection };
  await enableEngines(plan);
  await new Administrator(vault).setsUp(plan);
  const tokenOf = once((namespace) => logIn(name, namespace));
  const layout = plan.folder.includes('{namespace}') ? plan.folder : `${plan.folder}/{namespace}`;
  return {
    folderOf: (namespace: string) => `${plan.kv}/${layout.replace('{namespace}', namespace)}`,
    async allows(namespace: string, { path, args }: SecretRequest): Promise<boolean> {
      const { data } = await client.request<Answer>(
        'POST',
        'sys/capabilities-self',
        { path: apiPath(path, plan) },
        { 'x-vault-token': await tokenOf(namespace) },
      );
      return data['capabilities']?.includes(args === undefined ? 'read' : 'update') ?? false;
    },
  };
}

const accessFiles = [...new Set(pages.flatMap(({ page }) => accessFilesIn(page)))];
/** The script takes seconds. So the files that have only grants share one run, in which each has its own namespaces. */
const grantFiles = accessFiles.filter(
  (accessFile) => Object.keys(parse(accessFile)).join() === 'grants',
);
const standIn = (namespace: string, accessFile: string) =>
  `${namespace}-of-file-${grantFiles.indexOf(accessFile)}`;
const plain = await install('prod', {
  ...DEFAULT_OPTIONS,
  grants: grantFiles.flatMap((accessFile) =>
    (optionsOf(accessFile).grants ?? []).map((grant) => ({
      ...grant,
      namespaces: grant.namespaces.map((namespace) => standIn(namespace, accessFile)),
    })),
  ),
});

const setUpWith = once(async (accessFile, index): Promise<typeof plain> => {
  if (!grantFiles.includes(accessFile)) {
    // Many examples have the same folder, and their scripts finish in any order.
    const shareFoldersWith = ['prod', ...accessFiles.map((_, at) => `other${at}`)];
    return await install(`other${index}`, { ...optionsOf(accessFile), shareFoldersWith });
  }
  return {
    ...plain,
    allows: async (namespace, request) =>
      (await plain.allows(namespace, request)) ||
      (await plain.allows(standIn(namespace, accessFile), request)),
  };
});

/** Lists the paths that Vault denies after a plain `setup`, and also with each access file of the page. */
async function deniedIn(page: string): Promise<string[]> {
  const denied: string[] = [];
  for (const example of examplesIn(page).filter(({ code }) => !NAMES_ANOTHER_ROLE.test(code))) {
    let paths: string[] = [];
    for (const accessFile of [undefined, ...accessFilesIn(page)]) {
      const installation = accessFile === undefined ? plain : await setUpWith(accessFile);
      paths = [];
      for (const request of requestsOf(example, installation.folderOf(example.namespace))) {
        if (!(await installation.allows(example.namespace, request))) paths.push(request.path);
      }
      if (paths.length === 0) break;
    }
    denied.push(...paths.map((path) => `${example.namespace} may not use ${path}`));
  }
  return [...new Set(denied)];
}

describe('the examples work after setup', { concurrency: true }, () => {
  for (const { file, page } of pages) {
    test(file, async () => {
      for (const example of examplesIn(page)) requestsOf(example, 'secret/apps/shop');
      if (!PAGES_OF_OTHER_LOGINS.includes(basename(file)))
        assert.deepEqual(await deniedIn(page), []);
    });
  }
});

const fenced = (language: string, code: string) => `\`\`\`${language}\n${code}\n\`\`\`\n`;

test('a path outside the folder is noticed in each form of an example', async () => {
  const page = [
    '| `a.json [optional] = secret/a` | `B, C = secret/b` | `{{ with secret "secret/data/c" }}{{ end }}` |\n',
    fenced('yaml', 'pod.boostport.com/vault-env: |\n  D = secret/d#key'),
    fenced('yaml', 'data:\n  e.conf: |\n    {{ with pkiCert "pki/issue/e" "a=b" }}{{ end }}'),
    fenced('sh', "VAULT_SECRETS='f = secret/f' kubernetes-vault-init check"),
    fenced('yaml', 'namespace: billing\nvault-as-secret: g/ = secret/apps/shop/g'),
    fenced('yaml', '- { name: VAULT_SECRETS, value: "j = secret/j" }'),
    fenced('sh', "kubectl run web --annotations='pod.boostport.com/vault-secrets=k = secret/k'"),
    '`h = secret/apps/shop/h` and `from-vault.i` are in the folder.',
  ].join('\n');
  assert.deepEqual((await deniedIn(page)).toSorted(), [
    'billing may not use secret/apps/shop/g',
    'shop may not use pki/issue/e',
    ...['a', 'b', 'd', 'data/c', 'f', 'j', 'k'].map((name) => `shop may not use secret/${name}`),
  ]);
});

test('a grant counts only on the page that shows it', async () => {
  assert.ok(grantFiles.some((accessFile) => accessFile.includes('database/creds/shop.web')));
  assert.deepEqual(await deniedIn('`db.json = database/creds/shop.web`'), [
    'shop may not use database/creds/shop.web',
  ]);
});

test('a malformed line is noticed', async () => {
  const page = fenced('yaml', 'pod.boostport.com/vault-env: KEY = secret/apps/shop/api');
  await assert.rejects(deniedIn(page), /names no field for KEY/);
});

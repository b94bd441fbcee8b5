/** The scripts as an administrator uses them over time: dry runs, rights, own changes, grants, and the way back. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import {
  mountMark,
  POLICY_MARKER,
  TERRAFORM_SUFFIX,
} from '../../../../src/cli/common/access/marks.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { blocksIn, commandsIn, sectionOf } from '../../../support/docs/markdown.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { isRefused } from '../../../support/real/admin-client.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor, publishingIssuer } from '../../../support/setup.ts';
import { NAMESPACE_ROLE, tokenIssuer } from '../../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao({ audit: true }));
const cluster = tokenIssuer();
await Promise.all([kvOn(vault), kvOn(vault, 'other', 1)]);
await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });
for (const path of ['apps/shop/db', 'shop/db', 'shared/mail']) {
  await vault.request('POST', `secret/data/${path}`, { data: { key: 'value' } });
}

type Data = Record<string, unknown>;
const read = async (path: string) => (await vault.request<{ data: Data }>('GET', path)).data;
const write = (path: string, body: object = {}) =>
  vault.request<{ data: Data; auth: { client_token: string } }>('POST', path, body);
const planOf = (name: string, changes: Partial<SetupPlan> = {}) => ({
  ...planFor(vault, cluster, name),
  ...changes,
});
const pages = ['reference/setup', 'how-to/access']
  .map((name) => readFileSync(new URL(`../../../../docs/${name}.md`, import.meta.url), 'utf8'))
  .join('');
const guide = (heading: string, name: string) =>
  sectionOf(pages, heading).replaceAll('prod-', `${name}-`);
const mail = [{ namespaces: ['shop'], read: ['secret/shared/mail'], write: [] }];

/** Counts the requests that could have changed Vault. */
function changes(): number {
  const entries = readFileSync(vault.auditFile, 'utf8').trim().split('\n');
  return entries
    .map((line) => JSON.parse(line))
    .filter(({ type, request }) => type === 'request' && request.path !== 'sys/capabilities-self')
    .filter(({ request }) => !['read', 'list'].includes(request.operation)).length;
}

async function changesNothing(run: () => Promise<string>): Promise<string> {
  const before = changes();
  const printed = await run();
  assert.equal(changes(), before, printed);
  return printed;
}

/** Returns the message of a run that stops before its first change. */
function refusal(run: () => Promise<string>): Promise<string> {
  return changesNothing(() => run().then(assert.fail, ({ stderr }) => stderr));
}

/** The indented lines of a message. */
const adviceIn = (message: string) => message.replace(/^\S.*$/gm, '');

const format = (policy: string) =>
  `vault policy read ${policy} >policy.hcl; vault policy fmt policy.hcl; vault policy write ${policy} policy.hcl`;

async function administratorWith(name: string, policy: string): Promise<Administrator> {
  await write(`sys/policies/acl/${name}`, { policy });
  const { auth } = await write('auth/token/create', { policies: [name] });
  return new Administrator(vault, 'vault', { VAULT_TOKEN: auth.client_token });
}

async function podOf(name: string, namespace: string) {
  const role = `auth/${name}-pods/role/${namespace}`;
  await read(role).catch(() =>
    write(role, { ...NAMESPACE_ROLE, token_policies: `${name}-own-folder` }),
  );
  const keys = { ...(await read(`${role}/role-id`)), ...(await write(`${role}/secret-id`)).data };
  const { auth } = await write(`auth/${name}-pods/login`, keys);
  const reads = async (path: string) =>
    !(await isRefused(vault.requestAs(auth.client_token, 'GET', `secret/data/${path}`), 403));
  return { reads };
}

test('with the smallest policy, a dry run shows the changes, a second run has none, and a grant comes and goes', async () => {
  const [policy = ''] = blocksIn(guide('The smallest policy', 'small'), 'hcl');
  const administrator = await administratorWith('smallest', policy);
  const reader = await administratorWith(
    'reader',
    policy.replace(/"(create|update|delete|sudo)",? ?/g, ''),
  );
  const plan = planOf('small', { folder: '{namespace}', namespaces: ['shop', 'team-*'] });
  const shown = await changesNothing(() => reader.setsUp(plan, '--dry-run'));
  assert.match(
    shown,
    quoting(
      ['src/cli/setup/script/changes.sh', 'src/cli/setup/script/mounts.sh'],
      /^/,
      'Would',
      / /,
      'enable auth/',
      /small-pods.*^ {2}> path "secret\/data\/.*^Would write values/ms,
    ),
  );
  assert.ok(!existsSync(reader.folder.file('values.yaml')));
  await administrator.setsUp(plan);
  await podOf('small', 'shop');
  await write('auth/small-pods/role/shop', { token_policies: 'small-own-folder,extra' });
  const roleId = await read('auth/small-pods/role/shop/role-id');

  const pki = { namespaces: ['team-a'], read: ['other/x'], write: ['pki/issue/a'] };
  const granted = { ...plan, engines: { other: 1 }, grants: [...mail, pki] } as const;
  assert.match(
    await administrator.setsUp(granted),
    quoting(
      ['src/cli/setup/script/changes.sh', 'src/cli/setup/script/values.sh'],
      /^/,
      'Will',
      / write values.yaml, /,
      'a copy',
      / .*helm upgrade --install .* --wait -f values.setup.yaml -f values.own.yaml\n$/ms,
    ),
  );
  assert.deepEqual(administrator.values().namespaceRoles.grants, granted.grants);
  assert.deepEqual(await read('auth/small-pods/role/shop/role-id'), roleId);
  const { token_policies } = await read('auth/small-pods/role/shop');
  assert.deepEqual(token_policies, ['small-own-folder', 'extra', 'small-grants.shop']);
  assert.equal(await administrator.setsUp(granted, '--dry-run'), '');
  await changesNothing(() => administrator.setsUp(granted));
  const pod = await podOf('small', 'shop');
  assert.ok(await pod.reads('shared/mail'));

  const path = 'sys/policies/acl/small-grants.team-a';
  await write(path, {
    policy: `${String((await read(path))['policy'])}path "added" { capabilities = ["read"] }`,
  });
  await administrator.types('echo "replicas: 5" >>values.yaml');
  assert.match(
    await administrator.setsUp(plan),
    /-f values.yaml -f values.setup.yaml -f values.own.yaml\n$/,
  );
  assert.deepEqual([await pod.reads('shared/mail'), await pod.reads('shop/db')], [false, true]);
  assert.deepEqual(String((await read(path))['policy']).match(/^path "[^"]*/gm), ['path "added']);
  assert.deepEqual(administrator.values('values.setup.yaml').namespaceRoles.grants, []);
  assert.equal(await administrator.setsUp(plan, '--dry-run'), '');

  // A pipeline that still passes both files must not bring an outdated list of grants back.
  await administrator.types('rm values.yaml');
  await administrator.setsUp(granted);
  assert.deepEqual(administrator.values('values.setup.yaml').namespaceRoles.grants, granted.grants);
});

test('the widely copied admin policy works, and a missing right is named before any change', async () => {
  const all = '{ capabilities = ["create", "read", "update", "delete", "list", "sudo"] }';
  const policy = `path "auth/*" ${all}
path "sys/auth/*" { capabilities = ["create", "update", "delete", "sudo"] }
path "sys/auth" { capabilities = ["read"] }
path "sys/policies/acl" { capabilities = ["list"] }
path "sys/policies/acl/*" ${all}
path "sys/mounts" { capabilities = ["read"] }`;
  const weak = await administratorWith('weak', policy.replace('"delete", "sudo"', '"delete"'));
  const message = await refusal(() => weak.setsUp(planOf('usual')));
  assert.deepEqual(
    message.match(/sys\/[^"]*/g),
    ['accounts', 'pods', 'pods/tune'].map((end) => `sys/auth/usual-${end}`),
  );
  await (await administratorWith('admin', policy)).setsUp(planOf('usual'));
  assert.match(await refusal(() => weak.setsUp(planOf('usual'), '--dryrun')), /^Usage/);
});

test('what the administrator has added is kept, or the script says what it would undo', async () => {
  const administrator = new Administrator(vault);
  const plan = planOf('kept', { namespaces: ['shop'] });
  await administrator.setsUp(plan);
  const config = 'auth/kept-accounts/config';
  const controllers = 'auth/kept-accounts/role/controllers';
  const roleId = 'auth/kept-accounts/role/role-id';
  const hardened = {
    token_bound_cidrs: ['127.0.0.0/8'],
    token_period: 1200,
    token_policies: ['kept-controllers', 'pki'],
  };
  await write(controllers, { role_type: 'jwt', ...hardened });
  const claims = { '/kubernetes.io/namespace': ['shop'], sub: 'system:*' };
  await write(roleId, { role_type: 'jwt', bound_claims_type: 'glob', bound_claims: claims });
  await write(config, {
    jwt_validation_pubkeys: [tokenIssuer().publicKeyPem],
    bound_issuer: 'theirs',
  });
  const otherIssuer = await refusal(() => administrator.setsUp(plan));
  assert.match(otherIssuer, /has bound_issuer "theirs"/);
  await administrator.types(adviceIn(otherIssuer));
  const bound_issuer = plan.cluster.issuer;
  await write(config, { ...(await read(config)), bound_issuer });
  const wider = { ...plan, namespaces: ['shop', 'team-*'] };
  await administrator.setsUp(wider);
  assert.partialDeepStrictEqual(await read(controllers), hardened);
  assert.partialDeepStrictEqual(await read(config), {
    bound_issuer,
    jwt_validation_pubkeys: plan.cluster.keys,
  });
  const bound_claims = { ...claims, '/kubernetes.io/namespace': wider.namespaces };
  assert.partialDeepStrictEqual(await read(roleId), { bound_claims, bound_claims_type: 'glob' });

  await write(roleId, { role_type: 'jwt', bound_claims_type: 'glob', token_type: 'service' });
  const undone = await refusal(() => administrator.setsUp(wider));
  assert.match(undone, /has token_type "service"/);
  await administrator.types(adviceIn(undone));
  const opened = await refusal(() => administrator.setsUp(planOf('kept')));
  assert.match(
    opened,
    quoting('src/cli/setup/script/roles.sh', 'only to these namespaces', /.*team-\*/),
  );
  await administrator.types(adviceIn(opened));
  await administrator.setsUp(planOf('kept'));
  assert.deepEqual((await read(roleId))['bound_claims'], { sub: 'system:*' });
});

test('a copy of the keys gives way to discovery, an administrator’s jwks_url is kept, and --copy-keys says that it would undo it', async () => {
  using published = await publishingIssuer();
  const { issuer, state } = published;
  const plan = planOf('jwks', { cluster: { ...planOf('jwks').cluster, issuer } });
  const administrator = new Administrator(vault);
  state.refused = /./;
  await administrator.setsUp(plan);
  state.refused = /^$/;
  await administrator.types(
    adviceIn(await administrator.setsUp(plan)).replace(/^ {2}helm .*/m, ''),
  );
  const jwt = state.signer.token({ namespace: 'shop', issuer });
  await write('auth/jwks-accounts/login', { role: 'role-id', jwt });

  const theirs = { jwks_url: `${issuer}/keys`, bound_issuer: issuer };
  await write('auth/jwks-accounts/config', theirs);
  await changesNothing(() => administrator.setsUp(plan));
  const copying = { ...plan, copyKeys: true };
  await administrator.types(adviceIn(await refusal(() => administrator.setsUp(copying))));
  assert.equal(await administrator.setsUp(copying, '--dry-run'), '');
});

test('a formatted policy, or one with other rights on the folder, is put back, and has no earlier folder', async () => {
  const administrator = new Administrator(vault);
  const plan = planOf('edited');
  await administrator.setsUp(plan);
  const path = 'sys/policies/acl/edited-own-folder';
  const policy = async () => String((await read(path))['policy']);
  const original = await policy();
  await write(path, { policy: original.replace('["read"]', '["read", "update"]') });
  await administrator.setsUp(plan);
  assert.equal(await policy(), original);
  await administrator.types(format('edited-own-folder'));
  await write(path, { policy: (await policy()).replace('" {', '"\n{').replaceAll('\n', '\r\n') });
  await administrator.setsUp(plan);
  assert.equal((await policy()).trim(), original.trim());
});

test('a rule that was added above the marker stops the script, and is kept once it is below', async () => {
  const administrator = new Administrator(vault, 'vault');
  const plan = planOf('above');
  await administrator.setsUp(plan);
  const path = 'sys/policies/acl/above-controllers';
  const policy = String((await read(path))['policy']);
  const rule = 'path "auth/approle/role/web/secret-id" { capabilities = ["update"] }';
  await write(path, { policy: `${rule}\n${policy}` });
  const message = await refusal(() => administrator.setsUp(plan));
  assert.ok(
    message.includes(`from the policy above-controllers:\n  ${rule}\nDelete them`),
    message,
  );
  await write(path, { policy: `${policy}\n${rule}` });
  await administrator.setsUp(plan);
  assert.ok(String((await read(path))['policy']).includes(rule));
});

test('a policy that has lost its marker stops the script, and the removal names it', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('bare', { grants: mail }));
  const path = 'sys/policies/acl/bare-grants.shop';
  const bare = String((await read(path))['policy']).replace(/^#.*\n/gm, '');
  await write(path, { policy: bare });
  const message = await refusal(() => administrator.setsUp(planOf('bare')));
  assert.match(
    message,
    quoting(
      'src/cli/setup/script/policies.sh',
      /^/,
      'The policy',
      / bare-grants.shop /,
      "doesn't have the comment",
    ),
  );
  assert.ok(message.endsWith(`\n${POLICY_MARKER}\n`));
  await write(path, { policy: `${bare}\n${POLICY_MARKER}` });
  await administrator.setsUp(planOf('bare'));
  await assert.rejects(read(path), { status: 404 });

  await write(path, { policy: bare });
  const printed = await administrator.removes(planOf('bare'));
  assert.doesNotMatch(printed, quoting('src/cli/setup/script/remove.sh', 'nothing left'));
  await administrator.types(adviceIn(printed));
  await assert.rejects(read(path), { status: 404 });
});

test('an engine or a grant that is not what the file says is refused, with what to write', async () => {
  const administrator = new Administrator(vault);
  const grant = (read: string[], write: string[] = []) => ({
    grants: [{ namespaces: ['shop'], read, write }],
  });
  const cases: [Partial<SetupPlan>, RegExp][] = [
    [{ kv: 'secret/team' }, /--kv secret --folder 'team\/apps'/],
    [{ engines: { other: 2 } }, /write: engines: \{ other: 1 \}/],
    [grant(['other/x']), /add: engines: \{ other: 1 \}/],
    [grant([], ['other/x']), quoting('src/cli/setup/script/engines.sh', 'Move the path to "read"')],
    [grant(['nowhere/x']), quoting('src/cli/setup/script/engines.sh', 'no secrets engine there')],
  ];
  for (const [change, expected] of cases) {
    assert.match(await refusal(() => administrator.setsUp(planOf('wrong', change))), expected);
  }
});

test('a new layout waits until unlisted namespaces have no role, and keeps the old folder readable', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('moved'));
  await administrator.types(format('moved-own-folder'));
  const [shop, unlisted] = [await podOf('moved', 'shop'), await podOf('moved', 'shared')];
  const plan = planOf('moved', { folder: '{namespace}', namespaces: ['shop'] });
  const takeOver = quoting(
    'src/cli/setup/script/mounts.sh',
    'To take',
    / .*/,
    ' over',
    /.*?: (.+)/,
  ).exec(await refusal(() => administrator.setsUp(plan)));
  await administrator.types(takeOver?.[1] ?? 'false');
  const message = await refusal(() => administrator.setsUp(plan));
  assert.match(message, quoting('src/cli/setup/script/roles.sh', 'not listed:', / shared\n/));
  await administrator.types(adviceIn(message));
  await administrator.setsUp(plan);
  assert.equal(await unlisted.reads('shared/mail'), false);
  assert.deepEqual([await shop.reads('apps/shop/db'), await shop.reads('shop/db')], [true, true]);
  await administrator.types(commandsIn(guide('Revoke access to the old folder', 'moved')));
  assert.equal(await administrator.setsUp(plan, '--dry-run'), '');
  assert.deepEqual([await shop.reads('apps/shop/db'), await shop.reads('shop/db')], [false, true]);
});

test('an installation with named AppRoles gets its helm command once the controllers keep their rights', async () => {
  const administrator = new Administrator(vault);
  administrator.folder.write(
    'values.yaml',
    'watchNamespace: old\nauthorization:\n  allowAll: true\n',
  );
  await write('sys/policies/acl/kubernetes-vault', { policy: '# theirs' });
  const run = () => administrator.setsUp(planOf('named'));
  assert.match(
    await refusal(run),
    quoting('src/cli/setup/script/values.sh', 'would widen', / .*: watchNamespace\n/),
  );
  administrator.folder.write('values.own.yaml', 'watchNamespace: old\n');
  await administrator.types(adviceIn(await refusal(run)));
  assert.match(await run(), /-f values.yaml -f values.setup.yaml -f values.own.yaml/);
  const { token_policies } = await read('auth/named-accounts/role/controllers');
  assert.deepEqual(token_policies, ['named-controllers', 'kubernetes-vault']);
  assert.deepEqual(administrator.values('values.setup.yaml').vault.auth.token, {
    existingSecret: '',
  });
});

test('both scripts leave the mounts of Terraform alone', async () => {
  const plan = planOf('declared');
  await write('sys/auth/declared-pods', {
    type: 'approle',
    description: mountMark(plan) + TERRAFORM_SUFFIX,
  });
  const administrator = new Administrator(vault);
  assert.match(
    await refusal(() => administrator.setsUp(plan)),
    quoting('src/cli/setup/script/vault.sh', /^/, 'Terraform manages'),
  );
  assert.match(
    await refusal(() => administrator.removes(plan)),
    quoting('src/cli/setup/script/vault.sh', /^/, 'Terraform manages'),
  );
});

test('the removal waits for the pods’ tokens, and then leaves nothing of ours and all of others', async () => {
  const state = () =>
    Promise.all(
      [
        'sys/auth',
        'sys/policies/acl?list=true',
        'identity/entity/id?list=true',
        'secret/data/shop/db',
      ].map(read),
    );
  const remover = await administratorWith(
    'remover',
    blocksIn(guide('The policy for the removal', 'gone'), 'hcl').join(''),
  );
  await write('sys/auth/people', { type: 'userpass' });
  const person = (await write('identity/entity', { name: 'person' })).data['id'];
  const alias = async (mount: string, name: string) =>
    write('identity/entity-alias', {
      name,
      canonical_id: person,
      mount_accessor: (await read(`sys/auth/${mount}`))['accessor'],
    });
  await alias('people', 'person');
  const before = await state();
  const plan = planOf('gone', { grants: mail });
  await new Administrator(vault).setsUp(plan);
  await alias('gone-accounts', 'blog');
  await write('auth/gone-accounts/login', {
    role: 'role-id',
    jwt: cluster.token({ namespace: 'shop' }),
  });
  await podOf('gone', 'shop');

  const twin = { ...plan, cluster: { ...plan.cluster, id: 'another' } };
  assert.match(
    await refusal(() => remover.removes(twin)),
    quoting(
      'src/cli/setup/script/remove.sh',
      'not created',
      / auth\/gone-accounts /,
      'for this cluster',
    ),
  );
  const message = await refusal(() => remover.removes(plan));
  assert.match(
    message,
    quoting('src/cli/setup/script/remove.sh', 'pods still have tokens of', / auth\/gone-pods: 1\./),
  );
  await remover.types(adviceIn(message));
  assert.match(
    await changesNothing(() => remover.removes(plan, '--dry-run')),
    quoting('src/cli/setup/script/remove.sh', 'entities of these logins', /: 2\n/),
  );
  await remover.removes(twin, '--dry-run --cluster-is-gone');
  await remover.removes({ ...plan, cluster: { ...plan.cluster, id: '' } });
  const sorted = (parts: Data[]) =>
    parts.map(({ keys, ...rest }) => ({
      ...rest,
      keys: (keys as string[] | undefined)?.toSorted(),
    }));
  assert.deepEqual(sorted(await state()), sorted(before));
  assert.equal(await remover.removes(plan, '--dry-run'), '');
});

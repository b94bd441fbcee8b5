/** The commands that the scripts print do what they say, however a script was started. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { invocationOf } from '../../../../src/cli/common/access/invocation.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { setupScript } from '../../../../src/cli/setup/script.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor, publishingIssuer } from '../../../support/setup.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
await kvOn(vault);

type Answer = { data: Record<string, unknown>; auth: { client_token: string } };
const read = async (path: string) => (await vault.request<Answer>('GET', path)).data;
const write = (path: string, body = {}) => vault.request<Answer>('POST', path, body);
const planOf = (name: string, changes: Partial<SetupPlan> = {}, flags = {}): SetupPlan => ({
  ...planFor(vault, cluster, name),
  folder: name,
  ...changes,
  invocation: invocationOf(flags, {}),
});

const refusal = (run: Promise<string>): Promise<string> =>
  run.then(assert.fail, ({ stderr }) => stderr);
const commandAfter = async (run: Promise<string>) =>
  /run: (.*)/.exec(await refusal(run))?.[1] ?? 'false';
const indentedLinesAfter = async (run: Promise<string>) =>
  (await refusal(run)).replace(/^\S.*$/gm, '');

test('the advised command keeps the earlier flags, so a dry run stays one, and two stops can be passed', async () => {
  const administrator = new Administrator(vault);
  const granted = (path: string) => ({
    grants: [{ namespaces: ['shop'], read: [path], write: [] }],
  });
  await administrator.setsUp(planOf('flags', granted('secret/old/*'), { copyKeys: true }));
  const path = 'sys/policies/acl/flags-grants.shop';
  const deny = 'path "secret/data/old/key" { capabilities = ["deny"] }';
  await write(path, { policy: String((await read(path))['policy']) + deny });
  administrator.folder.write("Jo's setup", setupScript(planOf('flags', granted('secret/new/*'))));

  const second = await commandAfter(administrator.types(`sh "Jo's setup" --dry-run`));
  const third = await commandAfter(administrator.types(second));
  assert.match(
    await administrator.types(third),
    quoting(
      ['src/cli/setup/script/changes.sh', 'src/cli/setup/script/policies.sh'],
      /^/m,
      'Would',
      / /,
      'write the policy',
      / flags-grants.shop/,
    ),
  );
  assert.equal(
    await commandAfter(administrator.types(`cat "Jo's setup" | sh`)),
    '... | sh -s -- --as-given',
  );
});

test('the command that a dry run of the removal advises removes nothing', async () => {
  const administrator = new Administrator(vault);
  const description = 'kubernetes-vault setup: cluster another, ';
  await write('sys/auth/dry-pods', { type: 'approle', description });
  const command = await commandAfter(administrator.removes(planOf('dry'), '--dry-run'));
  assert.equal(await administrator.types(command), 'Would disable auth/dry-pods\n');
});

test('the advised commands reach the script’s Vault from a shell that is set up for another', async () => {
  using other = await publishingIssuer();
  other.state.refused = /./;
  const administrator = new Administrator(vault, 'bao', {
    VAULT_ADDR: other.issuer,
    VAULT_AGENT_ADDR: other.issuer,
    VAULT_NAMESPACE: 'other',
    VAULT_FORMAT: 'json',
  });
  await administrator.setsUp(planOf('shell', { namespaces: ['shop', 'blog'] }));
  const role = 'auth/shell-pods/role/blog';
  await write(role, { token_policies: 'shell-own-folder' });
  const keys = { ...(await read(`${role}/role-id`)), ...(await write(`${role}/secret-id`)).data };
  const { client_token } = (await write('auth/shell-pods/login', keys)).auth;
  const follow = async (plan: SetupPlan) =>
    administrator.types(await indentedLinesAfter(administrator.setsUp(plan)));

  await follow(planOf('shell', { namespaces: ['shop'] }));
  await assert.rejects(vault.requestAs(client_token, 'GET', 'auth/token/lookup-self'), {
    status: 403,
  });

  const login = 'auth/shell-accounts/role/role-id';
  const own = { team: "Jo's" };
  const bound_claims = { '/kubernetes.io/namespace': ['shop'], ...own };
  await write(login, { role_type: 'jwt', bound_claims });
  await follow(planOf('shell'));
  assert.deepEqual((await read(login))['bound_claims'], own);
});

test('a deny can be written for a mount that has no accessor yet, as the stop says', async () => {
  const [administrator, plan] = [new Administrator(vault), planOf('accessor')];
  await administrator.setsUp(plan);
  const path = 'sys/policies/acl/accessor-own-folder';
  const policy = async () => String((await read(path))['policy']);
  const denyFor = (text: string) =>
    `${/^(?: {2}> )?(path ".*)\*"/m.exec(text)?.[1]}admin/*" { capabilities = ["deny"] }\n`;
  const first = await policy();
  await write(path, { policy: first + denyFor(first) });
  await vault.request('DELETE', 'sys/auth/accessor-pods');

  const message = await refusal(administrator.setsUp(plan));
  assert.match(message, quoting('src/cli/setup/script/rules.sh', 'can have the same placeholder'));
  await write(path, { policy: first + denyFor(message) });
  await administrator.setsUp(plan, '--rules-checked');
  const last = await policy();
  assert.ok(last.endsWith(denyFor(last)), last);
});

/** A Vault with a KV engine, which the tests of one file share, and what they do to it. Each test names its own cluster. */
import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { invocationOf } from '../../src/cli/common/access/invocation.ts';
import type { SetupCommand } from '../../src/cli/common/access/options/options.ts';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { sectionOf } from './docs/markdown.ts';
import { shared } from './installation/shared.ts';
import { isRefused } from './real/admin-client.ts';
import { startOpenBao } from './real/openbao.ts';
import { Administrator, kvOn, planFor } from './setup.ts';
import { restoreSetup, storedText } from './stored.ts';
import { NAMESPACE_ROLE, tokenIssuer } from './vault/service-accounts.ts';

type Answer = { data: Record<string, unknown>; auth: { client_token: string } };

/** The last one is the login with an empty token, which shows whether Vault can fetch the cluster's keys. */
const ONLY_ASKING =
  /^sys\/(?:capabilities-self|leases\/lookup|wrapping\/(?:lookup|unwrap))$|-accounts\/login$/;

export const WITH_FILE = { filename: 'access.yaml' };

export async function setupRig() {
  const vault = await shared(startOpenBao({ audit: true }));
  const cluster = tokenIssuer();
  await kvOn(vault);

  const read = async (path: string, headers = {}) =>
    (await vault.request<Answer>('GET', path, undefined, headers)).data;
  const write = (path: string, body: object = {}) => vault.request<Answer>('POST', path, body);
  const policy = async (name: string) => String((await read(`sys/policies/acl/${name}`))['policy']);
  const writePolicy = (name: string, text: string) =>
    write(`sys/policies/acl/${name}`, { policy: text });

  /** By default, the cluster's folder is named like the cluster, so that it overlaps no other. */
  function planOf(name: string, changes: Changes = {}, flags: SetupCommand = {}): SetupPlan {
    const usual = planFor(vault, cluster, name);
    return {
      ...usual,
      folder: name,
      ...changes,
      cluster: { ...usual.cluster, ...changes.cluster },
      vault: { ...usual.vault, ...changes.vault },
      invocation: invocationOf(flags, {}),
    };
  }

  /** Fails if the run sends a request that could change Vault. Returns what it prints. */
  async function changesNothing(run: () => Promise<string>): Promise<string> {
    const start = statSync(vault.auditFile).size;
    const printed = await run();
    const entries = readFileSync(vault.auditFile).subarray(start).toString().match(/^\{.+/gm) ?? [];
    const changes = entries
      .map((line) => JSON.parse(line))
      .filter(({ type, request }) => type === 'request' && !ONLY_ASKING.test(request.path))
      .filter(({ request }) => !['read', 'list'].includes(request.operation))
      .map(({ request }) => request.path);
    assert.deepEqual(changes, [], printed);
    return printed;
  }

  /** Returns the message of a run that stops before it has announced or made a change. */
  function refusal(run: () => Promise<string>): Promise<string> {
    return changesNothing(async () => {
      const { stdout, stderr } = await run().then(assert.fail, (error) => error);
      assert.equal(stdout, '');
      return stderr;
    });
  }

  async function administratorWith(name: string, text: string): Promise<Administrator> {
    await writePolicy(name, text);
    const { auth } = await write('auth/token/create', { policies: [name] });
    return new Administrator(vault, 'vault', { VAULT_TOKEN: auth.client_token });
  }

  /** Logs in as a pod. A missing role is created, as the controllers would. */
  async function podOf(name: string, namespace: string) {
    const role = `auth/${name}-pods/role/${namespace}`;
    await read(role).catch(() =>
      write(role, { ...NAMESPACE_ROLE, token_policies: `${name}-own-folder` }),
    );
    const keys = { ...(await read(`${role}/role-id`)), ...(await write(`${role}/secret-id`)).data };
    const token = (await write(`auth/${name}-pods/login`, keys)).auth.client_token;
    const reads = async (path: string) =>
      !(await isRefused(vault.requestAs(token, 'GET', path), 403));
    return { token, reads };
  }

  /** Restores what an earlier version has stored, in Vault and as values.yaml. */
  async function restore({ folder }: Administrator, objects: string, values = objects) {
    await restoreSetup(vault, cluster, objects);
    folder.write('values.yaml', storedText(`setup/${values}.values.yaml`));
  }

  return {
    vault,
    cluster,
    read,
    write,
    policy,
    writePolicy,
    planOf,
    changesNothing,
    refusal,
    administratorWith,
    podOf,
    restore,
    store: (path: string) => write(path, { data: { key: 'value' } }),
    logIn: (name: string, jwt: string) =>
      write(`auth/${name}-accounts/login`, { role: 'role-id', jwt }),
  };
}

type Changes = Partial<Omit<SetupPlan, 'cluster' | 'vault'>> & {
  readonly cluster?: Partial<SetupPlan['cluster']>;
  readonly vault?: Partial<SetupPlan['vault']>;
};

/** A grant to the namespace `shop`. */
export function granting(...read: string[]) {
  return { grants: [{ namespaces: ['shop'], read, write: [] }] };
}

/** The indented lines of a message, which are commands. */
export function adviceIn(message: string): string {
  return message.replace(/^\S.*$/gm, '');
}

/** The command that a refusal names for the case that the change is meant. */
export function commandIn(message: string): string {
  return /run: (.*)/.exec(message)?.[1] ?? assert.fail(message);
}

/** The commands that store a policy as `vault policy fmt` lays it out. */
export function formatting(policy: string): string {
  return `vault policy read ${policy} >policy.hcl; vault policy fmt policy.hcl; vault policy write ${policy} policy.hcl`;
}

/** A section of the manual, for a cluster of this name. */
export function fromManual(heading: string, name: string): string {
  const pages = ['reference/setup', 'how-to/access'].map((page) =>
    readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8'),
  );
  return sectionOf(pages.join(''), heading).replaceAll('prod-', `${name}-`);
}

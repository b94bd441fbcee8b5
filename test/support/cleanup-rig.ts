/** The built `cleanup`, with the manual's Vault policy, in a Vault that the real script has set up. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { SetupPlan } from '../../src/cli/common/access/plan.ts';
import { type Answer, clusterFor, contentsOf, logIn } from './cleanup.ts';
import { blocksIn, sectionOf } from './docs/markdown.ts';
import type { OpenBao } from './real/openbao.ts';
import { Administrator, kvOn, planFor } from './setup.ts';
import { tokenIssuer } from './vault/service-accounts.ts';

const PAGE = readFileSync(new URL('../../docs/reference/setup.md', import.meta.url), 'utf8');
export const POLICY = blocksIn(sectionOf(PAGE, 'The policy for cleanup'), 'hcl').join('');
/** What `--all` requires in addition. */
export const POLICY_FOR_ALL = blocksIn(
  sectionOf(PAGE, 'The policy for removing a namespace'),
  'hcl',
).join('');

export type Cluster = Awaited<ReturnType<typeof clusterFor>>;

export interface RunOptions {
  readonly variables?: NodeJS.ProcessEnv;
  readonly input?: string;
  readonly arrange?: (cluster: Cluster) => unknown;
}

/** @param address where the command sends its requests to Vault */
export async function cleanupRig(
  vault: OpenBao,
  address: string,
  grants: SetupPlan['grants'] = [],
) {
  const issuer = tokenIssuer();
  const write = (path: string, body: object) => vault.request<Answer>('POST', path, body);
  await kvOn(vault);
  await new Administrator(vault).setsUp({ ...planFor(vault, issuer), grants });
  await write('sys/policies/acl/cleanup', { policy: POLICY });
  const { client_token: token } = (await write('auth/token/create', { policies: ['cleanup'] }))
    .auth;

  /** Both logins of a pod. Returns its token. */
  async function startPod(namespace: string, name = 'prod'): Promise<string> {
    const jwt = issuer.token({ namespace });
    await write(`auth/${name}-accounts/login`, { role: 'role-id', jwt });
    return await logIn(vault, namespace, name);
  }

  /** Returns both outputs, and then the exit code. */
  async function cleanup(
    args: string,
    { input = '', arrange, variables }: RunOptions = {},
  ): Promise<string> {
    const login = { VAULT_ADDR: address, VAULT_TOKEN: token, ...variables };
    const administrator = new Administrator(vault, 'vault', login);
    using cluster = await clusterFor(administrator);
    cluster.namespaces.push('busy', 'idle');
    cluster.withPods.push('busy');
    arrange?.(cluster);
    return await administrator.types(
      `set +e; printf '${input}' | kubernetes-vault cleanup ${args} 2>&1; printf "exit $?"`,
    );
  }

  async function changesNothing(args: string, options?: RunOptions): Promise<string> {
    const before = await contentsOf(vault);
    const output = await cleanup(args, options);
    assert.deepEqual(await contentsOf(vault), before);
    return output;
  }

  return { issuer, token, write, startPod, cleanup, changesNothing };
}

/** An error of Vault, for `insteadOf`. */
export function refusing(status: number, error: string): { status: number; body: string } {
  return { status, body: JSON.stringify({ errors: [error] }) };
}

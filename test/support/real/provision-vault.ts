import { readFileSync } from 'node:fs';
import { deployFile } from './deploy-file.ts';
import type { OpenBao } from './openbao.ts';

type Admin = Pick<OpenBao, 'request'>;

export interface ProvisionedVault {
  /** A periodic token from a token role, with only the rights of the smallest policy. */
  readonly token: string;
  /** Each AppRole's role_id. */
  readonly roleIds: Map<string, string>;
}

const CONTROLLER = 'kubernetes-vault';
const POLICY = `sys/policies/acl/${CONTROLLER}`;
const ONE_USE = { secret_id_num_uses: 1, secret_id_ttl: '10m' };
const ROLE_OF_PODS = { ...ONE_USE, token_policies: ['default'], token_ttl: '20m' };

/**
 * Sets up an OpenBao or a Vault: the AppRole method, the roles, the smallest policy for a controller, and a
 * periodic token with it.
 * @throws RequestFailed if it refuses a request
 */
export async function provisionVault(
  vault: Admin,
  { roles }: { readonly roles: readonly string[] },
): Promise<ProvisionedVault> {
  await vault.request('POST', 'sys/auth/approle', { type: 'approle' });
  await allowRoles(vault, roles);
  const roleIds = new Map<string, string>();
  for (const role of roles) roleIds.set(role, await makeRole(vault, role));
  return { token: await periodicToken(vault), roleIds };
}

/** Allows the controller to mint for these roles, and for no others. */
export async function allowRoles(vault: Admin, roles: readonly string[]): Promise<void> {
  await vault.request('PUT', POLICY, { policy: leastPolicy(roles) });
}

/** Adds rules to the controller's policy, and returns a function that removes them again. */
export async function addToPolicy(vault: Admin, rules: string): Promise<() => Promise<unknown>> {
  const { policy } = (await vault.request<{ data: { policy: string } }>('GET', POLICY)).data;
  await vault.request('PUT', POLICY, { policy: `${policy}\n${rules}` });
  return () => vault.request('PUT', POLICY, { policy });
}

/** The quick start's policy for one role, repeated for each of these. */
function leastPolicy(roles: readonly string[]): string {
  const policy = readFileSync(deployFile('quick-start/policies/controller.hcl'), 'utf8');
  const rules = policy.split(/^(?=path )/m).filter((part) => part.startsWith('path '));
  const forRole = (role: string) =>
    rules.map((rule) => rule.replace('/role/sample-app/', `/role/${role}/`));
  return [...new Set(roles.flatMap(forRole))].join('\n');
}

/** Creates an AppRole, and returns its role_id. */
export async function makeRole(vault: Admin, role: string, settings: object = ROLE_OF_PODS) {
  const path = `auth/approle/role/${role}`;
  await vault.request('POST', path, settings);
  type RoleId = { data: { role_id: string } };
  return (await vault.request<RoleId>('GET', `${path}/role-id`)).data.role_id;
}

/** Creates a token role, and a valid token of it for the controller. */
export function periodicToken(vault: Admin, role = CONTROLLER, period = '24h'): Promise<string> {
  return roleToken(vault, role, { orphan: true, renewable: true, token_period: period });
}

/** Creates or changes a token role, and returns a token of it with the controller's policy. */
export async function roleToken(vault: Admin, role: string, settings = {}): Promise<string> {
  const policies = [CONTROLLER];
  const tokenRole = { allowed_policies: policies, ...settings };
  await vault.request('POST', `auth/token/roles/${role}`, tokenRole);
  type Created = { auth: { client_token: string } };
  const { auth } = await vault.request<Created>('POST', `auth/token/create/${role}`, { policies });
  return auth.client_token;
}

/** Reads AppRoles without their role_ids. Vault API: AppRole, "List Roles" and "Read, Update, or Delete AppRole Properties". */
import { elements, fields, fieldsIn } from '../base/json.ts';
import { TRIAL_ROLE } from '../wire/role-name.ts';
import type { VaultClient } from './client/vault-client.ts';
import { vaultFailure } from './client/vault-error.ts';

/**
 * The paths below a role at which Vault shows single settings. The controllers cannot read a role as a whole, because
 * the required_parameters of their policy apply to reads as well.
 */
export const ROLE_SETTING_PATHS = {
  token_policies: 'policies',
  token_period: 'period',
  token_ttl: 'token-ttl',
  secret_id_num_uses: 'secret-id-num-uses',
  secret_id_ttl: 'secret-id-ttl',
} as const;

export type RoleSetting = keyof typeof ROLE_SETTING_PATHS;

/** @throws VaultError */
export async function listRoles(client: VaultClient, mount: string): Promise<string[]> {
  const names = elements(await readField(client, `auth/${mount}/role`, 'keys', 'list=true'));
  return names.map(String).filter((name) => name !== TRIAL_ROLE);
}

/**
 * @returns undefined if there is no such role
 * @throws VaultError
 */
export function readRoleSetting(
  client: VaultClient,
  mount: string,
  role: string,
  setting: RoleSetting,
): Promise<unknown> {
  return readField(client, `auth/${mount}/role/${role}/${ROLE_SETTING_PATHS[setting]}`, setting);
}

/** Vault answers 404 for a missing role, and also for an empty list. */
async function readField(client: VaultClient, path: string, field: string, query = '') {
  try {
    const body = await client.send({ name: `read ${path}`, method: 'GET', path, query });
    return fields(fieldsIn(body)['data'])[field];
  } catch (error) {
    if (vaultFailure(error).kind === 'missing') return undefined;
    throw error;
  }
}

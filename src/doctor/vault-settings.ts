/** What the checks of namespace roles share. */
import { type Fields, fields, fieldsIn, text } from '../base/json.ts';
import type { ControllerSettings } from '../config/settings.ts';
import { namesInVault } from '../setup/plan.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, type VaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { parsePolicy, type Rule } from './policy-parser.ts';

export type NamespaceRoleSettings = NonNullable<ControllerSettings['namespaceRoles']>;

/** The remedy for anything that `setup` makes in Vault. */
export function setUpAgain({ managedBy }: NamespaceRoleSettings): string {
  return managedBy === 'terraform'
    ? 'run kubernetes-vault setup --output terraform again, and apply its file'
    : 'run kubernetes-vault setup and its script again';
}

/** How the names of the policies with grants begin. `setup` names them and the mount after the cluster. */
export function grantsPrefix({ mount }: NamespaceRoleSettings): string {
  return namesInVault(mount.replace(/-pods$/, '')).grantsPrefix;
}

/** The roles `shop` and `shop.ledger` belong to the namespace `shop`. */
export function namespaceOfRole(role: string): string {
  return role.replace(/\..*/, '');
}

const MOST_NAMED = 10;

/** Joins the first ten items, and counts the rest. */
export function firstOf(items: readonly string[]): string {
  const more = items.length > MOST_NAMED ? `, and ${items.length - MOST_NAMED} more` : '';
  return items.slice(0, MOST_NAMED).join(', ') + more;
}

/** The `data` at a path. Returns the error instead of throwing it. */
export function readInVault(vault: VaultClient, path: string): Promise<Fields | VaultError> {
  const answer = vault.send({ name: `read ${path}`, method: 'GET', path });
  return answer.then((body) => fields(fieldsIn(body)['data']), vaultFailure);
}

/** The rules of a policy. Returns the error instead of throwing it. */
export async function readPolicy(vault: VaultClient, name: string): Promise<Rule[] | VaultError> {
  const found = await readInVault(vault, `sys/policies/acl/${name}`);
  return isVaultError(found) ? found : parsePolicy(text(found['policy']) ?? '');
}

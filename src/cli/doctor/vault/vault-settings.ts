/** What the checks of namespace roles share. */
import { type Fields, fields, fieldsIn, text } from '../../../shared/base/json.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { CallOptions, VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { COMMAND_MARK } from '../../common/access/marks.ts';
import { namesInVault } from '../../common/access/plan.ts';
import { parsePolicy, type Rule } from '../../common/access/policy-parser.ts';

export type NamespaceRoleSettings = NonNullable<ControllerSettings['namespaceRoles']> &
  Pick<KnownSetup, 'command'>;

/** An administrator will paste the command, so it must be one call of `setup`, with plain or quoted words. */
const SETUP_COMMAND = /^kubernetes-vault setup(?: (?:[\w@+=:,./-]|'[^'\p{C}]*'|\\')+)*$/u;
/** Input from a pipe is gone. */
const PIPED_INPUT = / (?:-(?: |$)|\/dev\/|\/proc\/)/;

/** Thousands of granted paths make a policy larger than the usual limit for a response. */
const FOR_POLICY = { maxAnswerMiB: 32 };

/** Adds the command with which Vault was set up, if the controllers' policy shows one that can be run again. */
export async function withSetupCommand(
  vault: VaultClient,
  roles: NamespaceRoleSettings,
): Promise<NamespaceRoleSettings> {
  const found = await readInVault(
    vault,
    `sys/policies/acl/${namesOf(roles).controllers}`,
    FOR_POLICY,
  );
  if (isVaultError(found)) return roles;
  const lines = text(found['policy'])?.split('\n');
  const command = lines?.find((line) => line.startsWith(COMMAND_MARK))?.slice(COMMAND_MARK.length);
  const isUsable = command && SETUP_COMMAND.test(command) && !PIPED_INPUT.test(command);
  return isUsable ? { ...roles, command } : roles;
}

/** Whether the command that Vault remembers has this flag. A key of the access file is not remembered. */
export function hasFlag({ command = '' }: NamespaceRoleSettings, flag: string): boolean {
  return command
    .replace(/\\'|'[^']*'/g, '')
    .split(' ')
    .includes(flag);
}

/** `setup` names the policies and the mount after the cluster. */
export function namesOf({ mount }: NamespaceRoleSettings) {
  return namesInVault(mount.replace(/-pods$/, ''));
}

/** How the names of the policies with grants begin. */
export function grantsPrefix(roles: NamespaceRoleSettings): string {
  return namesOf(roles).grantsPrefix;
}

/** Each role takes five requests. Of the client's 32 connections, eight remain for the checks that run alongside. */
export const ROLES_AT_ONCE = 24;

const MAX_NAMED = 10;

/** Joins the first ten items, and counts the rest. */
export function firstOf(items: readonly string[]): string {
  const more = items.length > MAX_NAMED ? `, and ${items.length - MAX_NAMED} more` : '';
  return items.slice(0, MAX_NAMED).join(', ') + more;
}

/** The `data` at a path. Returns the error instead of throwing it. */
export function readInVault(
  vault: VaultClient,
  path: string,
  options?: CallOptions,
): Promise<Fields | VaultError> {
  const answer = vault.send({ name: `read ${path}`, method: 'GET', path }, options);
  return answer.then((body) => fields(fieldsIn(body)['data']), vaultFailure);
}

interface StoredPolicy {
  readonly source: string;
  readonly rules: readonly Rule[];
}

/** Returns the error instead of throwing it. */
export async function readPolicy(
  vault: VaultClient,
  name: string,
): Promise<StoredPolicy | VaultError> {
  const found = await readInVault(vault, `sys/policies/acl/${name}`, FOR_POLICY);
  if (isVaultError(found)) return found;
  const source = text(found['policy']) ?? '';
  return { source, rules: parsePolicy(source) };
}

export type PolicyReader = (name: string) => ReturnType<typeof readPolicy>;

/** Reads each policy once, because all roles have the policy for their own folder. */
export function policyReader(vault: VaultClient): PolicyReader {
  const known = new Map<string, ReturnType<PolicyReader>>();
  return async (name) => {
    const policy = await known.getOrInsertComputed(name, () => readPolicy(vault, name));
    if (isVaultError(policy) && policy.retryable) known.delete(name);
    return policy;
  };
}

/** Whether Vault has what namespace roles need. Reads settings only: no secret, and no role_id. */
import { systemClock } from '../base/clock.ts';
import { elements, type Fields, fields, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import type { ControllerSettings } from '../config/settings.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../kube/api/kube-error.ts';
import { readSigningKeys } from '../kube/signing-keys.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError } from '../vault/client/vault-error.ts';
import { namespacePlaceholder, rolePlaceholder } from '../vault/policy-templates.ts';
import { examineRights } from './controllers-rights.ts';
import { about, type Finding, type FindingBuilder } from './finding.ts';
import { examineRoleShapes, type RolesToExamine } from './role-shapes.ts';
import {
  dataPathsOf,
  type NamespaceRoleSettings,
  readInVault,
  SET_UP_AGAIN,
} from './vault-settings.ts';

/** Has no findings if namespace roles are off. */
export async function examineNamespaceRoles(
  vault: VaultClient | undefined,
  kube: KubeClient | undefined,
  { namespaceRoles: roles }: Pick<ControllerSettings, 'namespaceRoles'>,
  which: RolesToExamine = { clock: systemClock },
): Promise<Finding[]> {
  if (roles === undefined) return [];
  if (vault === undefined) return [about('namespace-roles').skipped('cannot query Vault')];
  const findings = await Promise.all([
    examineLoginMount(vault, kube, roles),
    examineRoleMount(vault, roles),
    examineRights(vault, roles),
    examineRoleShapes(vault, roles.mount, which),
  ]);
  return findings.flat();
}

/** Passes what is stored at a path to `check`, or reports why it cannot be read. */
async function inspect(
  vault: VaultClient,
  it: FindingBuilder,
  { path, what }: { readonly path: string; readonly what: string },
  check: (found: Fields) => Finding[] | Promise<Finding[]>,
): Promise<Finding[]> {
  const found = await readInVault(vault, path);
  if (!isVaultError(found)) return await check(found);
  if (found.kind === 'denied') return [it.skipped(`the token may not read ${path}`)];
  if (found.retryable) {
    return [it.failed(`cannot read ${path}: ${found.detail}`, 'check that Vault is healthy')];
  }
  return [it.failed(`Vault has no ${what}`, SET_UP_AGAIN)];
}

/** The way from a service account token to a role_id. */
function examineLoginMount(
  vault: VaultClient,
  kube: KubeClient | undefined,
  roles: NamespaceRoleSettings,
): Promise<Finding[]> {
  const name = `auth/${roles.loginMount}`;
  const it = about('namespace-roles.mount', name);
  const place = { path: `sys/mounts/${name}`, what: 'auth method at this path' };
  return inspect(vault, it, place, async ({ type, accessor }) => [
    it.ok(`it is enabled, with the type ${sanitize(String(type))}`),
    ...(await examineKeys(vault, kube, name)),
    ...(await examineLoginRole(vault, roles, String(accessor))),
  ]);
}

function examineKeys(vault: VaultClient, kube: KubeClient | undefined, mount: string) {
  const it = about('namespace-roles.keys');
  const place = { path: `${mount}/config`, what: `keys for ${mount}` };
  return inspect(vault, it, place, async (config) => {
    const copied = elements(config['jwt_validation_pubkeys']).map(String);
    if (copied.length === 0) return [it.ok('Vault holds no copy that could become outdated')];
    const current = await (kube && readSigningKeys(kube).catch(asKubeError));
    if (current === undefined) return [it.skipped('cannot query the API server')];
    if (isKubeError(current)) return [it.skipped(current.message)];
    return [compareKeys(it, copied, current)];
  });
}

function compareKeys(it: FindingBuilder, copied: string[], current: string[]): Finding {
  const bare = (pem: string) => pem.replace(/\s/g, '');
  const inVault = copied.map(bare);
  const inCluster = current.map(bare);
  if (inCluster.some((key) => !inVault.includes(key))) {
    const reason =
      "the cluster has rotated its keys, and Vault's copy lacks the new one: no pod logs in with a token that this key has signed";
    return it.failed(reason, SET_UP_AGAIN);
  }
  if (inVault.every((key) => inCluster.includes(key)))
    return it.ok("Vault's copy of the cluster's keys is current");
  return it.warning('Vault still trusts a key that the cluster has retired', SET_UP_AGAIN);
}

function examineLoginRole(vault: VaultClient, roles: NamespaceRoleSettings, accessor: string) {
  const it = about('namespace-roles.login');
  const path = `auth/${roles.loginMount}/role/role-id`;
  return inspect(vault, it, { path, what: `role ${path}, at which pods log in` }, async (role) => {
    const audiences = elements(role['bound_audiences']).map(String);
    if (!audiences.includes(roles.audience)) {
      const reason = `the pods' tokens have the audience ${roles.audience}, but ${path} accepts ${sanitize(audiences.join(', ')) || 'none'}`;
      return [it.failed(reason, `correct namespaceRoles.audience, or ${SET_UP_AGAIN}`)];
    }
    const policies = elements(role['token_policies']).map(String);
    if (role['user_claim'] !== '/kubernetes.io/namespace' || policies.length === 0) {
      const reason = `${path} needs a policy, and the user_claim /kubernetes.io/namespace`;
      return [it.failed(reason, SET_UP_AGAIN)];
    }
    const rule = `auth/${roles.mount}/role/${namespacePlaceholder(accessor)}/role-id`;
    const purpose = `each namespace its role_id at auth/${roles.mount}`;
    const each = policies.map((name) => examinePolicy(vault, name, [rule], purpose));
    const ofPolicies = (await Promise.all(each)).flat();
    // One policy with the rule is enough.
    const good = ofPolicies.find(({ result }) => result === 'ok');
    return [it.ok(`${path} accepts the pods' audience`), ...(good ? [good] : ofPolicies)];
  });
}

/** The way from a role to its folder. */
function examineRoleMount(vault: VaultClient, roles: NamespaceRoleSettings): Promise<Finding[]> {
  const name = `auth/${roles.mount}`;
  const it = about('namespace-roles.mount', name);
  const place = { path: `sys/mounts/${name}`, what: 'auth method at this path' };
  return inspect(vault, it, place, async ({ type, accessor, config }) => {
    if (type !== 'approle') {
      return [it.failed('it is not an AppRole method', 'correct namespaceRoles.mount')];
    }
    const role = rolePlaceholder(String(accessor));
    const rules = dataPathsOf(roles.folder).map((folder) => `${folder}/${role}/`);
    const purpose = `each role of ${name} its folder in ${roles.folder}`;
    return [
      it.ok('it is enabled, with the type approle'),
      checkLockout(name, fields(config)),
      ...(await examinePolicy(vault, roles.policy, rules, purpose)),
    ];
  });
}

function checkLockout(mount: string, config: Fields): Finding {
  const it = about('namespace-roles.lockout');
  const lockout = fields(config['user_lockout_config']);
  if (lockout['user_lockout_disable'] === true) return it.ok('it is off');
  const reason = `it is on at ${mount}, so five failed logins of one pod lock its whole namespace for 15 minutes`;
  return it.warning(reason, SET_UP_AGAIN);
}

/** A template names its mount by the accessor, so it matches nothing after that mount was created again. */
function examinePolicy(vault: VaultClient, name: string, rules: string[], purpose: string) {
  const it = about('namespace-roles.policy', sanitize(name));
  const place = { path: `sys/policies/acl/${name}`, what: `such policy, which gives ${purpose}` };
  return inspect(vault, it, place, ({ policy }) => [
    rules.some((rule) => text(policy)?.includes(`"${rule}`))
      ? it.ok(`it gives ${purpose}`)
      : it.failed(`it has no rule that gives ${purpose}`, SET_UP_AGAIN),
  ]);
}

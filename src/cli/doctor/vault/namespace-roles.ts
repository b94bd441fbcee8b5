/** Whether Vault has what namespace roles need. It reads no secret and no role_id, and writes only the trial role. */

import { credentialOptions } from '../../../controller/delivery/credential-source.ts';
import { advise, type Remedy } from '../../../shared/base/advice.ts';
import { systemClock } from '../../../shared/base/clock.ts';
import { elements, type Fields, fields, text } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { readIssuer, readSigningKeys } from '../../../shared/kube/signing-keys.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../../shared/vault/client/vault-error.ts';
import { namespacePlaceholder, rolePlaceholder } from '../../../shared/vault/policy-templates.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { usesDiscovery } from '../../common/access/issuer.ts';
import { parsePolicy } from '../../common/access/policy-parser.ts';
import { NAMESPACE_CLAIM } from '../../common/access/roles.ts';
import { about, type Finding, type FindingBuilder } from '../finding.ts';
import { examineRights } from './controllers-rights.ts';
import { type Engines, readEngines } from './engines.ts';
import { examineGrants, type GrantsDeps } from './grants.ts';
import { checkBoundClaims, checkRolesAreListed } from './listed-namespaces.ts';
import { examineLeaseRights, examineMetadataRights } from './metadata-rights.ts';
import { readOwnPolicies } from './own-policies.ts';
import { GAVE_UP, GaveUpError, givenUp, skipIfGivenUp } from './pace.ts';
import { examineRoleShapes, type RolesToExamine } from './role-shapes.ts';
import { checkFolderPolicy, checkRoleIdPolicy, type SharedPolicy } from './shared-policies.ts';
import {
  hasFlag,
  type NamespaceRoleSettings,
  readInVault,
  withSetupCommand,
} from './vault-settings.ts';
import { examineWriter, ofWriter } from './writer.ts';

type Deps = Omit<GrantsDeps, 'accessor'>;

const all = about('namespace-roles');
const ofMetadata = about('rollouts.metadata');

/** Has no findings if namespace roles are off. */
export async function examineNamespaceRoles(
  vault: VaultClient | undefined,
  kube: KubeClient | undefined,
  settings: ControllerSettings,
  which: RolesToExamine = { clock: systemClock },
): Promise<Finding[]> {
  const { namespaceRoles, rollouts } = settings;
  if (namespaceRoles === undefined) return [];
  const deps = vault
    ? await prepare(vault, namespaceRoles).catch(skipIfGivenUp(all))
    : all.skipped('cannot query Vault');
  if (!('result' in deps)) return await examineEach(deps, kube, settings, which);
  return rollouts.enabled ? [deps, ofMetadata.skipped(deps.reason)] : [deps];
}

async function prepare(vault: VaultClient, settings: NamespaceRoleSettings): Promise<Deps> {
  const [roles, engines] = await Promise.all([
    withSetupCommand(vault, settings),
    readEngines(vault),
  ]);
  return { vault, roles, engines };
}

async function examineEach(
  deps: Deps,
  kube: KubeClient | undefined,
  settings: ControllerSettings,
  which: RolesToExamine,
): Promise<Finding[]> {
  const { vault, roles, engines } = deps;
  const { rollouts } = settings;
  const trial = { vault, roles, clock: which.clock, minting: credentialOptions(settings) };
  const ownPolicies = readOwnPolicies(vault);
  const rights = examineRights(trial, engines, ownPolicies);
  // The trial comes first, because the many requests for the roles can use up the doctor's patience with Vault.
  const shapes = rights.then(() => examineRoleShapes(vault, roles, which));
  const [{ finding: ofShapes, policiesByRole }, ...others] = await Promise.all([
    shapes,
    examineLoginMount(deps, kube),
    examineRoleMount(deps, rollouts.leaseMounts, async (accessor) =>
      examineGrants({ ...deps, accessor }, (await shapes).policiesByRole, which),
    ),
    rights,
    examineMetadataRights({ ...deps, ownPolicies }, rollouts).catch(skipIfGivenUp(ofMetadata)),
    examineLeaseRights({ ...deps, ownPolicies }, rollouts).catch(
      skipIfGivenUp(about('rollouts.leases')),
    ),
    settings.realSecrets.enabled
      ? examineWriter(deps, settings.kubernetes.serviceNamespace).catch(skipIfGivenUp(ofWriter))
      : [],
  ]);
  return [
    ...others.flat(),
    ...checkRolesAreListed([...policiesByRole.keys()], roles),
    ofShapes,
    ...checkEnginesAreKnown(deps),
  ];
}

function checkEnginesAreKnown({ roles, engines }: Deps): Finding[] {
  if (engines.isComplete) return [];
  const reason = advise`the token cannot read sys/mounts, so rules for a missing or changed engine may go unnoticed. To allow that, ${setUpAgain(roles)}`;
  return [about('namespace-roles.rules').skipped(reason)];
}

/** Passes what is stored at a path to `check`, or reports why it cannot be read. */
async function inspect(
  { vault, roles }: Deps,
  it: FindingBuilder,
  { path, what }: { readonly path: string; readonly what: string },
  check: (found: Fields) => Finding[] | Promise<Finding[]>,
): Promise<Finding[]> {
  const found = await readInVault(vault, path).catch(givenUp);
  if (found instanceof GaveUpError) return [it.skipped(GAVE_UP)];
  if (!isVaultError(found)) return await check(found);
  if (found.kind === 'denied') return [it.skipped(`the token has no permission to read ${path}`)];
  if (found.retryable) {
    return [it.failed(`cannot read ${path}: ${found.detail}`, 'check that Vault is healthy')];
  }
  return [it.failed(`Vault has no ${what}`, setUpAgain(roles))];
}

/** The way from a service account token to a role_id. */
function examineLoginMount(deps: Deps, kube: KubeClient | undefined): Promise<Finding[]> {
  const name = `auth/${deps.roles.loginMount}`;
  const it = about('namespace-roles.mount', name);
  const place = { path: `sys/mounts/${name}`, what: 'auth method at this path' };
  return inspect(deps, it, place, async ({ type, accessor }) => [
    it.ok(`it is enabled, with the type ${sanitize(String(type))}`),
    ...(await examineKeys(deps, kube, name)),
    ...(await examineLoginRole(deps, String(accessor))),
  ]);
}

function examineKeys(deps: Deps, kube: KubeClient | undefined, mount: string) {
  const it = about('namespace-roles.keys');
  const place = { path: `${mount}/config`, what: `keys for ${mount}` };
  return inspect(deps, it, place, async (config) => {
    const copied = elements(config['jwt_validation_pubkeys']).map(String);
    if (copied.length === 0) return [checkKeySource(it, config, deps.roles)];
    const current = await (kube && readSigningKeys(kube).catch(asKubeError));
    if (current === undefined) return [it.skipped('cannot query the API server')];
    if (isKubeError(current)) return [it.skipped(current.message)];
    const compared = compareKeys(it, copied, current, setUpAgain(deps.roles));
    if (compared.result !== 'ok' || kube === undefined) return [compared];
    return [(await examineIssuer(it, kube, deps.roles)) ?? compared];
  });
}

/** Whether Vault gets the keys from there is for `namespace-roles.authentication` to say. */
function checkKeySource(it: FindingBuilder, config: Fields, roles: NamespaceRoleSettings): Finding {
  const pairs = elements(config['jwks_pairs']).map((pair) => fields(pair)['jwks_url']);
  const source = [config['oidc_discovery_url'], config['jwks_url'], ...pairs]
    .map(text)
    .find(Boolean);
  if (source !== undefined)
    return it.ok(`Vault is configured to fetch the keys from ${sanitize(source)}`);
  const reason =
    "Vault has neither a copy of the cluster's keys, nor an address to fetch them from";
  return it.failed(reason, setUpAgain(roles));
}

/** Warns of a copy that nobody is known to have chosen. The provider of such an issuer may rotate its keys at any time. */
async function examineIssuer(
  it: FindingBuilder,
  kube: KubeClient,
  roles: NamespaceRoleSettings,
): Promise<Finding | undefined> {
  // For an issuer outside the cluster, Terraform copies the keys only on request.
  if (roles.managedBy === 'terraform' || hasFlag(roles, '--copy-keys')) return undefined;
  const issuer = await readIssuer(kube).catch(asKubeError);
  if (typeof issuer !== 'string' || !usesDiscovery({ cluster: { issuer } })) return undefined;
  const keep = setUpAgain(roles, { addedFlags: ' --copy-keys' });
  return it.warning(
    `Vault has a copy of the cluster's keys, although their issuer ${sanitize(issuer)} is outside the cluster. The copy is current, but no pod can log in once the issuer rotates the keys`,
    advise`let Vault fetch the keys from the issuer (docs/how-to/vault-connection.md#rotate-the-clusters-signing-keys). If you update the copy yourself at each rotation, ${keep}`,
  );
}

function compareKeys(
  it: FindingBuilder,
  copied: string[],
  current: string[],
  remedy: Remedy,
): Finding {
  const bare = (pem: string) => pem.replace(/\s/g, '');
  const inVault = copied.map(bare);
  const inCluster = current.map(bare);
  if (inCluster.some((key) => !inVault.includes(key))) {
    const reason =
      "the cluster has rotated its keys, and Vault's copy is missing the new one: no pod logs in with a token that this key has signed";
    return it.failed(reason, remedy);
  }
  if (inVault.every((key) => inCluster.includes(key)))
    return it.ok("Vault's copy of the cluster's keys is current");
  return it.warning('Vault still trusts a key that the cluster has retired', remedy);
}

function examineLoginRole(deps: Deps, accessor: string) {
  const { roles } = deps;
  const it = about('namespace-roles.login');
  const path = `auth/${roles.loginMount}/role/role-id`;
  return inspect(deps, it, { path, what: `role ${path}, at which pods log in` }, async (role) => {
    const audiences = elements(role['bound_audiences']).map(String);
    if (!audiences.includes(roles.audience)) {
      const reason = `the pods' tokens have the audience ${roles.audience}, but ${path} accepts ${sanitize(audiences.join(', ')) || 'none'}`;
      return [it.failed(reason, advise`correct namespaceRoles.audience, or ${setUpAgain(roles)}`)];
    }
    const policies = elements(role['token_policies']).map(String);
    if (role['user_claim'] !== NAMESPACE_CLAIM || policies.length === 0) {
      const reason = `${path} needs a policy, and the user_claim ${NAMESPACE_CLAIM}`;
      return [it.failed(reason, setUpAgain(roles))];
    }
    const placeholder = namespacePlaceholder(accessor);
    const purpose = `each namespace its role_id at auth/${roles.mount}`;
    const each = policies.map((name) =>
      examinePolicy(deps, { name, placeholder, purpose }, checkRoleIdPolicy),
    );
    const ofPolicies = (await Promise.all(each)).flat();
    // One policy with the rule is enough.
    const isGiven = ofPolicies.some(({ result }) => result === 'ok');
    return [
      it.ok(`${path} lists the pods' audience`),
      checkBoundClaims(role, roles),
      ...ofPolicies.filter(({ result }) => !isGiven || result === 'ok' || result === 'warning'),
    ];
  });
}

/** The way from a role to its folder and its grants. */
function examineRoleMount(
  deps: Deps,
  databaseMounts: readonly string[],
  examineItsGrants: (accessor: string) => Promise<Finding[]>,
): Promise<Finding[]> {
  const { roles } = deps;
  const name = `auth/${roles.mount}`;
  const it = about('namespace-roles.mount', name);
  const place = { path: `sys/mounts/${name}`, what: 'auth method at this path' };
  return inspect(deps, it, place, async ({ type, accessor, config }) => {
    if (type !== 'approle') {
      return [it.failed('it is not an AppRole method', 'correct namespaceRoles.mount')];
    }
    const placeholder = rolePlaceholder(String(accessor));
    const purpose = `each role of ${name} its folder in ${roles.folder}`;
    return [
      it.ok('it is enabled, with the type approle'),
      checkLockout(roles, fields(config)),
      ...(await examinePolicy(deps, { name: roles.policy, placeholder, purpose }, (...found) =>
        checkFolderPolicy(...found, databaseMounts),
      )),
      ...(await examineItsGrants(String(accessor))),
    ];
  });
}

function checkLockout(roles: NamespaceRoleSettings, config: Fields): Finding {
  const it = about('namespace-roles.lockout');
  const lockout = fields(config['user_lockout_config']);
  if (lockout['user_lockout_disable'] === true) return it.ok('user lockout is disabled');
  const reason = `user lockout is enabled at auth/${roles.mount}, so five failed logins by one pod lock out its whole namespace for 15 minutes`;
  // Terraform cannot read this setting, so an apply does not notice that it has changed.
  const command = `echo '{"user_lockout_config": {"lockout_disable": true}}' | vault write sys/auth/${roles.mount}/tune -`;
  return it.warning(reason, roles.managedBy === 'terraform' ? command : setUpAgain(roles));
}

function examinePolicy(
  deps: Deps,
  { name, placeholder, purpose }: Omit<SharedPolicy, 'rules' | 'source'>,
  check: (policy: SharedPolicy, roles: NamespaceRoleSettings, engines: Engines) => Finding[],
): Promise<Finding[]> {
  const it = about('namespace-roles.policy', sanitize(name));
  const place = { path: `sys/policies/acl/${name}`, what: `such policy, which gives ${purpose}` };
  return inspect(deps, it, place, ({ policy }) => {
    const source = text(policy) ?? '';
    const found = {
      name: sanitize(name),
      source,
      rules: parsePolicy(source),
      placeholder,
      purpose,
    };
    return check(found, deps.roles, deps.engines);
  });
}

/** Whether the controllers may see the versions and the leases of the secrets that rollouts follow. */

import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { allows, type Capabilities, readCapabilities } from '../../../shared/vault/token.ts';
import { allPaths } from '../../../shared/wire/access.ts';
import { restoreDatabaseRoles, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { leaseListPath } from '../../../shared/wire/versions.ts';
import { ownFolderPaths } from '../../common/access/grant-policies.ts';
import { example } from '../../common/access/policy-matching.ts';
import { about, type Finding } from '../finding.ts';
import { type Engines, engineOf, metadataPathOf } from './engines.ts';
import { exampleNamespace, listedGlobs } from './listed-namespaces.ts';
import { findWrongCapabilities, type OwnPolicies, type Search } from './own-policies.ts';
import { skipIfGivenUp } from './pace.ts';
import { firstOf, type NamespaceRoleSettings, withSetupCommand } from './vault-settings.ts';

const it = about('rollouts.metadata');

interface RightsDeps {
  readonly vault: VaultClient;
  readonly roles: NamespaceRoleSettings;
  readonly engines: Engines;
  readonly ownPolicies: Promise<OwnPolicies>;
}

/** Returns the error instead of throwing it. */
function findDenied({ vault, ownPolicies }: RightsDeps, search: Search<string>) {
  return ownPolicies.then((own) => findWrongCapabilities(vault, own, search)).catch(vaultFailure);
}

/** Only KV version 2 has versions, so the paths in other engines are left out. */
export async function examineMetadataRights(
  deps: RightsDeps,
  rollouts: ControllerSettings['rollouts'],
): Promise<Finding[]> {
  const { roles, engines } = deps;
  if (!rollouts.enabled) return [];
  const followed = [
    ...listedGlobs(roles).flatMap((glob) => ownFolderPaths(roles.folder, exampleNamespace(glob))),
    ...roles.groups.map(({ folder }) => `${folder}/*`),
    ...allPaths([...roles.grants, ...roles.groups]).read,
  ];
  const paths = [...new Set(followed.flatMap((path) => metadataPathOf(engines, path) ?? []))];
  if (paths.length === 0)
    return [it.skipped('found no folder or grant in a KV engine of version 2')];
  const found = await findDenied(deps, {
    items: paths,
    pathOf: (path) => path,
    isWrong: (capabilities) => !allows(capabilities, 'read'),
  });
  if (isVaultError(found)) {
    return [it.skipped(`cannot check what the token may do: ${found.detail}`)];
  }
  const { wrong: denied, caveat } = found;
  if (denied.length === 0) {
    const allowed = 'reading the metadata in the folders and grants';
    return [it.ok(`the token's policies allow ${allowed}${caveat}`)];
  }
  const reason = `the controller's token has no permission to read ${firstOf(denied)}, so a change there starts no rollout`;
  return [it.warning(reason, setUpAgain(roles))];
}

/** There is a finding only if a grant names an engine other than KV. */
export async function examineLeaseRights(
  deps: RightsDeps,
  rollouts: ControllerSettings['rollouts'],
): Promise<Finding[]> {
  const { roles, engines } = deps;
  const leases = about('rollouts.leases');
  const { read, write } = allPaths([...roles.grants, ...roles.groups]);
  const paths = [...new Set([...read, ...write])].filter((path) => {
    const engine = engineOf(engines, path);
    return engine !== undefined && engine.kvVersion === undefined;
  });
  if (!rollouts.enabled || paths.length === 0) return [];
  const found = await findDenied(deps, {
    items: paths,
    pathOf: (path) => leaseListPath(example(path)),
    isWrong: (capabilities) => !mayListLeases(capabilities),
  });
  if (isVaultError(found))
    return [leases.skipped(`cannot check what the token may do: ${found.detail}`)];
  const { wrong: denied, caveat } = found;
  if (denied.length === 0)
    return [leases.ok(`the token's policies allow listing the leases of the grants${caveat}`)];
  const reason = `the controller's token has no permission to list the leases of ${firstOf(denied)}, so a pod whose lease is revoked is not replaced`;
  return [leases.warning(reason, setUpAgain(roles))];
}

/** Has a finding for each of `rollouts.leaseMounts`. With namespace roles, the access file's `database-roles` sets them. */
export async function examineLeaseMounts(
  vault: VaultClient | undefined,
  { rollouts, namespaceRoles }: Pick<ControllerSettings, 'namespaceRoles' | 'rollouts'>,
): Promise<Finding[]> {
  const { enabled, leaseMounts } = rollouts;
  if (!enabled) return [];
  const examine = async (mount: string) => {
    const leases = about('rollouts.leases', mount);
    if (vault === undefined) return leases.skipped('cannot query Vault');
    const roles = `${mount}/creds/*`;
    const anyList = leaseListPath(example(roles));
    const granted = await readCapabilities(vault, [anyList]).catch(vaultFailure);
    if (isVaultError(granted))
      return leases.skipped(`cannot check what the token may do: ${granted.detail}`);
    if (mayListLeases(granted[0]))
      return leases.ok(`the token's policies allow listing the leases of ${roles}`);
    const reason = `the controller's token has no permission to list the leases of ${roles}, so a pod whose lease is revoked is not replaced`;
    const byHand = allowLeaseList(leaseListPath(roles));
    const remedy = namespaceRoles
      ? restoreDatabaseRoles(mount, await withSetupCommand(vault, namespaceRoles), byHand)
      : byHand;
    return leases.warning(reason, remedy);
  };
  return await Promise.all(
    leaseMounts.map((mount) =>
      examine(mount).catch(skipIfGivenUp(about('rollouts.leases', mount))),
    ),
  );
}

function mayListLeases(granted: Capabilities = []): boolean {
  return allows(granted, 'list') && allows(granted, 'sudo');
}

/** The remedy for a list of leases that Vault denies. `apply` keeps a rule at the end of the policy. */
export function allowLeaseList(listPath: string): string {
  return `add this to the end of the controllers' Vault policy: path "${listPath}" { capabilities = ["list", "sudo"] }`;
}

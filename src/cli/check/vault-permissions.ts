/** For `--vault` without an access file: derives the grants and groups from the policies, if Vault shows them to the caller. */
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import type { Secret } from '../../shared/base/secret.ts';
import { ask, type VaultClient } from '../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../shared/vault/client/vault-error.ts';
import {
  EVERY_NAMESPACE,
  type Grant,
  type Group,
  groupOf,
  type Paths,
} from '../../shared/wire/access.ts';
import { NAMESPACE_PLACEHOLDER, namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import { ownerOfRole } from '../../shared/wire/role-name.ts';
import { DERIVED_MARKS } from '../common/access/marks.ts';
import { namesInVault } from '../common/access/plan.ts';
import { parsePolicy, ROLE_TEMPLATE } from '../common/access/policy-parser.ts';
import type { Alongside, Caller } from '../common/caller/login.ts';
import { mapInPool } from '../common/caller/pool.ts';
import { asInGrant } from '../common/lint/own-folder.ts';
import { Permissions } from '../common/model/permissions.ts';

const POLICIES = 'sys/policies/acl';

/** The names of all policies, which are requested beside the login. */
export class PolicyList {
  names: Promise<string[]> = Promise.resolve([]);

  readonly request: Alongside = (vault, token) => {
    this.names = read(vault, token, POLICIES, 'list=true').then(({ keys }) =>
      elements(keys).map(String),
    );
    // Nobody waits for the list if the login fails.
    this.names.catch(() => {});
  };
}

/**
 * Returns undefined unless the caller can read the policies of exactly one cluster with this layout.
 * @param namespaces those of the input. The policies of all others are not read.
 */
export async function permissionsInVault(
  caller: Caller,
  list: PolicyList,
  layout: string,
  namespaces: ReadonlySet<string>,
): Promise<Permissions | undefined> {
  const reader = new PolicyReader(caller, layout);
  try {
    const policies = await list.names;
    const suffix = namesInVault('').ownFolder;
    const names = policies
      .filter((name) => name.endsWith(suffix))
      .map((name) => name.slice(0, -suffix.length));
    const rolesOf = (cluster: string) => readRoles(reader, cluster, policies, namespaces);
    // Most Vaults serve one cluster, whose roles need not wait until its layout is confirmed.
    const [[cluster, ...others], ofOnlyCluster] = await Promise.all([
      clustersWithLayout(reader, names, layout),
      names.length === 1 ? rolesOf(names.join()) : undefined,
    ]);
    if (cluster === undefined || others.length > 0) return undefined;
    const { grants, groups } = ofOnlyCluster ?? (await rolesOf(cluster.name));
    return new Permissions({
      source: 'vault',
      folder: layout,
      grants: [...grantsForAll(cluster.paths, namespaces, groups), ...grants],
      groups,
    });
  } catch (error) {
    if (isVaultError(error)) return undefined;
    throw error;
  }
}

async function readRoles(
  reader: PolicyReader,
  cluster: string,
  policies: readonly string[],
  namespaces: ReadonlySet<string>,
): Promise<{ grants: Grant[]; groups: Group[] }> {
  const { grantsPrefix } = namesInVault(cluster);
  const roles = policies
    .filter((name) => name.startsWith(grantsPrefix))
    .map((name) => name.slice(grantsPrefix.length));
  const [groups, grants] = await Promise.all([
    mapInPool(roles, (role) => groupWithRole(reader, cluster, role)),
    mapInPool(roles, async (role): Promise<Grant[]> => {
      const owner = ownerOfRole(role);
      if (owner.kind === 'group' || !namespaces.has(owner.namespace)) return [];
      const paths = reader.pathsIn(await reader.policy(grantsPrefix + role));
      const serviceAccounts = owner.kind === 'service-account' ? [owner.name] : undefined;
      return [{ namespaces: [owner.namespace], serviceAccounts, ...paths }];
    }),
  ]);
  return { grants: grants.flat(), groups: groups.flat() };
}

interface Cluster {
  readonly name: string;
  /** Those of the policy that every role has. */
  readonly paths: Paths;
}

async function clustersWithLayout(
  reader: PolicyReader,
  names: readonly string[],
  layout: string,
): Promise<Cluster[]> {
  const clusters = await mapInPool(names, async (name) => ({
    name,
    paths: reader.pathsIn(await reader.policy(namesInVault(name).ownFolder)),
  }));
  const folders = `${namespaceFolder(layout, NAMESPACE_PLACEHOLDER)}/*`;
  return clusters.filter(({ paths }) => paths.read.includes(folders));
}

/** The rules that go by the role's name, such as those of `database-roles`, give a group's namespaces nothing. */
function grantsForAll(
  { read, write }: Paths,
  namespaces: ReadonlySet<string>,
  groups: readonly Group[],
): Grant[] {
  const goesByName = (path: string) => path.includes(NAMESPACE_PLACEHOLDER);
  const filledIn = (paths: readonly string[], namespace: string) =>
    paths.filter(goesByName).map((path) => path.replaceAll(NAMESPACE_PLACEHOLDER, () => namespace));
  const byName = [...namespaces]
    .filter((namespace) => groupOf(groups, namespace) === undefined)
    .map((one) => ({ namespaces: [one], read: filledIn(read, one), write: filledIn(write, one) }));
  return [{ namespaces: [EVERY_NAMESPACE], read, write }, ...byName];
}

/** Returns an empty list if the role is not a group's. */
async function groupWithRole(
  reader: PolicyReader,
  cluster: string,
  role: string,
): Promise<Group[]> {
  const owner = ownerOfRole(role);
  if (owner.kind !== 'group') return [];
  const { accounts, grantsPrefix } = namesInVault(cluster);
  const [login, policy] = await Promise.all([
    reader.read(`auth/${accounts}/role/${role}`),
    reader.policy(grantsPrefix + role),
  ]);
  const namespaces = Object.values(fields(login['bound_claims'])).flat().map(String);
  // The group's own rules follow the derived ones, and begin with its folder.
  const [folder] = reader.pathsIn(policy.split(DERIVED_MARKS.end).at(-1) ?? '').read;
  if (!folder?.endsWith('/*')) return [];
  return [{ name: owner.name, namespaces, folder: folder.slice(0, -2), ...reader.pathsIn(policy) }];
}

/** @throws VaultError */
async function read(vault: VaultClient, token: Secret, path: string, query = ''): Promise<Fields> {
  const request = { name: `read ${path}`, method: 'GET', path, query, token } as const;
  const { values } = await ask(vault, request, { maxAnswerMiB: 32 });
  return fields(values['data']);
}

class PolicyReader {
  readonly #caller: Caller;
  readonly #layout: string;

  constructor(caller: Caller, layout: string) {
    this.#caller = caller;
    this.#layout = layout;
  }

  /** @throws VaultError */
  read(path: string): Promise<Fields> {
    const { vault, login } = this.#caller.access;
    return read(vault, login.token, path);
  }

  async policy(name: string): Promise<string> {
    return text((await this.read(`${POLICIES}/${name}`))['policy']) ?? '';
  }

  /** What a policy allows, as a grant would write it. The placeholder stands for the role's name. */
  pathsIn(policy: string): Paths {
    const rules = parsePolicy(policy.replace(ROLE_TEMPLATE, NAMESPACE_PLACEHOLDER));
    const pathsWith = (capability: string) =>
      rules
        .filter(({ capabilities }) => capabilities.includes(capability))
        .filter(({ capabilities }) => !capabilities.includes('deny'))
        .map(({ path }) => asInGrant(path, this.#layout));
    return { read: pathsWith('read'), write: pathsWith('update') };
  }
}

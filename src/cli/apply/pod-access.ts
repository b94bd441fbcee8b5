/** What Vault lets a pod do before a run, and what it would let the pod's replacement do afterwards. */
import { pathsToRead } from '../../pod/secrets/read/engine.ts';
import type { SecretRequest } from '../../pod/secrets/read/request.ts';
import { elements, type Fields, fields } from '../../shared/base/json.ts';
import { rolePlaceholder } from '../../shared/vault/policy-templates.ts';
import { type Access, accessOf, type PodIdentity } from '../../shared/wire/access.ts';
import { prefixCovers } from '../../shared/wire/grant.ts';
import { namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import { namespaceOfRole, ownerOfRole } from '../../shared/wire/role-name.ts';
import { describedLayout, groupsMarkedIn } from '../common/access/marks.ts';
import { accessIn } from '../common/access/plan.ts';
import {
  capabilitiesOn,
  example,
  indexByPath,
  rulesFor,
} from '../common/access/policy-matching.ts';
import { parsePolicy } from '../common/access/policy-parser.ts';
import { NAMESPACE_CLAIM } from '../common/access/roles.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import { engineOf } from '../common/configure/engines.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import type { Situation } from '../common/configure/situation.ts';
import { ignoreDenial, readPolicies } from '../common/configure/vault-state.ts';

export interface Client extends PodIdentity {
  /** The role that the pod's manifest names, if any. */
  readonly role?: string | undefined;
}

interface Login {
  /** Undefined if the namespace gets no role. */
  readonly role: string | undefined;
  /** What `./` means. */
  readonly folder: string;
  readonly isInGroup: boolean;
}

type Capabilities = (path: string) => readonly string[];

/** Vault at one moment, as far as it decides what pods can do. */
export class PodAccess {
  readonly #situation: Situation;
  readonly access: Access;
  /** The names and patterns of the namespaces that get a role of their own. */
  readonly served: readonly string[];
  /** The texts, by the policies' names. */
  readonly policies: Map<string, string>;
  /** The names of the policies of each role that is known. */
  readonly roles = new Map<string, readonly string[]>();
  readonly #capabilities = new Map<string, Capabilities>();

  constructor(situation: Situation, access: Access, served: readonly string[] = ['*']) {
    this.#situation = situation;
    this.access = access;
    this.served = served;
    this.policies = new Map(situation.vault.policies);
  }

  loginOf(client: Client): Login {
    const { namespace } = client;
    const { role, folder, group } = accessOf(this.access, client);
    if (group && client.role === undefined) return { role, folder, isInGroup: true };
    const isServed = this.served.some((pattern) => prefixCovers(pattern, namespace));
    return {
      role: isServed ? (client.role ?? role) : undefined,
      folder: namespaceFolder(this.access.folder, namespace),
      isInGroup: false,
    };
  }

  allows(role: string | undefined, { path, args }: SecretRequest): boolean {
    if (role === undefined) return false;
    const { mount, kvVersion } = engineOf(this.#situation.vault.engines, path) ?? {};
    const needed = args === undefined ? ['read'] : ['create', 'update'];
    return pathsToRead(path, { type: '', namespace: '', mount: `${mount}/`, kvVersion }).some(
      (one) => one && this.capabilitiesOf(role)(one).some((has) => needed.includes(has)),
    );
  }

  /** The controllers create a missing role with the policy for the folders, and a run adds those with its grants. */
  policiesOf(role: string): readonly string[] {
    const { ownFolder, grantsPrefix } = this.#situation.names;
    const holders = ownerOfRole(role).kind === 'app' ? [] : [role, namespaceOfRole(role)];
    return this.roles.get(role) ?? [ownFolder, ...holders.map((one) => grantsPrefix + one)];
  }

  rulesOf(role: string) {
    const { names, vault } = this.#situation;
    const placeholder = rolePlaceholder(vault.mounts.get(names.pods)?.accessor ?? '');
    const rules = this.policiesOf(role).flatMap((name) =>
      parsePolicy(this.policies.get(name) ?? ''),
    );
    return rulesFor({ placeholder, name: role }, rules);
  }

  capabilitiesOf(role: string): Capabilities {
    return this.#capabilities.getOrInsertComputed(role, () => {
      const rulesNear = indexByPath(this.rulesOf(role), ({ path }) => path);
      return (path) => capabilitiesOn(rulesNear(path), path);
    });
  }
}

export interface Effect {
  readonly before: PodAccess;
  readonly after: PodAccess;
}

/** Until `withOwnPolicies` has read more, this knows only the policies that the plan has read. */
export function effectOf({ situation, steps }: Planned): Effect {
  const { plan, names, vault } = situation;
  const login = vault.roles.get(`auth/${names.accounts}/role/role-id`);
  const listed = fields(login?.['bound_claims'])[NAMESPACE_CLAIM];
  const served = listed === undefined ? undefined : [listed].flat().map(String);
  const before = new PodAccess(situation, accessInVault(situation), served);
  const after = new PodAccess(situation, accessIn(plan), plan.namespaces);
  for (const change of steps.flat()) {
    if (change.kind === 'change-policy') after.policies.set(change.name, change.after ?? '');
  }
  return { before, after };
}

/** This has only what decides a pod's role and folder, because the policies decide the rest. */
function accessInVault({ plan, names, vault }: Situation): Access {
  const noPaths = { read: [], write: [] };
  const grants = [...vault.policies.keys()]
    .filter((name) => name.startsWith(names.grantsPrefix))
    .map((name) => ownerOfRole(name.slice(names.grantsPrefix.length)))
    .filter((owner) => owner.kind === 'service-account')
    .map(({ namespace, name }) => ({
      namespaces: [namespace],
      serviceAccounts: [name],
      ...noPaths,
    }));
  const groups = groupsMarkedIn(vault.policies.get(names.ownFolder));
  return {
    folder: describedLayout(vault.mounts.get(names.pods)?.description) ?? accessIn(plan).folder,
    grants,
    groups: groups.map((group) => ({ ...group, ...noPaths })),
  };
}

/** Whether the second role is missing a capability of the first, on the path of any of their rules. */
export function losesRule({ before, after }: Effect, role: string, next = role): boolean {
  const [had, has] = [before.capabilitiesOf(role), after.capabilitiesOf(next)];
  return [...before.rulesOf(role), ...after.rulesOf(next)]
    .map(({ path }) => example(path))
    .some((path) => had(path).some((capability) => !has(path).includes(capability)));
}

/** Like `effectOf`, with the policies that the user has added to these roles. What the token may not read allows nothing. */
export async function withOwnPolicies(
  session: AdminSession,
  planned: Planned,
  roles: readonly string[],
): Promise<Effect> {
  const effect = effectOf(planned);
  const { before, after } = effect;
  const { names, vault } = planned.situation;
  const written = new Map(
    planned.steps.flat().flatMap((one) => (one.kind === 'write' ? [[one.path, one.body]] : [])),
  );
  const setPolicies = (side: PodAccess, role: string, settings: Fields | undefined) => {
    const policies = settings?.['token_policies'];
    if (policies !== undefined) side.roles.set(role, elements(policies).map(String));
  };
  await session.forEach('reading roles', roles, async (role) => {
    const path = `auth/${names.pods}/role/${role}`;
    const settings = vault.roles.get(path) ?? (await session.read(path).catch(ignoreDenial));
    setPolicies(before, role, settings);
    setPolicies(after, role, { ...settings, ...written.get(path) });
  });
  const used = new Set([...before.roles.values(), ...after.roles.values()].flat());
  const unread = [...used].filter(
    (name) => vault.policyNames.has(name) && !vault.policies.has(name),
  );
  await session.forEach('reading policies', unread, async (name) => {
    const text = (await readPolicies(session, [name]).catch(ignoreDenial))?.get(name) ?? '';
    for (const side of [before, after]) side.policies.getOrInsert(name, text);
  });
  return effect;
}

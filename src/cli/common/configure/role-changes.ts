/**
 * Pods that get another role: a group or a service account's grant comes or goes. A pod's role is in its spec, so a running
 * pod keeps the one that it was created with.
 */
import { elements, fields } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import { decodePod, NOT_ENDED } from '../../../shared/kube/pod-facts.ts';
import { groupOf } from '../../../shared/wire/access.ts';
import { covers } from '../../../shared/wire/grant.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { groupRole, isAssignedRole, ownerOfRole } from '../../../shared/wire/role-name.ts';
import { assignedRoles } from '../access/assigned-roles.ts';
import { FORMER_ACCOUNT_MARK } from '../access/marks.ts';
import { namespaceFlaw } from '../access/options/rules.ts';
import type { SetupPlan } from '../access/plan.ts';
import { NAMESPACE_CLAIM } from '../access/roles.ts';
import type { Change } from './change.ts';
import { listed, type Objection, Refusal } from './refusal.ts';
import { cleanupCommand, type Situation } from './situation.ts';
import { assignedRolePaths, assignedRolesIn } from './vault-state.ts';

/** The pods that have not ended, as `NAMESPACE/NAME`, by their roles. Undefined if the cluster can't be asked. */
export type PodsByRole = ReadonlyMap<string, readonly string[]> | undefined;

/** The roles of groups and service accounts that Vault has, and the plan doesn't. */
function unwantedRoles({ plan, names, vault }: Situation): string[] {
  const wanted = new Set(assignedRoles(plan).map(({ role }) => role));
  return assignedRolesIn(vault.policyNames, names).filter((role) => !wanted.has(role));
}

/** Asks the cluster only if a role may go. */
export async function podsOfUnwantedRoles(
  situation: Situation,
  client: KubeClient | undefined,
): Promise<PodsByRole> {
  if (client === undefined || unwantedRoles(situation).length === 0) return undefined;
  const pods = collectionAt(client, '/api/v1/pods', (pod: Pod) => {
    const { approle = '', namespace, name } = decodePod(pod) ?? {};
    return isAssignedRole(approle) ? { role: approle, name: `${namespace}/${name}` } : undefined;
  });
  try {
    const byRole = Map.groupBy(
      await listAll(pods, { fieldSelector: NOT_ENDED }),
      (pod) => pod.role,
    );
    return new Map([...byRole].map(([role, some]) => [role, some.map(({ name }) => name)]));
  } catch (error) {
    if (isKubeError(error)) return undefined;
    throw error;
  }
}

/**
 * After its last grant, a service account's role stays with only the namespace's access, or running pods would lose that
 * too. A later run deletes it, once no pod has it and no new pod would get it.
 */
export async function withFormerServiceAccounts(
  situation: Situation,
  pods: PodsByRole,
): Promise<SetupPlan> {
  const { plan, names, vault, run } = situation;
  const former = unwantedRoles(situation).filter((role) => {
    const owner = ownerOfRole(role);
    if (owner.kind !== 'service-account' || namespaceFlaw(plan, owner.namespace)) return false;
    return vault.roles.has(`auth/${names.pods}/role/${role}`);
  });
  const withoutPods = former.filter((role) => {
    const wasFormer = vault.policies.get(names.grantsPrefix + role)?.includes(FORMER_ACCOUNT_MARK);
    return wasFormer && pods !== undefined && !pods.has(role);
  });
  const future =
    run.client && withoutPods.length > 0 ? await run.futureRoles?.(run.client, plan) : undefined;
  const unused = withoutPods.filter((role) => future !== undefined && !future.has(role));
  return { ...plan, formerServiceAccounts: former.filter((role) => !unused.includes(role)) };
}

export function roleDeletions(situation: Situation): Change[] {
  return assignedRolePaths(unwantedRoles(situation), situation.names)
    .filter((path) => situation.vault.roles.has(path))
    .map((path) => ({ kind: 'delete', path, summary: `delete ${path}` }));
}

/** Controllers that have moved may still run, and must not get a role_id through their service account. */
export function refuseRolesOfFormerControllers({ plan }: Situation): void {
  for (const namespace of plan.formerNamespaces ?? []) {
    const assigned = assignedRoles(plan).find((one) =>
      one.kind === 'group' ? covers(one.namespaces, namespace) : one.namespace === namespace,
    );
    if (assigned === undefined) continue;
    throw new Refusal(
      `The role ${assigned.role} would be open to the namespace ${namespace}, which still has a release of the controllers.`,
      'Finish moving the controllers first, and add that entry to the access file afterwards.',
    );
  }
}

export function roleObjections(situation: Situation, pods: PodsByRole): Objection[] {
  return [...removedInUse(situation, pods), ...takeovers(situation)].map((lines) => ({
    risk: 'access',
    lines,
  }));
}

function removedInUse(situation: Situation, pods: PodsByRole): string[][] {
  return unwantedRoles(situation)
    .filter((role) => pods?.has(role))
    .map((role) => [
      `This run would delete the role ${role}. These pods have it, so they would lose its folder and grants at once, and their tokens and leases within a day:`,
      ...listed(pods?.get(role) ?? []),
      'Keep its entry in the access file until they are gone. Otherwise, delete them after this run, so that their replacements get a current role.',
    ]);
}

/** The names and patterns of the namespaces that Vault admits to a group's role before the run. */
function admittedTo({ names, vault }: Situation, role: string): string[] {
  const login = vault.roles.get(`auth/${names.accounts}/role/${role}`);
  return elements(fields(login?.['bound_claims'])[NAMESPACE_CLAIM]).map(String);
}

function takeovers(situation: Situation): string[][] {
  const { plan, names, vault } = situation;
  const before = assignedRolesIn(vault.policyNames, names).flatMap((role) =>
    admittedTo(situation, role),
  );
  const withRoles = new Set(
    vault.namespaceRoles
      .map(ownerOfRole)
      .flatMap(({ kind, namespace }) => (kind === 'app' ? [] : (namespace ?? []))),
  );
  const notYetInGroup = [...withRoles].filter((namespace) => !covers(before, namespace));
  const byGroup = Map.groupBy(notYetInGroup, (namespace) => groupOf(plan.groups ?? [], namespace));
  return [...byGroup].flatMap(([group, namespaces]) => {
    if (group === undefined) return [];
    const folderOf = (namespace: string) =>
      `${plan.kv}/${namespaceFolder(plan.folder, namespace)}/`;
    return [
      [
        `The group ${group.name} would take over these namespaces. Their new pods would read ${plan.kv}/${group.folder}/, and lose their own folders and any rules for their own roles:`,
        ...listed(namespaces.map((namespace) => `${namespace}: ${folderOf(namespace)}`)),
        "If they aren't meant to be in the group, narrow its patterns.",
      ],
    ];
  });
}

/** Vault checks a namespace only at the login, and a token keeps its policies when its role is deleted. */
function remainingTokens(situation: Situation): string[] {
  const { plan, names, run } = situation;
  const ofSmallerGroups = (plan.groups ?? []).flatMap(({ name, namespaces }) => {
    const dropped = admittedTo(situation, groupRole(name)).filter(
      (one) => !covers(namespaces, one),
    );
    return dropped.length === 0
      ? []
      : `Running pods keep the access of ${groupRole(name)} until you delete them, also in namespaces that have left the group. Look for them in: ${dropped.join(', ')}`;
  });
  const deleted = unwantedRoles(situation).filter((role) => ownerOfRole(role).kind === 'group');
  if (deleted.length === 0) return ofSmallerGroups;
  return [
    ...ofSmallerGroups,
    `The tokens of ${deleted.join(', ')} keep their leases, and the '*' grants of ${names.ownFolder}, for up to a day. To revoke them now, run: ${cleanupCommand(plan, run)}`,
  ];
}

export function roleNotes(situation: Situation): string[] {
  const { plan, names, vault } = situation;
  const all = assignedRoles(plan).filter(({ kind }) => kind === 'service-account');
  const created = all.filter(({ role }) => !vault.roles.has(`auth/${names.pods}/role/${role}`));
  const former = plan.formerServiceAccounts ?? [];
  // Without a role of the namespace, it has no running pods that could miss the grant.
  const restarted = created.flatMap((one) =>
    one.kind === 'service-account' && vault.roles.has(`auth/${names.pods}/role/${one.namespace}`)
      ? `${one.namespace}/${one.name}`
      : [],
  );
  return [
    restarted.length > 0 &&
      `Only new pods of these service accounts get their grants, so restart the running ones: ${restarted.join(', ')}`,
    former.length > 0 &&
      `These roles now have only their namespaces' access. Once no pod or workload has them, apply deletes them: ${former.join(', ')}`,
    ...remainingTokens(situation),
  ].filter((note) => note !== false);
}

/** What the user has added in Vault for the namespaces also applies to groups and service accounts, or the run is refused. */
import { elements, type Fields, fields } from '../../../shared/base/json.ts';
import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import { type AssignedRole, assignedRoles } from '../access/assigned-roles.ts';
import { type CarriedRules, carryRules } from '../access/carried-rules.ts';
import { INHERITED_MARK } from '../access/marks.ts';
import { NAMESPACE_CLAIM, type SetupRole } from '../access/roles.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import { linesOf } from './change.ts';
import { rulesIn, textBelowMarker } from './policy-text.ts';
import { Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';
import { ignoreDenial, readPolicies } from './vault-state.ts';

/** @param folderPolicy the text that the policy for the folders has after the run */
export function carriedOver(
  situation: Situation,
  assigned: AssignedRole,
  folderPolicy: string,
): string[] {
  const policies = inheritedPolicies(situation, assigned.role);
  return [
    ...rulesFor(situation, assigned, folderPolicy).copies,
    ...(policies.length > 0 ? [INHERITED_MARK + policies.join(', ')] : []),
  ];
}

function rulesFor(
  { plan, names, vault }: Situation,
  assigned: AssignedRole,
  folderPolicy: string | undefined,
): CarriedRules {
  const ofNamespace =
    assigned.kind === 'group' ? '' : vault.policies.get(names.grantsPrefix + assigned.namespace);
  const ownRules = [folderPolicy, ofNamespace].map(textBelowMarker).join('\n');
  return carryRules(plan, assigned, ownRules, vault.mounts.get(names.pods)?.accessor ?? '');
}

/** For a service account's role, the settings of its namespace's role, if that exists. */
function namespaceRoleOf({ names, vault }: Situation, role: string): Fields | undefined {
  const { kind, namespace } = ownerOfRole(role);
  if (kind !== 'service-account') return undefined;
  return vault.roles.get(`auth/${names.pods}/role/${namespace}`);
}

/** The policies that the user has added to the role of a service account's namespace. */
export function inheritedPolicies(situation: Situation, role: string): string[] {
  const { ownFolder, grantsPrefix } = situation.names;
  const ours = [ownFolder, `${grantsPrefix}${ownerOfRole(role).namespace}`];
  return elements(namespaceRoleOf(situation, role)?.['token_policies'])
    .map(String)
    .filter((name) => !ours.includes(name));
}

/** Those that an earlier run has passed on, and that the namespace's role has lost since. */
export function disinheritedPolicies(situation: Situation, role: string): string[] {
  const { names, vault } = situation;
  const recorded = linesOf(vault.policies.get(names.grantsPrefix + role))
    .find((line) => line.startsWith(INHERITED_MARK))
    ?.slice(INHERITED_MARK.length);
  const inherited = inheritedPolicies(situation, role);
  return recorded?.split(', ').filter((name) => !inherited.includes(name)) ?? [];
}

const LIMITS = ['token_bound_cidrs', 'secret_id_bound_cidrs', 'token_explicit_max_ttl'];

/** A new role of a group or service account starts with the user's limits on the role that it stands in for. */
export function inheritedLimits(situation: Situation, { kind, name, settings }: SetupRole): Fields {
  const { names, vault } = situation;
  const login = vault.roles.get(`auth/${names.accounts}/role/role-id`);
  const model = (kind === 'login' ? login : namespaceRoleOf(situation, name)) ?? {};
  const isSet = (value: unknown) => elements(value).length > 0 || Number(value) > 0;
  const limits = LIMITS.filter((key) => isSet(model[key])).map((key) => [key, model[key]]);
  const { [NAMESPACE_CLAIM]: _listed, ...claims } = fields(model['bound_claims']);
  return {
    ...Object.fromEntries(limits),
    ...(Object.keys(claims).length > 0 && {
      bound_claims_type: settings['bound_claims_type'] ?? model['bound_claims_type'],
      bound_claims: { ...claims, ...fields(settings['bound_claims']) },
    }),
  };
}

/** Only a new role is refused, so that a rule which the user adds later can't keep anyone from revoking a grant. */
export async function refuseLostLimits(situation: Situation, session: AdminSession): Promise<void> {
  const { plan, names, vault, run } = situation;
  if (run.rulesChecked) return;
  const lines: string[] = [];
  for (const assigned of assignedRoles(plan)) {
    if (vault.policies.has(names.grantsPrefix + assigned.role)) continue;
    const lost = await whatIsLost(situation, assigned, session);
    if (lost.length === 0) continue;
    lines.push(`This can't be carried over to the new role ${assigned.role}:`, ...lost);
  }
  if (lines.length === 0) return;
  throw new Refusal(
    ...lines,
    `Rewrite each such rule without its template. Or run this, and before any pod uses a new role, add the rules that it needs to the end of the policy ${names.grantsPrefix}ROLE:`,
    `  ${run.thisRun} --rules-checked`,
  );
}

async function whatIsLost(
  situation: Situation,
  assigned: AssignedRole,
  session: AdminSession,
): Promise<string[]> {
  const { names, vault } = situation;
  const { others } = rulesFor(situation, assigned, vault.policies.get(names.ownFolder));
  const lost = others.flatMap(rulesIn).map((rule) => `  your rule ${rule}`);
  const attached = namespaceRoleOf(situation, assigned.role)?.['token_policies'];
  if (attached !== undefined && !elements(attached).includes(names.ownFolder))
    lost.push(`  that its namespace's role doesn't have the policy ${names.ownFolder}`);
  for (const name of inheritedPolicies(situation, assigned.role)) {
    const found = await readPolicies(session, [name]).catch(ignoreDenial);
    if (found === undefined)
      lost.push(`  any template in the policy ${name}, which you can't read`);
    else if (found.get(name)?.includes('{{')) lost.push(`  the templates in the policy ${name}`);
  }
  return lost;
}

/** The roles. One that exists keeps its role_id, its limits, and whatever else the user has added. */
import { isDeepStrictEqual } from 'node:util';
import { elements, type Fields, fields } from '../../../shared/base/json.ts';
import { groupOf } from '../../../shared/wire/access.ts';
import { prefixCovers } from '../../../shared/wire/grant.ts';
import { isAssignedRole, ownerOfRole, TRIAL_ROLE } from '../../../shared/wire/role-name.ts';
import { CLUSTER_WRITER } from '../../../shared/wire/vault-secret.ts';
import { CONTROLLERS_ACCOUNT, CONTROLLERS_ROLE } from '../access/plan.ts';
import { NAMESPACE_CLAIM, type SetupRole, setupRoles } from '../access/roles.ts';
import type { Change } from './change.ts';
import { disinheritedPolicies, inheritedLimits, inheritedPolicies } from './inheritance.ts';
import { textBelowMarker } from './policy-text.ts';
import { Refusal } from './refusal.ts';
import { cleanupCommand, refuseToUndo, type Situation } from './situation.ts';

/** The list of namespaces guards only the fetching of a role_id, so it doesn't stop a namespace that already has tokens. */
export function refuseUnlistedRoles({ plan, vault, run }: Situation): void {
  const { namespaces = ['*'], groups = [] } = plan;
  const unlisted = [
    ...new Set(vault.namespaceRoles.flatMap((role) => ownerOfRole(role).namespace ?? [])),
  ]
    .filter((name) => name !== TRIAL_ROLE && groupOf(groups, name) === undefined)
    .filter((name) => !namespaces.some((pattern) => prefixCovers(pattern, name)))
    .join(' ');
  if (unlisted === '') return;
  throw new Refusal(
    `These namespaces have roles in Vault, but are not listed: ${unlisted}`,
    'Add them to "namespaces". Or stop their pods, and then remove their roles and tokens:',
    `  ${cleanupCommand(plan, run, unlisted, '--include-custom-roles')}`,
  );
}

export function planRoles(situation: Situation): { changes: Change[]; notes: string[] } {
  const changes: Change[] = [];
  const withNewPolicy: string[] = [];
  for (const role of setupRoles(situation.plan)) {
    const { kind, name, path } = role;
    const current = situation.vault.roles.get(path);
    const isControllers = kind === 'login' && name === CONTROLLERS_ROLE;
    const inherited = kind === 'namespace' ? inheritedPolicies(situation, name) : [];
    const settings = {
      ...role.settings,
      token_policies: [...elements(role.settings['token_policies']), ...inherited],
      ...(isControllers && addedPolicy(situation, current)),
    };
    const body = current
      ? update(situation, { ...role, settings }, current)
      : { ...settings, ...(isAssignedRole(name) && inheritedLimits(situation, role)) };
    if (body === undefined) continue;
    // A new role has the same settings in every cluster.
    const details = current || situation.run.dryRun ? `: ${JSON.stringify(body)}` : '';
    const summary = `${current ? 'update' : 'create'} ${path}${details}`;
    changes.push({ kind: 'write', path, body, summary });
    const isAdded = (one: unknown) => !elements(current?.['token_policies']).includes(one);
    if (current && elements(body['token_policies']).some(isAdded)) withNewPolicy.push(name);
  }
  const note = `Only new tokens of these roles get the added policy, so restart the running pods that need it: ${withNewPolicy.join(', ')}`;
  return { changes, notes: withNewPolicy.length > 0 ? [note] : [] };
}

/** The values give the controllers a new login, which needs their permissions on the named AppRoles too. */
function addedPolicy({ names, vault, files, run }: Situation, current: Fields = {}): Fields {
  if (run.addPolicy) {
    if (!vault.policyNames.has(run.addPolicy))
      throw new Refusal(`Vault has no policy ${run.addPolicy}.`);
    return { token_policies: [names.controllers, run.addPolicy] };
  }
  const ownValues = JSON.stringify([files.legacy?.values, files.own?.values]);
  const canServeThem =
    elements(current['token_policies']).length > 1 ||
    textBelowMarker(vault.policies.get(names.controllers)).includes('/secret-id');
  if (canServeThem || !/"approles":|"allowAll":true/.test(ownValues)) return {};
  throw new Refusal(
    'With the new values, the controllers could no longer serve the named AppRoles in your own values.',
    'Give their new login the policy that they have now, here kubernetes-vault:',
    `  ${run.thisRun} --add-policy kubernetes-vault`,
  );
}

/** Returns undefined if the role needs no update. */
function update(situation: Situation, role: SetupRole, current: Fields): Fields | undefined {
  const isRoleIdLogin = role.kind === 'login' && role.name === 'role-id';
  const updates = Object.entries({
    ...Object.fromEntries(
      Object.keys(role.settings).map((name) => [name, newSetting(situation, role, current, name)]),
    ),
    bound_claims: isRoleIdLogin ? newClaims(situation, current) : groupClaims(role, current),
  }).filter(([, value]) => value !== undefined);
  return updates.length === 0 ? undefined : asUpdate(current, Object.fromEntries(updates));
}

/** An update of a JWT role resets two settings, unless it repeats them. */
function asUpdate({ role_type, bound_claims_type }: Fields, updates: Fields): Fields {
  return { role_type, bound_claims_type, ...updates };
}

/** The controllers and the writer keep their service accounts' names when they move to another namespace. */
function isMovedAccount(has: unknown, wanted: unknown): boolean {
  const accountIn = (subject: unknown) =>
    /^system:serviceaccount:.*:(.+)/.exec(String(subject))?.[1];
  return [CONTROLLERS_ACCOUNT, CLUSTER_WRITER].some(
    (account) => accountIn(has) === account && accountIn(wanted) === account,
  );
}

/** Returns undefined if the setting stays as it is. */
function newSetting(
  situation: Situation,
  { kind, name: role, path, settings }: SetupRole,
  current: Fields,
  name: string,
): unknown {
  const { names, run } = situation;
  const [has, wanted] = [current[name], settings[name]];
  if (name === 'bound_claims' || isDeepStrictEqual(has, wanted)) return undefined;
  if (Array.isArray(wanted)) {
    // A namespace's role may lack its folder on purpose.
    const lacking = wanted.filter((one) => one !== names.ownFolder && !elements(has).includes(one));
    const gone = kind === 'namespace' ? disinheritedPolicies(situation, role) : [];
    const list = [...elements(has).filter((one) => !gone.includes(String(one))), ...lacking];
    return isDeepStrictEqual(list, elements(has)) ? undefined : list;
  }
  if (name === 'bound_claims_type' || (name === 'bound_subject' && isMovedAccount(has, wanted)))
    return wanted;
  const isOwnLimit = name === 'token_period' || (/_(?:ttl|uses)$/.test(name) && Number(has) > 0);
  if (isOwnLimit) return undefined;
  if (name.startsWith('secret_id_')) {
    throw new Refusal(
      `${path} has no limit in ${name}, and a grant would reach all its secret_ids.`,
      'Remove the role as docs/how-to/leaked-secret.md#remove-a-role says. The next run creates it again.',
    );
  }
  const conflict = `${path} has ${name} ${JSON.stringify(has)}, and kubernetes-vault needs ${JSON.stringify(wanted)}.`;
  return refuseToUndo(run, path, asUpdate(current, { [name]: wanted }), conflict);
}

/** A group's namespaces are one of its role's bound claims. The others are the user's. */
function groupClaims({ settings }: SetupRole, current: Fields): Fields | undefined {
  const claims = { ...fields(current['bound_claims']), ...fields(settings['bound_claims']) };
  return isDeepStrictEqual(claims, fields(current['bound_claims'])) ? undefined : claims;
}

/** The list of namespaces is one of the role's bound claims. The others are the user's. */
function newClaims({ plan, names }: Situation, current: Fields): Fields | undefined {
  const { [NAMESPACE_CLAIM]: listed, ...others } = fields(current['bound_claims']);
  if (isDeepStrictEqual(listed, plan.namespaces)) return undefined;
  if (plan.namespaces) return { [NAMESPACE_CLAIM]: plan.namespaces, ...others };
  // A colleague's access file may lack the line that the first installation required.
  if (isDeepStrictEqual(listed, ['*'])) return undefined;
  throw new Refusal(
    `Vault gives roles only to these namespaces, and this run was given no list: ${JSON.stringify(listed)}`,
    `Keep the list under "namespaces". Without it, every namespace gets all that the policy ${names.ownFolder} grants.`,
    "If you do mean that, write this in the access file: namespaces: ['*']",
  );
}

/**
 * Carries the user's own rules over to a group or a service account. Their roles have the namespaces' policies, so a plain
 * rule applies to them at once. But a rule that goes by the role's name would miss them, so they get a copy of it.
 */
import { rolePlaceholder } from '../../../shared/vault/policy-templates.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import type { AssignedRole } from './assigned-roles.ts';
import { EARLIER_RULE } from './marks.ts';
import type { SetupPlan } from './plan.ts';
import { ruleSources } from './policy-parser.ts';

export interface CarriedRules {
  readonly copies: readonly string[];
  /** The templated rules that have no equivalent for this role, as they are written. */
  readonly others: readonly string[];
}

/** @param ownRules the text below the marker in the policy for the folders, and in that with the namespace's grants */
export function carryRules(
  { kv, folder }: Pick<SetupPlan, 'kv' | 'folder'>,
  assigned: AssignedRole,
  ownRules: string,
  podsAccessor: string,
): CarriedRules {
  const roleName = rolePlaceholder(podsAccessor);
  const copyOf = (rule: string) => {
    if (assigned.kind === 'service-account') return rule.replaceAll(roleName, assigned.namespace);
    // A group's namespaces have no name in common, so only their folder has an equivalent.
    const own = RegExp.escape(namespaceFolder(folder, roleName));
    const inFolder = new RegExp(`(?<="/?${RegExp.escape(kv)}/(?:[\\w+-]+/)?)${own}(?=[/"*])`);
    return rule.replace(inFolder, assigned.folder);
  };
  // An earlier folder is for the pods that still read it, and a group never had one.
  const text = assigned.kind === 'group' ? ownRules.replace(EARLIER_RULE, '') : ownRules;
  const templated = ruleSources(text)
    .filter((rule) => rule.includes('{{'))
    .map((rule) => rule.replace(/\{\{ *(.*?) *\}\}/g, '{{$1}}'));
  return {
    copies: templated.map(copyOf).filter((copy) => !copy.includes('{{')),
    others: templated.filter((rule) => copyOf(rule).includes('{{')),
  };
}

/** Compares the paths of the access file with the rules of policies. */
import type { GrantedPath } from '../../common/access/grant-policies.ts';
import { type Access, example, indexByPath, permits } from '../../common/access/policy-matching.ts';
import { type Engines, policyPathsOf } from './engines.ts';

export function permittedBy(rules: readonly Access[]): (needed: Access) => boolean {
  const rulesNear = indexByPath(rules, ({ path }) => path);
  return (needed) => permits(rulesNear(example(needed.path)), needed);
}

/** Returns a rule for each form that a granted path may have in a policy. */
export function asRules(engines: Engines, granted: readonly GrantedPath[]): Access[] {
  return granted.flatMap(({ path, capabilities }) =>
    policyPathsOf(engines, path).map((form) => ({ path: form, capabilities })),
  );
}

/** Returns the granted paths that the rules don't allow. */
export function deniedPaths(
  engines: Engines,
  granted: readonly GrantedPath[],
  rules: readonly Access[],
): string[] {
  const isPermitted = permittedBy(rules);
  return granted
    .filter((one) => !asRules(engines, [one]).some(isPermitted))
    .map(({ path }) => path);
}

/** Whether Vault limits namespace roles to the namespaces in `namespaceRoles.namespaces`, as the controllers do. */

import { advise } from '../../../shared/base/advice.ts';
import { type Fields, fields, isPresent } from '../../../shared/base/json.ts';
import { compileGlob } from '../../../shared/base/pattern.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { groupOf } from '../../../shared/wire/access.ts';
import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { ANY_NAME } from '../../common/access/policy-matching.ts';
import { NAMESPACE_CLAIM } from '../../common/access/roles.ts';
import { about, type Finding } from '../finding.ts';
import { firstOf, type NamespaceRoleSettings } from './vault-settings.ts';

const it = about('namespace-roles.namespaces');

function isListed({ namespaces }: NamespaceRoleSettings, name: string): boolean {
  return namespaces.some(({ matches }) => matches.test(name));
}

/** The listed names and patterns, except for regular expressions, for which it is hard to find an example. */
export function listedGlobs({ namespaces }: NamespaceRoleSettings): string[] {
  return namespaces.map(({ source }) => source).filter((source) => !source.startsWith('~'));
}

export function exampleNamespace(glob: string): string {
  return glob.replaceAll('*', ANY_NAME).replaceAll('?', 'x');
}

/** @param login the role at which pods log in to fetch their role_id */
export function checkBoundClaims(login: Fields, roles: NamespaceRoleSettings): Finding {
  const claim = fields(login['bound_claims'])[NAMESPACE_CLAIM];
  const remedy = advise`${setUpAgain(roles)}, and don't override namespaceRoles.namespaces in your own values`;
  if (!isPresent(claim)) {
    if (isListed(roles, ANY_NAME)) return it.ok("the pods' login has no list of namespaces");
    const reason =
      "the pods' login has no list in bound_claims, so only the controllers keep other namespaces from getting a role";
    return it.warning(reason, remedy);
  }
  const bound = [claim].flat().map(String);
  const isGlob = login['bound_claims_type'] === 'glob';
  const isBound = (name: string) =>
    bound.some((one) => (isGlob ? compileGlob(one).matches.test(name) : one === name));
  const refused = listedGlobs(roles).filter((glob) => !isBound(exampleNamespace(glob)));
  if (refused.length > 0) {
    const reason = `the bound_claims of the pods' login leave out ${firstOf(refused)}, so pods there get no role_id`;
    // The bound_claims may cover all namespaces of a pattern that exist.
    const isCertain = refused.some((glob) => !glob.includes('*'));
    return isCertain ? it.failed(reason, remedy) : it.warning(reason, remedy);
  }
  const unlisted = bound.filter((one) => !isListed(roles, exampleNamespace(one)));
  if (unlisted.length === 0)
    return it.ok("the bound_claims of the pods' login match the listed namespaces");
  const reason = `the bound_claims of the pods' login admit ${firstOf(unlisted.map((one) => sanitize(one)))}, which namespaceRoles.namespaces does not list`;
  return it.warning(reason, remedy);
}

/** The list guards only the way to a role_id. A token that exists goes on reading its folder. */
export function checkRolesAreListed(
  names: readonly string[],
  roles: NamespaceRoleSettings,
): Finding[] {
  const isServed = (namespace: string) =>
    isListed(roles, namespace) || groupOf(roles.groups, namespace);
  const unlisted = names.filter((role) => {
    const { namespace } = ownerOfRole(role);
    return namespace !== undefined && !isServed(namespace);
  });
  if (unlisted.length === 0) return [];
  return [
    it.warning(
      `auth/${roles.mount} has roles of namespaces that are not listed, and their tokens still read their folders: ${firstOf(unlisted.map((role) => sanitize(role)))}`,
      advise`add the namespace to namespaces in access.yaml and ${setUpAgain(roles, { needsFile: true })}, or delete each role and revoke its tokens: docs/how-to/leaked-secret.md#remove-a-role`,
    ),
  ];
}

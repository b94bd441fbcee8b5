import type { Access, Wish } from './access.ts';
import type { ApiServer } from './api-server.ts';
import { KINDS } from './kinds.ts';
import type { ListedObject } from './object.ts';

/** A user who may do everything, as a member of `system:masters`. */
export const ADMIN = 'admin';

interface Rule {
  readonly apiGroups?: readonly string[];
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly verbs: readonly string[];
}

interface Role extends ListedObject {
  readonly rules?: readonly Rule[];
}

interface Binding extends ListedObject {
  readonly roleRef: { readonly kind: string; readonly name: string };
  readonly subjects?: readonly {
    readonly kind: string;
    readonly namespace?: string;
    readonly name: string;
  }[];
}

/**
 * Grants users what the Roles and ClusterRoles on `server` allow that are bound to them.
 * @param users who holds which bearer token; a service account is `system:serviceaccount:NAMESPACE:NAME`
 */
export function rbacOf(server: ApiServer, users: ReadonlyMap<string, string>): Access {
  return {
    userOf: (token) => users.get(token),
    allows: (wish) =>
      wish.user === ADMIN || rulesFor(server, wish).some((rule) => permits(rule, wish)),
  };
}

function rulesFor(server: ApiServer, { user, namespace }: Wish): readonly Rule[] {
  const bindings = [
    ...server.list(KINDS.clusterrolebindings).items,
    ...(namespace === '' ? [] : server.list(KINDS.rolebindings, { namespace }).items),
  ] as Binding[];
  return bindings
    .filter(({ subjects }) => subjects?.some((one) => userOf(one) === user))
    .flatMap(({ roleRef, metadata }) => {
      const { items } =
        roleRef.kind === 'ClusterRole'
          ? server.list(KINDS.clusterroles)
          : server.list(KINDS.roles, { namespace: metadata.namespace ?? '' });
      const roles = items as Role[];
      return roles.find((role) => role.metadata.name === roleRef.name)?.rules ?? [];
    });
}

function userOf({ kind, namespace, name }: NonNullable<Binding['subjects']>[number]): string {
  return kind === 'ServiceAccount' ? `system:serviceaccount:${namespace}:${name}` : name;
}

function permits(rule: Rule, { verb, group, resource, name }: Wish): boolean {
  return (
    has(rule.verbs, verb) &&
    has(rule.apiGroups, group) &&
    has(rule.resources, resource) &&
    (rule.resourceNames === undefined || rule.resourceNames.includes(name ?? ''))
  );
}

function has(list: readonly string[] | undefined, value: string): boolean {
  return list?.some((one) => one === value || one === '*') ?? false;
}

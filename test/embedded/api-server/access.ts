import { type ApiError, forbidden, unauthorized } from './api-error.ts';
import type { ResourcePath } from './request.ts';

/** A request, as RBAC sees it. */
export interface Wish {
  readonly user: string;
  readonly verb: string;
  readonly group: string;
  /** With its subresource: `pods/status`. */
  readonly resource: string;
  /** Empty: all namespaces. */
  readonly namespace: string;
  /** The one object that the request is about, if it is about one. */
  readonly name?: string | undefined;
}

/** Who may do what. Both may change while the server runs. */
export interface Access {
  /** The user behind a bearer token, or undefined for a token that is not known. */
  userOf(token: string): string | undefined;
  allows(wish: Wish): boolean;
}

/** Why a request is refused, or undefined when it is not. */
export function refusal(
  access: Access,
  authorization: string | undefined,
  verb: string,
  path: ResourcePath,
  fieldSelector: string,
): ApiError | undefined {
  const token = /^Bearer (.+)$/i.exec(authorization ?? '')?.[1];
  const user = token === undefined ? 'system:anonymous' : access.userOf(token);
  if (user === undefined) return unauthorized();
  const { kind, namespace, name, subresource } = path;
  const resource = subresource === undefined ? kind.plural : `${kind.plural}/${subresource}`;
  // A list or a watch of one object by its name is a request about that object.
  const object = name ?? /^metadata\.name==?([^,]+)$/.exec(fieldSelector)?.[1];
  const wish = { user, verb, group: kind.group, resource, namespace, name: object };
  if (token !== undefined && access.allows(wish)) return undefined;
  const scope = namespace === '' ? 'at the cluster scope' : `in the namespace "${namespace}"`;
  return forbidden(
    kind,
    name,
    `User "${user}" cannot ${verb} resource "${resource}" in API group "${kind.group}" ${scope}`,
  );
}

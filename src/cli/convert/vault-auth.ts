/** A VaultStaticSecret's login: whether the object may use it, and which Vault it leads to. */
import * as z from 'zod/mini';
import { fields, text } from '../../shared/base/json.ts';
import { namespaceIn, type Vault, vaultAt } from './kv-secret.ts';
import {
  type InputObject,
  maybeList,
  maybeText,
  maybeTexts,
  nameOf,
  type Objects,
  specOf,
  UnconvertibleError,
} from './objects.ts';
import { requireServed } from './status.ts';

const SHARED = z.object({ allowedNamespaces: maybeList });
const GLOBAL_REF = z.object({
  name: maybeText,
  namespace: maybeText,
  allowDefault: z.optional(z.boolean()),
});
const AUTH = z.object({
  method: maybeText,
  namespace: maybeText,
  vaultConnectionRef: maybeText,
  vaultAuthGlobalRef: z.optional(GLOBAL_REF),
});
/** The other fields are the settings of each method, under its name. */
const GLOBAL = z.looseObject({
  defaultAuthMethod: maybeText,
  defaultVaultNamespace: maybeText,
  vaultConnectionRef: maybeText,
});
const CONNECTION = z.object({ address: z.string(), headers: maybeTexts });

interface Refs {
  readonly vaultAuthRef?: string | undefined;
  /** The Vault namespace. */
  readonly namespace?: string | undefined;
}

/**
 * Follows `GetVaultAuthNamespaced` of the operator.
 * @throws UnconvertibleError
 */
export function vaultOf(object: InputObject, refs: Refs, objects: Objects): Vault {
  const auth = authOf(object, refs.vaultAuthRef, objects);
  const login = auth && withGlobal(object, auth, objects);
  const connection = referred(
    'VaultConnection',
    login?.connectionRef,
    auth?.namespace ?? '',
    objects,
  );
  const { address, headers } = connection ? specOf(connection, CONNECTION) : {};
  return vaultAt(address, refs.namespace || login?.namespace || namespaceIn(headers));
}

/**
 * Resolves `NAME` or `NAMESPACE/NAME`. No reference means `default` in the operator's namespace, which the input doesn't
 * name. The operator's chart creates those defaults, so they are rarely in Git, and may be missing.
 */
function referred(
  kind: string,
  ref: string | undefined,
  home: string,
  objects: Objects,
): InputObject | undefined {
  const [name = '', namespace = home] = ref?.split('/').reverse() ?? [];
  if (name === 'default') return objects.find(kind, namespace, name);
  if (name !== '') return objects.require(kind, namespace, name);
  const [only, other] = objects.someNamespacesWith(kind, 'default');
  return only === undefined || other !== undefined
    ? undefined
    : objects.find(kind, only, 'default');
}

function authOf(
  object: InputObject,
  ref: string | undefined,
  objects: Objects,
): InputObject | undefined {
  const auth = referred('VaultAuth', ref, object.namespace, objects);
  if (auth !== undefined) requireAllowed(object, object.namespace, auth);
  // Unlike no reference, a plain `default` means the object's own namespace.
  else if (ref === 'default' || !ref) {
    const [one] = objects.someNamespacesWith('VaultAuth', 'default');
    if (one !== undefined)
      requireServed(
        object,
        "uses the VaultAuth default, and the input doesn't tell which one that is",
      );
  }
  return auth;
}

/** Fills in what the VaultAuth leaves to its VaultAuthGlobal. */
function withGlobal(object: InputObject, auth: InputObject, objects: Objects) {
  const { method, namespace, vaultConnectionRef, vaultAuthGlobalRef } = specOf(auth, AUTH);
  if (vaultAuthGlobalRef === undefined) return { namespace, connectionRef: vaultConnectionRef };
  const global = globalOf(auth, vaultAuthGlobalRef, objects);
  requireAllowed(object, auth.namespace, global);
  const defaults = specOf(global, GLOBAL);
  const ofMethod = fields(defaults[method || defaults.defaultAuthMethod || '']);
  return {
    namespace: namespace || text(ofMethod['namespace']) || defaults.defaultVaultNamespace,
    connectionRef: vaultConnectionRef || defaults.vaultConnectionRef,
  };
}

/** Without a name, the operator looks for `default` beside the VaultAuth, and then in its own namespace. */
function globalOf(
  auth: InputObject,
  ref: z.infer<typeof GLOBAL_REF>,
  objects: Objects,
): InputObject {
  const kind = 'VaultAuthGlobal';
  if (!ref.name && !ref.allowDefault) {
    throw new UnconvertibleError(
      `uses the ${nameOf(auth)}, whose vaultAuthGlobalRef has neither a name nor allowDefault`,
      'add one of them, and convert again',
    );
  }
  const home = ref.namespace || auth.namespace;
  if (ref.name || ref.namespace) return objects.require(kind, home, ref.name || 'default');
  const found = objects.find(kind, home, 'default') ?? referred(kind, '', home, objects);
  if (found !== undefined) return found;
  throw new UnconvertibleError(
    `uses the ${nameOf(auth)}, and the input doesn't tell which ${kind} that means`,
    "in the input, add the operator's namespace to its vaultAuthGlobalRef",
  );
}

/** `*` allows all namespaces only if it is alone in the list. */
function requireAllowed(object: InputObject, namespace: string, shared: InputObject): void {
  const { allowedNamespaces: allowed = [] } = specOf(shared, SHARED);
  if (namespace === shared.namespace || allowed.includes(namespace) || allowed.join() === '*')
    return;
  const what = `uses the ${nameOf(shared)}, whose allowedNamespaces don't include ${namespace}`;
  if (shared.name !== 'default' || allowed.length > 0) {
    throw new UnconvertibleError(
      what,
      'remove the object. If the namespace should have access to this secret, add the namespace to allowedNamespaces, and convert again',
    );
  }
  // Some versions of the operator open the default in their own namespace to all.
  requireServed(
    object,
    `uses the ${nameOf(shared)}, which only some versions of the operator share`,
  );
}

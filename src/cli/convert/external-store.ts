/** An ExternalSecret's store: whether the object may use it, and which secret a key names in it. */
import * as z from 'zod/mini';
import { elements, type Fields, fields, text } from '../../shared/base/json.ts';
import { KvSecret, namespaceIn, vaultAt, withoutEmptyParts } from './kv-secret.ts';
import {
  type InputObject,
  ignored,
  maybeText,
  maybeTexts,
  nameOf,
  type Objects,
  specOf,
  UnconvertibleError,
} from './objects.ts';
import { requireNoFailure, requireServed } from './status.ts';
import { requireConditionsMet } from './store-conditions.ts';

const PROVIDER = z.object({
  server: z.string(),
  path: maybeText,
  version: z.optional(z.enum(['v1', 'v2'])),
  namespace: maybeText,
  headers: maybeTexts,
  auth: ignored,
});
const STORE = z.object({
  controller: maybeText,
  provider: z.looseObject({ vault: z.optional(PROVIDER), openBao: z.optional(PROVIDER) }),
});

type Store = z.infer<typeof PROVIDER> & { readonly isOpenBao: boolean };

/**
 * Follows `Get` of the operator's client manager.
 * @throws UnconvertibleError unless the store is for Vault or OpenBao, and the operator lets the object use it
 */
export function storeFor(object: InputObject, kind: string, name: string, objects: Objects): Store {
  const isShared = kind === 'ClusterSecretStore';
  const store = objects.require(kind, isShared ? '' : object.namespace, name);
  const { provider, controller } = specOf(store, STORE);
  const settings = provider.vault ?? provider.openBao;
  if (settings === undefined) {
    throw new UnconvertibleError(
      `reads from the provider ${Object.keys(provider).join()}`,
      'keep the operator for it, or move its secret into Vault',
    );
  }
  // The operator ignores the conditions of a SecretStore.
  if (isShared) requireConditionsMet(object, store, objects);
  else if (refersBeyond(store.namespace, settings.auth))
    requireServed(object, `uses the ${nameOf(store)}, whose login names another namespace`);
  if (controller && controller !== 'default')
    requireServed(object, `uses the ${nameOf(store)}, which is for another controller class`);
  requireNoFailure(store);
  return { ...settings, isOpenBao: provider.vault === undefined };
}

/** The operator's webhook refuses a SecretStore that logs in with another namespace's Secret or ServiceAccount. */
function refersBeyond(home: string, auth: unknown): boolean {
  const { name, namespace } = fields(auth);
  if (name !== undefined) return (text(namespace) ?? home) !== home;
  return Object.values(fields(auth)).some((inner) => refersBeyond(home, inner));
}

/** Whether any namespace may use the store, and gets the same answers from Vault. */
export function servesEveryNamespace({ kind, name }: Fields, objects: Objects): boolean {
  const store = kind === 'ClusterSecretStore' ? objects.first(kind, text(name) ?? '') : undefined;
  const { conditions, provider } = fields(store?.json['spec']);
  const { vault, openBao } = fields(provider);
  const { auth } = fields(vault ?? openBao);
  return store !== undefined && elements(conditions).length === 0 && !logsInAsNamespace(auth);
}

/** A ClusterSecretStore takes a Secret or ServiceAccount without a namespace from the namespace of each object. */
function logsInAsNamespace(auth: unknown): boolean {
  const { name, namespace } = fields(auth);
  if (name !== undefined) return !namespace;
  return Object.values(fields(auth)).some(logsInAsNamespace);
}

interface Ref {
  readonly key: string;
  readonly property?: string | undefined;
  readonly version?: string | undefined;
}

/** @throws UnconvertibleError */
export function secretIn(store: Store, ref: Ref): KvSecret {
  const { server, namespace, headers, path, version = 'v2' } = store;
  const kvVersion = version === 'v2' ? 2 : 1;
  // The provider for OpenBao never looks for the mount in a key.
  const parts = store.isOpenBao ? [path ?? 'kv', ref.key] : splitKey(ref.key, path, kvVersion);
  const [mount = '', name = ''] = parts.map(withoutEmptyParts);
  // Some stores reach into KV version 2 by hand. Their path is not a mount, so the entry and its grant would be wrong.
  const unwraps = kvVersion === 1 && /^data(?:\.|$)/.test(ref.property ?? '');
  if (`${mount}/${unwraps ? name : ''}`.includes('/data/')) {
    throw new UnconvertibleError(
      "spells out the data/ of KV version 2 in its store's path or its property",
      'in the input, give the store only the mount and version: v2, and adapt the keys and properties',
    );
  }
  const vault = vaultAt(server, namespace || namespaceIn(headers));
  return new KvSecret({ vault, mount, name, kvVersion, version: ref.version });
}

/** Follows `buildPath` of the operator's Vault provider. */
function splitKey(key: string, mount: string | undefined, kvVersion: 1 | 2): string[] {
  if (mount === undefined) {
    const separator = kvVersion === 2 && key.includes('/data/') ? '/data/' : '/';
    const at = key.indexOf(separator);
    return at < 0 ? [key] : [key.slice(0, at), key.slice(at + separator.length)];
  }
  if (!key.startsWith(`${mount}/`)) return [mount, key];
  const name = key.slice(mount.length + 1);
  return [mount, kvVersion === 2 ? name.replace(/^data\//, '') : name];
}

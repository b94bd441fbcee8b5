import { type Fields, fields } from '../../../shared/base/json.ts';
import type { KvPath } from '../../../shared/wire/versions.ts';
import { looksLikeAction } from './request.ts';

/** A secrets engine or an auth method, as Vault describes it. */
export interface Engine {
  /**
   * The engine's type, such as `kv` or `database`. For a plugin, it is the name under which the plugin is registered.
   */
  readonly type: string;
  /** The prefix of the engine's paths, such as `secret/` or `team/secret/`. Undefined if Vault does not report it. */
  readonly mount: string | undefined;
  /**
   * The Vault namespace at the start of `mount` if the mount had to be looked up in that namespace, and otherwise ''.
   */
  readonly namespace: string;
  /** Set for engines that return what users have stored. It is 2 for versioned KV, and 1 for all other such engines. */
  readonly kvVersion: 1 | 2 | undefined;
}

/**
 * Matches the types of key-value engines. `generic` is the former name of KV, and the cubbyhole of a namespace has the
 * type `ns_cubbyhole`.
 */
export const KV_ENGINE_TYPE = /\bkv|cubbyhole|^generic$/;

/**
 * Parses Vault's description of the mount that serves a path.
 * @param description the `data` of the answer from `NAMESPACE/sys/internal/ui/mounts/PATH`
 * @param secretPath the path of a secret, relative to `namespace`
 */
export function parseEngine(
  description: Fields,
  namespace: string,
  secretPath: string,
): Engine | undefined {
  const { type, path, options } = description;
  if (typeof type !== 'string' || type === '') return undefined;
  // A KV plugin can be registered under any name, so the `version` option also identifies one.
  const { version } = fields(options);
  const isKv = KV_ENGINE_TYPE.test(type) || version !== undefined;
  const mount = typeof path === 'string' ? findMountPrefix(`${secretPath}/`, path) : undefined;
  return {
    type: type.replace(/^ns_/, ''),
    mount: mount && namespace + mount,
    namespace,
    kvVersion: isKv ? (version === '2' ? 2 : 1) : undefined,
  };
}

/**
 * Finds the prefix of `path` that is the mount. Vault's name for the mount is not always such a prefix: a mount in
 * another namespace is named relative to the root namespace, and an auth method is named without `auth/`.
 */
function findMountPrefix(path: string, reportedMount: string): string | undefined {
  const parts = reportedMount.split(/(?<=\/)/);
  const suffixes = parts.map((_, from) => parts.slice(from).join(''));
  const mount = suffixes.find((suffix) => path.startsWith(suffix));
  if (mount !== undefined) return mount;
  const withoutAuth = path.replace(/(?<=^|\/)auth\//, '');
  const method = suffixes.find((suffix) => withoutAuth.startsWith(suffix));
  return method && path.slice(0, method.length + 'auth/'.length);
}

/**
 * Returns the engine that a path such as `secret/data/shop` suggests. An answer in the form of KV version 2 proves it,
 * because the mount then ends before a `data/`. So a path with two of them suggests nothing.
 */
export function likelyEngine(path: string): Engine | undefined {
  const [first, ...rest] = path.split('/');
  // The cubbyhole would return a copy of such an answer in just that form.
  if (first === 'cubbyhole' || looksLikeAction(path)) return undefined;
  const isLikely = rest.length > 1 && rest.lastIndexOf('data') === 0;
  return isLikely ? { type: 'kv', mount: `${first}/`, namespace: '', kvVersion: 2 } : undefined;
}

/** Returns the part of a path after the mount, such as `creds/shop`. */
export function endpointOf(path: string, engine: Engine | undefined): string | undefined {
  return engine?.mount === undefined ? undefined : path.slice(engine.mount.length);
}

/** Matches the endpoints of KV version 2, other than `data/`, that a Vault Agent template can read. */
const METADATA_ENDPOINT = /^(?:metadata|subkeys)\//;

/**
 * Returns the paths to read for a requested path. KV version 2 keeps its secrets under `data/`, which users may leave
 * out. `secret/config` therefore means the secret `config`, not the engine's configuration.
 * @returns the path to read, and a fallback under `data/` if the path continues with `metadata/` or `subkeys/` after
 * the mount, because either can be an endpoint of the engine or a folder of secrets
 */
export function pathsToRead(path: string, engine: Engine | undefined): [string, string?] {
  const endpoint = endpointOf(path, engine);
  if (engine?.kvVersion !== 2 || !endpoint || endpoint.startsWith('data/')) return [path];
  const dataPath = `${engine.mount}data/${endpoint}`;
  return METADATA_ENDPOINT.test(endpoint) ? [path, dataPath] : [dataPath];
}

/** Whether a KV version 1 path would reach one of the engine's own endpoints after an upgrade to version 2. */
export function isReservedInKvV2(path: string, engine: Engine | undefined): boolean {
  const endpoint = endpointOf(path, engine) ?? '';
  return endpoint === 'config' || endpoint.startsWith('data/') || METADATA_ENDPOINT.test(endpoint);
}

/** Matches the part after the mount in the URL of a secret's page in Vault's UI, and captures the secret's name. */
const UI_PAGE =
  /^(?:(?:show|edit|metadata)\/(?<plain>.+)|kv\/(?<encoded>[^/]+)\/details(?:\/edit)?)$/;

/** Suggests the secret's real path if the given path looks copied from Vault's UI or from a policy rule for listing. */
export function suggestPath(path: string, engine?: Engine): string | undefined {
  if (engine !== undefined && engine.kvVersion === undefined) return undefined;
  const withoutUiPrefix = engine?.mount
    ? path
    : path.replace(/^(?:vault\/)?secrets\/(?=[^/]+\/show\/)/, '');
  const mount = engine?.mount ?? withoutUiPrefix.slice(0, withoutUiPrefix.indexOf('/') + 1);
  const { plain, encoded } = UI_PAGE.exec(withoutUiPrefix.slice(mount.length))?.groups ?? {};
  const secret = plain ?? encoded;
  return secret && mount + secret.replace(/%2F/gi, '/');
}

/**
 * Splits a KV version 2 path into mount and name. If the mount is unknown, it is assumed to end before the first
 * `data/`.
 */
export function kvPathOf(dataPath: string, engine: Engine | undefined): KvPath | undefined {
  const mount = engine?.mount ?? dataPath.slice(0, dataPath.indexOf('/data/') + 1);
  const start = `${mount}data/`;
  return dataPath.startsWith(start) ? { mount, name: dataPath.slice(start.length) } : undefined;
}

import { type Fields, fields } from '../base/json.ts';

/** A secrets engine or an auth method, as Vault describes it. */
export interface Engine {
  /** Such as `kv`, `database`, or the name under which a plugin is registered. */
  readonly type: string;
  /** How the paths of its secrets begin, such as `secret/` or `team/secret/`; undefined if Vault does not say. */
  readonly mount: string | undefined;
  /** The child namespace in `mount`, if it had to be asked itself. */
  readonly namespace: string;
  /** Set if the engine returns what users have stored: 2 for KV with versions, and otherwise 1. */
  readonly kvVersion: 1 | 2 | undefined;
}

/** `generic` is the former name of KV. In a namespace, the cubbyhole's type is `ns_cubbyhole`. */
export const KV_ENGINE_TYPE = /\bkv|cubbyhole|^generic$/;

/**
 * @param described the `data` of `NAMESPACE/sys/internal/ui/mounts/REST`
 * @param rest the path of a secret, below that namespace
 */
export function parseEngine(
  described: Fields,
  namespace: string,
  rest: string,
): Engine | undefined {
  const { type, path, options } = described;
  if (typeof type !== 'string' || type === '') return undefined;
  // A KV plugin can be registered under any name.
  const { version } = fields(options);
  const isStore = KV_ENGINE_TYPE.test(type) || version !== undefined;
  const mount = typeof path === 'string' ? mountIn(`${rest}/`, path) : undefined;
  return {
    type: type.replace(/^ns_/, ''),
    mount: mount && namespace + mount,
    namespace,
    kvVersion: isStore ? (version === '2' ? 2 : 1) : undefined,
  };
}

/** Vault names a mount in another namespace from the root on, and an auth method without its `auth/`. */
function mountIn(path: string, named: string): string | undefined {
  const parts = named.split(/(?<=\/)/);
  const endings = parts.map((_, from) => parts.slice(from).join(''));
  const mount = endings.find((ending) => path.startsWith(ending));
  if (mount !== undefined) return mount;
  const withoutAuth = path.replace(/(?<=^|\/)auth\//, '');
  const method = endings.find((ending) => withoutAuth.startsWith(ending));
  return method && path.slice(0, method.length + 'auth/'.length);
}

/** The part of a path that the engine itself gets, such as `creds/shop`. */
export function endpointOf(path: string, engine: Engine | undefined): string | undefined {
  return engine?.mount === undefined ? undefined : path.slice(engine.mount.length);
}

/** What a template of Vault Agent can read from KV version 2 besides `data/`. */
const ABOUT_A_SECRET = /^(?:metadata|subkeys)\//;

/**
 * Where a read is sent. KV version 2 keeps its secrets below `data/`, which a line may leave out. So `secret/config`
 * is a secret, not the engine's settings.
 * @returns the path, and one to try if that fails: `metadata/` can also be a folder of secrets
 */
export function pathsToRead(path: string, engine: Engine | undefined): [string, string?] {
  const endpoint = endpointOf(path, engine);
  if (engine?.kvVersion !== 2 || !endpoint || endpoint.startsWith('data/')) return [path];
  const complete = `${engine.mount}data/${endpoint}`;
  return ABOUT_A_SECRET.test(endpoint) ? [path, complete] : [complete];
}

/** Whether a path of KV version 1 would get an answer about something else after an upgrade to version 2. */
export function isReservedInKvV2(path: string, engine: Engine | undefined): boolean {
  const endpoint = endpointOf(path, engine) ?? '';
  return endpoint === 'config' || endpoint.startsWith('data/') || ABOUT_A_SECRET.test(endpoint);
}

/** What the address of a secret's page in Vault's UI has between the mount and the secret, and after the secret. */
const PAGE = /^(?:(?:show|edit|metadata)\/(?<plain>.+)|kv\/(?<encoded>[^/]+)\/details(?:\/edit)?)$/;

/** The secret that a path probably stands for, if it was copied from Vault's UI or from a policy for listing. */
export function suggestPath(path: string, engine?: Engine): string | undefined {
  if (engine !== undefined && engine.kvVersion === undefined) return undefined;
  const written = engine?.mount
    ? path
    : path.replace(/^(?:vault\/)?secrets\/(?=[^/]+\/show\/)/, '');
  const mount = engine?.mount ?? written.slice(0, written.indexOf('/') + 1);
  const { plain, encoded } = PAGE.exec(written.slice(mount.length))?.groups ?? {};
  const secret = plain ?? encoded;
  return secret && mount + secret.replace(/%2F/gi, '/');
}

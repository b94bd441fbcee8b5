import { sanitize } from '../../../shared/base/sanitize.ts';
import { isTemporary } from '../../../shared/vault/client/outage.ts';
import { ask } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import type { VaultAccess } from '../../context/pod-secrets.ts';
import { type Engine, parseEngine } from './engine.ts';

type LookupResult = Engine | VaultError | undefined;

/**
 * Looks up which engine serves a path, and caches the result for each mount.
 * Vault API: `sys/internal/ui/mounts/:path`. Any token may call it for the mounts in its policies, and the call does
 * not count against the token's uses.
 */
export class Mounts {
  readonly #access: VaultAccess;
  /** The cached engines, keyed by mount. An entry stays after its engine is removed from Vault. */
  readonly #engines = new Map<string, Engine>();
  /** The paths that have already been looked up. */
  readonly #lookedUpPaths = new Set<string>();
  /** The path prefixes that turned out not to be Vault namespaces. */
  readonly #nonNamespaces = new Set<string>();
  /** The lookups in progress, keyed by the first segment of their path. */
  readonly #inFlight = new Map<string, Promise<LookupResult>>();
  /** Whether the lookup endpoint is unavailable. Old versions of Vault lack it, and a proxy may block it. */
  #isEndpointBlocked = false;

  constructor(access: VaultAccess) {
    this.#access = access;
  }

  /** Returns the cached engine of a path, without asking Vault. */
  cached(path: string): Engine | undefined {
    return [...this.#engines.values()].find((engine) => serves(engine, path));
  }

  /** Caches an engine that an answer has proved, so that it needs no lookup. */
  remember(engine: Engine): void {
    if (engine.mount !== undefined) this.#engines.set(engine.mount, engine);
  }

  /**
   * Returns the engine of a path, and asks Vault only if the mount is not cached.
   * @param isVaultUp whether Vault has just answered another request, so that a failure means the endpoint is blocked
   */
  async find(path: string, isVaultUp = false): Promise<Engine | undefined> {
    const cached = this.cached(path);
    if (cached !== undefined || this.#isEndpointBlocked || this.#lookedUpPaths.has(path))
      return cached;
    const result = await this.lookUp(path).catch(vaultFailure);
    if (!isVaultError(result)) return result;
    this.#isEndpointBlocked ||= isVaultUp;
    return undefined;
  }

  /**
   * Asks Vault for the current engine of a path. The result is undefined if Vault does not identify the engine.
   * @throws RetryableVaultError
   */
  async lookUp(path: string): Promise<Engine | undefined> {
    const result = await this.#lookUpShared(path, false);
    if (!isVaultError(result)) return result;
    if (isTemporary(result)) throw result;
    return undefined;
  }

  /**
   * Works like `lookUp`, for a request that must not be sent unless its engine is known.
   * @throws VaultError, including when the token has no access to the mount
   */
  async require(path: string): Promise<Engine | undefined> {
    const result = await this.#lookUpShared(path, true);
    if (!isVaultError(result)) return result;
    if (result.kind === 'missing' || result.kind === 'rejected') return undefined;
    throw result;
  }

  /** Whether Vault reports that the token has no access at all to the mount of this path. */
  async isDenied(path: string): Promise<boolean> {
    const result = await this.#lookUpShared(path, false);
    return isVaultError(result) && result.reason === 'mount-denied';
  }

  /** Looks up a path. Concurrent lookups for the same mount share one request. */
  async #lookUpShared(path: string, isRequired: boolean): Promise<LookupResult> {
    const [firstSegment = ''] = path.split('/');
    while (this.#inFlight.has(firstSegment)) {
      const result = await this.#inFlight.get(firstSegment);
      if (isVaultError(result) && result.reason !== 'mount-denied') return result;
      if (isVaultError(result) || result?.mount === undefined) break;
      if (serves(result, path)) return result;
    }
    const lookup = this.#searchNamespaces(path, isRequired).finally(() =>
      this.#inFlight.delete(firstSegment),
    );
    this.#inFlight.set(firstSegment, lookup);
    return await lookup;
  }

  /**
   * Looks up a path in the token's namespace, and then in each child namespace that the path may start with. Outside
   * the root namespace, OpenBao reports a child namespace's mounts only when that child is asked directly.
   */
  async #searchNamespaces(path: string, isRequired: boolean): Promise<LookupResult> {
    const result = await this.#requestMount('', path);
    if (isVaultError(result) && isTemporary(result)) return result;
    this.#lookedUpPaths.add(path);
    this.#isEndpointBlocked = isVaultError(result)
      ? result.reason !== 'mount-denied'
      : result === undefined;
    if (!isVaultError(result) || result.reason !== 'mount-denied') return result;
    // If the first segment is not a namespace, Vault treats a lookup below it as an ordinary request, which costs a
    // token use. So a token with limited uses (0 means unlimited) searches only if the result is required.
    if (this.#access.login.uses > 0 && !isRequired) return result;
    const segments = path.split(/(?<=\/)/);
    for (let depth = 1; depth < segments.length - 1; depth += 1) {
      const namespace = segments.slice(0, depth).join('');
      if (this.#nonNamespaces.has(namespace)) break;
      const inChild = await this.#requestMount(namespace, path.slice(namespace.length));
      if (!isVaultError(inChild) || isTemporary(inChild)) return inChild;
      if (inChild.reason === 'mount-denied') continue;
      // Only a denial is cached. A 404 means that the policy allows the path, and the namespace may be created later.
      if (inChild.kind === 'denied') this.#nonNamespaces.add(namespace);
      break;
    }
    return result;
  }

  async #requestMount(namespace: string, secretPath: string): Promise<LookupResult> {
    const { vault, login } = this.#access;
    const path = `${namespace}sys/internal/ui/mounts/${secretPath}`;
    const name = `read ${sanitize(path)}`;
    const result = await ask(vault, { name, method: 'GET', path, token: login.token })
      .then((answer) => parseEngine(answer.object('data').values, namespace, secretPath))
      .catch(vaultFailure);
    if (isVaultError(result) || result?.mount === undefined) return result;
    for (const [mount, old] of this.#engines) {
      if (serves(old, namespace + secretPath)) this.#engines.delete(mount);
    }
    this.#engines.set(result.mount, result);
    return result;
  }
}

function serves({ mount }: Engine, path: string): boolean {
  return mount !== undefined && `${path}/`.startsWith(mount);
}

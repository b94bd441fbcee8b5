/** Tells whether the role that a pod gets by default can use a path. */
import {
  type Access,
  accessOf,
  type Grant,
  isForEveryNamespace,
  type Paths,
  type PodAccess,
  type PodIdentity,
  reachOf,
} from '../../../shared/wire/access.ts';
import { covers, includesGrant } from '../../../shared/wire/grant.ts';
import { type ClusterSecret, writesTo } from '../../../shared/wire/vault-secret.ts';
import { databasePaths, ownFolderPaths } from '../access/grant-policies.ts';
import type { SetupOptions } from '../access/options/options.ts';
import { accessIn } from '../access/plan.ts';
import { indexByPath } from '../access/policy-matching.ts';

export interface KnownAccess
  extends Access,
    Pick<SetupOptions, 'namespaces' | 'databaseRoles' | 'realSecrets' | 'secrets'> {
  /** The controllers' namespace. */
  readonly namespace?: string;
  /** Where all this was read. */
  readonly source: 'access-file' | 'vault';
}

export interface PathRequest {
  /** As in a grant, so without the `data/` of KV version 2. */
  readonly path: string;
  readonly kind: keyof Paths;
}

export class Permissions {
  readonly #access: KnownAccess;
  /** Takes `NAMESPACE/PATH`. Without this index, the time would grow with the product of the pods and the grants. */
  readonly #grantsAt: (key: string) => readonly { readonly grant: Grant }[];

  constructor(access: KnownAccess) {
    this.#access = access;
    this.#grantsAt = indexByPath(access.grants.flatMap(singleGrantsIn), ({ key }) => key);
  }

  static ofAccessFile(options: SetupOptions): Permissions {
    return new Permissions({ ...options, ...accessIn(options), source: 'access-file' });
  }

  get source(): KnownAccess['source'] {
    return this.#access.source;
  }

  /** Whether the cluster's writer is installed. Undefined without the access file. */
  get hasWriter(): boolean | undefined {
    return this.source === 'access-file' ? this.#access.realSecrets === true : undefined;
  }

  /** The access file's `secrets` that are written to a namespace, by their keys. */
  secretsIn(namespace: string): [key: string, secret: ClusterSecret][] {
    const isServed = namespace !== this.#access.namespace && this.serves(namespace);
    return Object.entries(this.#access.secrets ?? {}).filter(([, one]) =>
      writesTo(one, namespace, isServed),
    );
  }

  homeOf(namespace: string): Pick<PodAccess, 'folder' | 'group'> {
    const { folder, group } = accessOf({ ...this.#access, grants: [] }, { namespace });
    return { folder, group };
  }

  /** Whether the namespace's pods get a role. */
  serves(namespace: string): boolean {
    const { namespaces = ['*'] } = this.#access;
    return covers(namespaces, namespace) || this.homeOf(namespace).group !== undefined;
  }

  allows(pod: PodIdentity, request: PathRequest): boolean {
    const own = accessOf(this.#narrowedTo(pod, request), pod);
    const unlisted = own.group ? [`${own.folder}/*`] : this.#pathsOfNamespace(pod);
    return includes({ read: [...unlisted, ...own.read], write: own.write }, request);
  }

  /** Whether a grant opens the path to any service account of the pod's namespace. */
  isGrantedInNamespace(pod: PodIdentity, request: PathRequest): boolean {
    return includes(reachOf(this.#narrowedTo(pod, request), pod.namespace), request);
  }

  #pathsOfNamespace({ namespace }: PodIdentity): string[] {
    const access = this.#access;
    return [...ownFolderPaths(access.folder, namespace), ...databasePaths(access, namespace)];
  }

  /** Leaves out the grants that can't matter for this request. */
  #narrowedTo({ namespace }: PodIdentity, { path }: PathRequest): Access {
    const found = [namespace, ANY_NAMESPACE].flatMap((one) => this.#grantsAt(`${one}/${path}`));
    return { ...this.#access, grants: found.map(({ grant }) => grant) };
  }
}

/** The index would take `*` for a wildcard. No namespace's name has an underscore. */
const ANY_NAMESPACE = '_';

/** Splits a grant into one for each of its namespaces and paths. */
function singleGrantsIn(grant: Grant): { readonly key: string; readonly grant: Grant }[] {
  return grant.namespaces.flatMap((namespace) =>
    (['read', 'write'] as const).flatMap((kind) =>
      grant[kind].map((path) => ({
        key: `${isForEveryNamespace(grant) ? ANY_NAMESPACE : namespace}/${path}`,
        grant: { ...grant, namespaces: [namespace], read: [], write: [], [kind]: [path] },
      })),
    ),
  );
}

function includes(granted: Paths, { path, kind }: PathRequest): boolean {
  return includesGrant(granted, { read: [], write: [], [kind]: [path] });
}

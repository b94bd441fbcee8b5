import type { Clock, Random } from '../../../src/shared/base/clock.ts';
import { KINDS, type Kind } from './kinds.ts';
import { type ListQuery, list } from './list.ts';
import type { KubeObject, ObjectInput } from './object.ts';
import { Store } from './store.ts';
import { type WatchEnd, type Watcher, type Watches, type WatchQuery, watch } from './watch.ts';
import {
  create,
  type DeleteOptions,
  deleteObject,
  existing,
  type PatchType,
  patchObject,
  type Subresource,
  type Target,
} from './write.ts';

export type ApiServer = ReturnType<typeof createApiServer>;

/**
 * A Kubernetes API server in memory, as far as a controller of pods needs one. All methods answer at
 * once; what the API would refuse is thrown as an ApiError with the real server's Status.
 */
export function createApiServer(clock: Clock, random: Random) {
  const store = new Store();
  const watches: Watches = new Set();
  const tools = { store, watches, clock, random };
  const addNamespace = (name: string) =>
    create(tools, KINDS.namespaces, '', { metadata: { name } });
  const endWatches = (how: WatchEnd) => {
    for (const end of [...watches]) end(how);
  };
  for (const name of ['default', 'kube-system']) addNamespace(name);
  return {
    get: (target: Target) => existing(store, target),
    list: (kind: Kind, query: ListQuery = {}) => list(store, kind, query),
    watch: (kind: Kind, query: WatchQuery, watcher: Watcher) => watch(tools, kind, query, watcher),
    create: (kind: Kind, namespace: string, input: ObjectInput) =>
      create(tools, kind, namespace, input),
    patch: (target: Target, patch: unknown, type: PatchType, subresource?: Subresource) =>
      patchObject(store, target, patch, type, subresource),
    delete: (target: Target, options: DeleteOptions = {}) => deleteObject(tools, target, options),
    /** Not the API's: stores the object exactly as given, status and UID too, whatever was there. */
    put(kind: Kind, object: KubeObject): KubeObject {
      const { namespace } = object.metadata;
      if (namespace && !store.find(KINDS.namespaces, '', namespace)) addNamespace(namespace);
      return store.write(kind, object);
    },
    /** Not the API's: the object is gone, at once, if it was there. */
    remove(kind: Kind, namespace: string, name: string): void {
      const object = store.find(kind, namespace, name);
      if (object) store.remove(kind, object);
    },
    /** From now on, what began before this moment gets 410: older watches, and lists in the middle of their pages. */
    expireHistory: () => store.forgetHistory(),
    endWatches,
    /** A backup of etcd. After it is restored, versions are used a second time. */
    backUp() {
      const restoreStore = store.backUp();
      const restore = () => {
        restoreStore();
        endWatches('broken');
      };
      return { restore };
    },
    watchCount: () => watches.size,
    /** The version of the latest change to anything. */
    version: () => store.version,
  };
}

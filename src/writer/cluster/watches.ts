/** Tells the writer of each VaultSecret and namespace. The pod is unready while one of these watches is refused. */
import type { RetryDeps } from '../../pod/base/retry.ts';
import { inBackground } from '../../shared/base/background.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { collectionAt } from '../../shared/kube/collections.ts';
import { followChanges } from '../../shared/kube/follow-changes.ts';
import type { Collection } from '../../shared/kube/list-watch.ts';
import { Retries } from '../../shared/kube/retries.ts';
import { Readiness, type ReadinessCheck } from '../../shared/telemetry/health.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import type { ClusterWriter } from './cluster-writer.ts';
import { vaultSecrets } from './objects-api.ts';

interface WatchDeps extends RetryDeps {
  readonly kube: KubeClient;
}

type Watch = ReadinessCheck & Disposable;
type Key = Readonly<Record<'uid' | 'namespace', string>>;

const RETRY = { backoff: { baseMs: 200, capMs: 10_000 } };

export function watchObjects(deps: WatchDeps, writer: ClusterWriter): Watch {
  return watch(deps, vaultSecrets(deps.kube), {
    onSet: (object) => writer.setObject(object),
    onDelete: (key) => writer.deleteObject(key),
  });
}

export function watchNamespaces(deps: WatchDeps, writer: ClusterWriter): Watch {
  // A namespace is known by its name alone, so that the end of a deleted one can't remove its successor.
  const decode = ({ metadata: { name = '', deletionTimestamp } = {} }: KubeObject) => ({
    uid: name,
    namespace: name,
    isTerminating: deletionTimestamp !== undefined,
  });
  return watch(deps, collectionAt(deps.kube, '/api/v1/namespaces', decode), {
    onSet: ({ namespace, isTerminating }) =>
      isTerminating ? writer.deleteNamespace(namespace) : writer.addNamespace(namespace),
    onDelete: ({ namespace }) => writer.deleteNamespace(namespace),
  });
}

function watch<T extends Key>(
  { clock, random, log }: WatchDeps,
  collection: Collection<T>,
  handlers: { readonly onSet: (object: T) => void; readonly onDelete: (key: Key) => void },
): Watch {
  const { name } = collection;
  const readiness = new Readiness<'watch'>('not listed yet');
  const retries = new Retries(RETRY, { clock, random }, (report) => {
    const error = report.kind === 'failing' ? report.error : undefined;
    // An expired version is normal, and only calls for a new list.
    if (error?.kind === 'gone') return;
    readiness.trouble('watch', error);
    if (error) log.warn({ error }, `cannot watch ${name}, so new ones have to wait`);
    else log.info({}, `watching ${name} again`);
  });
  const keyOf = ({ uid, namespace }: T): Key => ({ uid, namespace });
  const onListed = () => readiness.seen();
  const follower = { clock, random, collection, retries, keyOf, onListed, ...handlers };
  const task = inBackground((signal) => followChanges(follower, signal));
  return { ...task, name, state: () => readiness.state() };
}

/** The rules decide by what the watch has reported. Just before a pod is stopped, a consistent read has to confirm that. */

import type { Logger } from '../../../shared/base/logger.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import { listPage } from '../../../shared/kube/list-watch.ts';
import { newestVersion, type PodVersion, podVersions } from '../../../shared/kube/pod-versions.ts';
import type { Replica } from '../../pods/replica.ts';

interface KnownPodsDeps {
  readonly kube: Pick<KubeClient, 'stream'>;
  readonly logger: Logger;
  readonly progress: {
    /** Undefined unless the watch is known to be behind. */
    unfitness(): object | undefined;
    expect(version: string): void;
    hasReached(version: string): boolean;
  };
  /** The setting `kubernetes.podSelector`. */
  readonly podSelector: string | undefined;
}

/** A workload's pods, as the leader knows them. */
export interface KnownPods {
  readonly namespace: string;
  /** The workload's `matchLabels`, as in `app=web,tier=front`. */
  readonly selector: string;
  readonly pods: readonly Pick<Replica, 'uid' | 'resourceVersion' | 'labels'>[];
}

/** @throws the signal's reason */
export type ConfirmPods = (known: KnownPods, signal: AbortSignal) => Promise<boolean>;

/** The function returns false if the watch has yet to report a change of the workload's pods, or if that is unknown. */
export function podConfirmer(deps: KnownPodsDeps): ConfirmPods {
  const { logger, progress } = deps;
  return async (known, signal) => {
    if (progress.unfitness()) return false;
    try {
      const listed = await listVersions(deps, known, signal);
      const newest = newestVersion(listed);
      progress.expect(newest);
      return progress.hasReached(newest) && areUnchanged(known, listed);
    } catch (thrown) {
      const [error, { namespace }] = [asKubeError(thrown), known];
      logger.warn(
        { namespace, error },
        `cannot list a workload's pods, so none is stopped: ${error.detail}`,
      );
      return false;
    }
  };
}

/** @throws KubeError; the signal's reason */
async function listVersions(
  { kube, podSelector }: KnownPodsDeps,
  { namespace, selector }: KnownPods,
  signal: AbortSignal,
): Promise<PodVersion[]> {
  const labelSelector = [podSelector, selector].filter(Boolean).join() || undefined;
  const pods = podVersions(kube, podScope({ kind: 'one', name: namespace }), labelSelector);
  const listed: PodVersion[] = [];
  let next: string | undefined;
  do {
    const query = { limit: '500', ...(next && { continue: next }) };
    next = (await listPage(pods, query, (pod) => listed.push(pod), signal)).continueToken;
  } while (next !== undefined);
  return listed;
}

/** A pod's absence shows a deletion only if the selector covers it. That of an Argo Rollout's ReplicaSet omits other revisions. */
function areUnchanged({ pods, selector }: KnownPods, listed: readonly PodVersion[]): boolean {
  const versions = new Map(listed.map(({ uid, resourceVersion }) => [uid, resourceVersion]));
  const required = selector.split(',').filter(Boolean);
  return pods.every(({ uid, resourceVersion, labels = [] }) =>
    versions.has(uid)
      ? versions.get(uid) === resourceVersion
      : !required.every((one) => labels.some((label) => label.join('=') === one)),
  );
}

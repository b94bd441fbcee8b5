import type { RevisionRecord } from '../wire/revision-record.ts';
import { KEEP_REVISIONS_MS, MAX_REVISIONS } from './revisions.ts';
import type { Owner, RolloutPod } from './rollout-pod.ts';
import { TrackedWorkload } from './tracked-workload.ts';

/**
 * The workloads of one leadership term. The leader learns of a workload from its pods. One that has lost all its pods
 * stays for an hour with its revisions, because it may be between two pods, or scaled to zero for a while.
 */
export class TrackedWorkloads {
  /** The keys are `NAMESPACE/KIND/NAME`. */
  readonly #workloads = new Map<string, TrackedWorkload>();

  all(): TrackedWorkload[] {
    return [...this.#workloads.values()];
  }

  withPods(): TrackedWorkload[] {
    return this.all().filter(({ pods }) => pods.length > 0);
  }

  /** Takes over the revisions that earlier leaders have recorded. */
  restore(records: ReadonlyMap<string, RevisionRecord>, now: number): void {
    for (const [namespace, { workloads }] of records) {
      for (const [key, revisions] of workloads) {
        const [kind = '', name = ''] = key.split('/');
        this.#getOrAdd({ namespace, kind, name }, now).revisions = revisions.slice(-MAX_REVISIONS);
      }
    }
  }

  /** Gives each workload its pods, and returns the workloads that it has dropped for having none. */
  setPods(pods: Iterable<RolloutPod>, now: number): TrackedWorkload[] {
    const podsByWorkload = Map.groupBy(pods, ({ owner }) => this.#getOrAdd(owner, now));
    for (const workload of this.#workloads.values())
      workload.setPods(podsByWorkload.get(workload) ?? [], now);
    const dropped = this.all().filter(
      ({ pods, revisions, lastSeenAt }) =>
        pods.length === 0 && (revisions.length === 0 || lastSeenAt + KEEP_REVISIONS_MS <= now),
    );
    for (const { owner } of dropped) this.#workloads.delete(keyOf(owner));
    return dropped;
  }

  /** Returns the metadata paths of the secrets that the pods use, by namespace. */
  pathsByNamespace(): Map<string, Set<string>> {
    const pathsByNamespace = new Map<string, Set<string>>();
    for (const { owner, pods } of this.#workloads.values()) {
      const paths = pathsByNamespace.get(owner.namespace) ?? new Set();
      for (const secret of pods.flatMap((pod) => pod.grantedVersions))
        paths.add(secret.metadataPath);
      pathsByNamespace.set(owner.namespace, paths);
    }
    return pathsByNamespace;
  }

  #getOrAdd(owner: Owner, now: number): TrackedWorkload {
    const key = keyOf(owner);
    const workload = this.#workloads.get(key) ?? new TrackedWorkload(owner, now);
    this.#workloads.set(key, workload);
    return workload;
  }
}

function keyOf({ namespace, kind, name }: Owner): string {
  return `${namespace}/${kind}/${name}`;
}

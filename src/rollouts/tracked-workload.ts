import { TokenBucket } from '../base/token-bucket.ts';
import type { Backoff, Blocker, ObservedWorkload, WorkloadStatus } from './evaluate.ts';
import type { Owner, RolloutPod } from './rollout-pod.ts';
import { isSupportedKind, type WorkloadFacts } from './workloads-api.ts';

const INITIAL_STATUS: WorkloadStatus = {
  progress: { state: 'current' },
  changes: [],
  warnings: [],
  versionsAnnotation: '',
  isReady: true,
};

/**
 * Limits how often one workload is rolled out. Kubernetes removes old ReplicaSets only when a rollout completes, so
 * an endless series of unfinished rollouts would fill etcd.
 */
const ROLLOUT_RATE = { burst: 20, perSecond: 1 / 600 };

/**
 * A workload, such as a Deployment, with its pods and what the leading controller has learned about it since its
 * election.
 */
export class TrackedWorkload implements ObservedWorkload {
  readonly owner: Owner;
  readonly rateLimiter = new TokenBucket(ROLLOUT_RATE.perSecond, ROLLOUT_RATE.burst);
  pods: readonly RolloutPod[] = [];
  /** The fields read from the workload object. Undefined until it has been fetched from the API server. */
  facts: WorkloadFacts | undefined;
  /** The reason why the controller cannot roll out this workload, if there is one. */
  blocker: Blocker | undefined;
  backoff: Backoff | undefined;
  status = INITIAL_STATUS;
  /** When `status.progress.state` last changed, in milliseconds since the Unix epoch. */
  lastTransitionAt: number;
  /** When the workload was last fetched from the API server (ms, monotonic). Undefined if it must be fetched again. */
  fetchedAt: number | undefined;
  /** The pods or the facts have changed since `status` was computed. */
  isDirty = false;

  constructor(owner: Owner, now: number) {
    this.owner = owner;
    this.lastTransitionAt = now;
    if (!isSupportedKind(owner)) this.blocker = { reason: 'no-workload' };
  }

  setPods(pods: readonly RolloutPod[]): void {
    const isUnchanged =
      pods.length === this.pods.length && pods.every((pod, index) => pod === this.pods[index]);
    if (isUnchanged) return;
    // Workloads are not watched. A new pod with an unexpected `vault-versions` annotation is the only sign that someone
    // else has changed that annotation in the pod template.
    const isUnexpected = (pod: RolloutPod) =>
      pod.versionsAnnotation !== this.facts?.versionsAnnotation &&
      !this.pods.some((known) => known.uid === pod.uid);
    if (pods.some(isUnexpected)) this.fetchedAt = undefined;
    this.pods = pods;
    this.isDirty = true;
  }

  setFacts(facts: WorkloadFacts): void {
    this.facts = facts;
    this.isDirty = true;
    this.blocker = facts.blockedBy && { reason: facts.blockedBy };
  }

  /**
   * An idle workload is up to date and has no warnings. Only a new secret version or an ageing certificate can change
   * its status, so it does not have to be evaluated every second.
   */
  isIdle(): boolean {
    const { progress, warnings } = this.status;
    return !this.isDirty && progress.state === 'current' && warnings.length === 0 && !this.blocker;
  }

  /** A workload that is up to date and not blocked is fetched only once. Any other is fetched once per interval. */
  needsFetch(now: number, intervalMs: number): boolean {
    if (!isSupportedKind(this.owner)) return false;
    if (this.fetchedAt === undefined) return true;
    const isHealthy = this.status.progress.state === 'current' && this.blocker === undefined;
    return !isHealthy && this.fetchedAt + intervalMs <= now;
  }
}

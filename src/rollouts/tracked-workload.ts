import { TokenBucket } from '../base/token-bucket.ts';
import type { Attempt, Evidence, FollowedPod, Hindrance, Judgement } from './evaluate.ts';
import type { Owner } from './rollout-pod.ts';
import { isSupportedKind, type WorkloadFacts } from './workloads-api.ts';

const UNJUDGED: Judgement = {
  progress: { state: 'current' },
  changes: [],
  lapses: [],
  stamp: '',
  isReady: true,
};

/** Kubernetes removes old ReplicaSets only when a rollout is complete, so endless ones would fill etcd. */
const STARTS = { burst: 20, perSecond: 1 / 600 };

/** The pods of one owner, and what the leader has found out about it in this term. */
export class TrackedWorkload implements Evidence {
  readonly owner: Owner;
  readonly starts = new TokenBucket(STARTS.perSecond, STARTS.burst);
  pods: readonly FollowedPod[] = [];
  workload: WorkloadFacts | undefined;
  hindrance: Hindrance | undefined;
  attempt: Attempt | undefined;
  judgement = UNJUDGED;
  /** When its state last changed, in milliseconds since the Unix epoch. */
  since: number;
  /** When the workload was last read (ms, monotonic). Undefined if what was read cannot be trusted. */
  readAt: number | undefined;
  /** Its pods or its template have changed since it was judged. */
  hasNews = false;

  constructor(owner: Owner, since: number) {
    this.owner = owner;
    this.since = since;
    if (!isSupportedKind(owner)) this.hindrance = { reason: 'no-workload' };
  }

  setPods(pods: readonly FollowedPod[]): void {
    if (pods.length === this.pods.length && pods.every((pod, at) => pod === this.pods[at])) return;
    // Such a pod is the only sign that somebody else has changed the stamp.
    const isNews = ({ uid, stamp }: FollowedPod) =>
      stamp !== this.workload?.stamp && !this.pods.some((known) => known.uid === uid);
    if (pods.some(isNews)) this.readAt = undefined;
    this.pods = pods;
    this.hasNews = true;
  }

  setWorkload(workload: WorkloadFacts): void {
    this.workload = workload;
    this.hasNews = true;
    this.hindrance = workload.obstacle && { reason: workload.obstacle };
  }

  /** Only a new version or the time can change the judgement, and there is nothing to say about the workload. */
  isAtRest(): boolean {
    const { progress, lapses } = this.judgement;
    return !this.hasNews && progress.state === 'current' && lapses.length === 0 && !this.hindrance;
  }

  /** A workload that needs nothing is read once. */
  needsReading(now: number, intervalMs: number): boolean {
    if (!isSupportedKind(this.owner)) return false;
    const isQuiet = this.judgement.progress.state === 'current' && this.hindrance === undefined;
    return this.readAt === undefined || (!isQuiet && this.readAt + intervalMs <= now);
  }
}

import { roundRobin } from '../../shared/base/round-robin.ts';
import { type Owner, ownerKey } from '../../shared/kube/owner.ts';
import type { RevisionRecord } from '../../shared/wire/revision-record.ts';
import type { GrantSettings } from '../pods/granted-paths.ts';
import type { RolloutPod } from '../pods/rollout-pod.ts';
import { mayBeRolling, mayHaveFailed } from './decide/pacing.ts';
import type { KnownWorkload } from './known-workload.ts';
import { TrackedWorkload } from './tracked-workload.ts';

/** Between these, the rate is enough to fetch each workload once a minute. */
const FETCHES_PER_SECOND = { min: 10, max: 50 };

/**
 * The workloads of one leadership term. The leader learns of a workload from its pods. One that has lost all its pods
 * stays for as long as it has revisions, because it may be between two pods, or hold a version back.
 */
export class TrackedWorkloads {
  /** The keys are `NAMESPACE/KIND/NAME`. */
  readonly #workloads = new Map<string, TrackedWorkload>();
  readonly #byNamespace = new Map<string, TrackedWorkload[]>();
  readonly #onDrop: (workload: TrackedWorkload) => void;

  constructor(onDrop: (workload: TrackedWorkload) => void) {
    this.#onDrop = onDrop;
  }

  all(): TrackedWorkload[] {
    return [...this.#workloads.values()];
  }

  namespaces(): Iterable<string> {
    return this.#byNamespace.keys();
  }

  inNamespace(namespace: string): readonly TrackedWorkload[] {
    return this.#byNamespace.get(namespace) ?? [];
  }

  get(owner: Owner): TrackedWorkload | undefined {
    return this.#workloads.get(ownerKey(owner));
  }

  /** Takes over the revisions that earlier leaders have recorded. */
  restore(records: ReadonlyMap<string, RevisionRecord>, now: number): void {
    for (const [namespace, { workloads }] of records) {
      for (const [key, revisions] of workloads) {
        const [kind = '', name = ''] = key.split('/');
        this.#getOrAdd({ namespace, kind, name }, now).restore(revisions);
      }
    }
  }

  /** Gives a namespace's workloads their pods, and drops those that have neither pods nor revisions. */
  setPods(
    namespace: string,
    pods: readonly RolloutPod[],
    settings: GrantSettings,
    now: number,
  ): void {
    const podsByWorkload = Map.groupBy(pods, ({ owner }) => this.#getOrAdd(owner, now));
    for (const workload of this.inNamespace(namespace)) {
      const { owner, revisions } = workload.known;
      // The last checks before a rollout are about the pods that the rules have seen.
      if (workload.isStarting) continue;
      const own = podsByWorkload.get(workload) ?? [];
      if (own.length === 0 && revisions.length === 0) {
        this.#workloads.delete(ownerKey(owner));
        this.#onDrop(workload);
      }
      workload.setPods(own, settings, now);
    }
    const kept = this.inNamespace(namespace).filter(({ known }) => this.get(known.owner));
    if (kept.length > 0) this.#byNamespace.set(namespace, kept);
    else this.#byNamespace.delete(namespace);
  }

  /**
   * Returns the workloads to fetch in this second. Those that are up to date get every other request, because their
   * revisions are recorded only after a fetch.
   */
  nextToFetch(now: number, intervalMs: number): TrackedWorkload[] {
    const { min, max } = FETCHES_PER_SECOND;
    const rate = Math.min(max, Math.max(min, Math.ceil(this.#workloads.size / 60)));
    // A workload that an earlier leader has recorded as good is less urgent than one that is new or has changed.
    const canWait = (one: KnownWorkload) =>
      one.facts === undefined && !mayHaveFailed(one.revisions) && !mayBeRolling(one);
    const sortKey = ({ known }: TrackedWorkload) => known.fetchedAt ?? (canWait(known) ? -1 : -2);
    const due = this.all().filter((workload) => workload.needsFetch(now, intervalMs));
    const groupOf = ({ known: { status, deadlines } }: TrackedWorkload) =>
      status.progress.state === 'current' && deadlines.size === 0 ? 'current' : 'others';
    due.sort((a, b) => sortKey(a) - sortKey(b));
    const { current = [], others = [] } = Object.groupBy(due, groupOf);
    const candidates = [others, current].flatMap((group) =>
      roundRobin(group, ({ known }) => known.owner.namespace, rate),
    );
    return roundRobin(candidates, groupOf, rate);
  }

  #getOrAdd(owner: Owner, now: number): TrackedWorkload {
    const key = ownerKey(owner);
    const known = this.#workloads.get(key);
    if (known) return known;
    const workload = new TrackedWorkload(owner, now);
    const neighbours = this.#byNamespace.get(owner.namespace) ?? [];
    neighbours.push(workload);
    this.#byNamespace.set(owner.namespace, neighbours);
    this.#workloads.set(key, workload);
    return workload;
  }
}

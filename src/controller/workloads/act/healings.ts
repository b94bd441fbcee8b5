import { type Owner, ownerKey } from '../../../shared/kube/owner.ts';
import type { StoredPod } from '../../pods/stored-pod.ts';
import { isReplaceable } from '../decide/disruption/candidates.ts';
import { adviseOn } from '../report/healing.ts';
import { Healing, type HealingDeps } from './delete-pod.ts';

/**
 * The few workloads that have a pod to delete: one that the admission policy has missed or that is obsolete, one whose lease
 * or certificate is running out while no rollout replaces it, or one that keeps a corrected value from its StatefulSet.
 */
export class Healings {
  readonly #deps: HealingDeps;
  /** By `ownerKey`, in the order of their turns. */
  readonly #all = new Map<string, Healing>();

  constructor(deps: HealingDeps) {
    this.#deps = deps;
    deps.pods.listen(this);
  }

  of(owner: Owner): Healing | undefined {
    return this.#all.get(ownerKey(owner));
  }

  begin(owner: Owner): Healing {
    const healing = this.of(owner) ?? new Healing(this.#deps, owner);
    this.#all.set(ownerKey(owner), healing);
    healing.noteWork();
    return healing;
  }

  /** Yields each workload once, for as long as there is time. Those that have waited longest come first. */
  *inTurns(hasTime: () => boolean): Generator<Owner> {
    const { pods, obsoletePods } = this.#deps;
    for (const uid of obsoletePods.found().keys()) {
      const owner = pods.get(uid)?.replica?.owner;
      if (owner) this.begin(owner);
    }
    for (const [key, healing] of [...this.#all]) {
      if (!hasTime()) return;
      if (this.#all.get(key) !== healing) continue;
      this.#all.delete(key);
      if (healing.isOver()) continue;
      this.#all.set(key, healing);
      yield healing.owner;
    }
  }

  changed({ replica }: StoredPod, previous: StoredPod | undefined): void {
    const before = previous?.replica;
    if (previous && before && ownerKey(before.owner) !== (replica && ownerKey(replica.owner)))
      this.removed(previous);
    if (replica === undefined) return;
    const healing = isReplaceable(replica) ? this.begin(replica.owner) : this.of(replica.owner);
    if (before === undefined) healing?.noteNew(replica);
    // The pod's first warning is written before its workload has had a turn.
    if (replica.missed) adviseOn(this.#deps.pods, replica, healing);
  }

  removed({ replica }: StoredPod): void {
    const healing = replica && this.of(replica.owner);
    if (replica === undefined || healing === undefined) return;
    healing.noteGone(replica.uid);
    if (!this.#deps.pods.hasReplicas(replica.owner) && !healing.awaitsReplacement())
      this.#all.delete(ownerKey(replica.owner));
  }
}

import type { Remedy } from '../../shared/base/advice.ts';
import { inBackground } from '../../shared/base/background.ts';
import { pause } from '../../shared/base/clock.ts';
import { interned } from '../../shared/base/compact.ts';
import { formatTime } from '../../shared/base/duration.ts';
import type { Term } from '../../shared/base/term.ts';
import { ownerKey } from '../../shared/kube/owner.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { PodKeeper } from '../../shared/kube/pod-keeper.ts';
import type { Replica } from '../pods/replica.ts';
import { Healing, type HealingDeps } from './act/delete-pod.ts';
import type { Deadline } from './decide/deadlines.ts';
import { expiringCandidate, isNear, isReplaceable } from './decide/disruption/candidates.ts';
import type { Hold } from './decide/disruption/holds.ts';
import { findHoldInPod } from './decide/disruption/rules.ts';
import { remedyFor } from './report/healing.ts';

interface Workload {
  /** The pods that ask for secrets, by UID. */
  readonly pods: Map<string, Replica>;
  /** This is set from the first pod that may have to be replaced until none is left. */
  healing?: Healing | undefined;
}

const ROUND_MS = 1_000;

/**
 * Deletes the pods that the admission policy has missed or that are obsolete, those whose lease or certificate is running
 * out while no rollout replaces them, and those that keep a corrected value from their StatefulSet. Their workloads then
 * create new ones. Every controller stores the pods, and only the leader deletes.
 */
export class Healer extends PodKeeper<Replica, Disposable> {
  readonly #deps: HealingDeps;
  readonly #workloads = new Map<string, Workload>();
  /** The few that have a `healing`. */
  readonly #active = new Map<string, Workload>();

  constructor(deps: HealingDeps) {
    super();
    this.#deps = deps;
  }

  /** What the warning about an obsolete pod should advise, or about a missed one once the admission policy would serve a new one. */
  remedyFor(uid: string): Remedy | undefined {
    const pod = this.pods.get(uid);
    if (pod === undefined) return undefined;
    const healing = this.#workloads.get(ownerKey(pod.owner))?.healing;
    const candidate = { cause: pod.missed ? 'missed' : 'obsolete', pod } as const;
    const hold = findHoldInPod(candidate) ?? healing?.holdOf(candidate);
    return remedyFor(pod, hold, healing?.facts?.canSurge);
  }

  /** Why a pod whose lease or certificate is running out is not deleted now. Undefined until healing has looked at it. */
  holdOf(uid: string, deadline: Deadline): Hold | undefined {
    const pod = this.pods.get(uid);
    if (pod === undefined) return undefined;
    const candidate = expiringCandidate(pod, deadline);
    const hold = isNear(deadline, this.#deps.clock.wallClock())
      ? this.#workloads.get(ownerKey(pod.owner))?.healing?.holdOf(candidate)
      : ({ reason: 'later', detail: formatTime(deadline.replaceAt) } as const);
    return findHoldInPod(candidate) ?? hold;
  }

  protected see({ uid, replica: pod }: PodFacts & { replica?: Replica }): void {
    const isNew = !this.pods.has(uid);
    this.forget(uid, pod && ownerKey(pod.owner));
    if (pod === undefined) return;
    const workload: Workload = this.#workloads.get(ownerKey(pod.owner)) ?? { pods: new Map() };
    this.#workloads.set(interned(ownerKey(pod.owner)), workload);
    this.pods.set(uid, pod);
    workload.pods.set(uid, pod);
    if (isReplaceable(pod)) this.#beginHealing(pod);
    if (isNew) workload.healing?.noteNew(pod);
  }

  /** @param staysIn the workload that the pod belongs to from now on, if any */
  protected forget(uid: string, staysIn?: string): void {
    const pod = this.pods.get(uid);
    if (pod === undefined || ownerKey(pod.owner) === staysIn) return;
    const workload = this.#workloads.get(ownerKey(pod.owner));
    this.pods.delete(uid);
    workload?.pods.delete(uid);
    workload?.healing?.noteGone(uid);
    if (workload?.pods.size === 0 && !workload.healing?.awaitsReplacement()) {
      this.#workloads.delete(ownerKey(pod.owner));
      this.#active.delete(ownerKey(pod.owner));
    }
  }

  #beginHealing(pod: Replica | undefined): void {
    const workload = pod && this.#workloads.get(ownerKey(pod.owner));
    if (pod === undefined || workload === undefined) return;
    workload.healing ??= new Healing(this.#deps, workload.pods);
    this.#active.set(ownerKey(pod.owner), workload);
  }

  /** The workloads take turns, so the API server gets one request at a time. */
  protected startWork(term: Term): Disposable {
    return inBackground(async (signal) => {
      for (;;) {
        await pause(this.#deps.clock, ROUND_MS, signal);
        await this.#round(term, signal);
      }
    });
  }

  async #round(term: Term, signal: AbortSignal): Promise<void> {
    const { deadlines, corrections, obsoletePods } = this.#deps;
    for (const found of [deadlines(), corrections(), obsoletePods()])
      for (const uid of found.keys()) this.#beginHealing(this.pods.get(uid));
    for (const [key, workload] of this.#active) {
      if (workload.healing?.isOver()) {
        workload.healing = undefined;
        this.#active.delete(key);
        if (workload.pods.size === 0) this.#workloads.delete(key);
      }
      await workload.healing?.step(term, signal);
    }
  }
}

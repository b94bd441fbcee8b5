/** Judges each pod that the leader deletes, or that its rollout stops, by the state of the model when it decided. */
import { isDeepStrictEqual } from 'node:util';
import { ON_DELETE, RECREATE } from './leased-workload.ts';
import {
  endOf,
  isEstablished,
  isLeased,
  LAST_CALL_MS,
  latestValues,
  looksRevoked,
  type Pod,
  type Side,
  workingPods,
  works,
} from './side.ts';

/** A last pod whose lease only looks revoked stays until it has been unready for this long. */
const UNREADY_MS = 120_000;
/** No pod counts as failed until it has been unready for this long. */
const FAILED_MS = 60_000;
/** Within this time, the leader has checked each lease. */
const NOTICE_MS = 90_000;
/** Within this time, the leader has seen a pod's status. */
const WATCH_MS = 2_000;

interface Objection {
  readonly text: string;
  /** It counts only if the workload has no working pod after the stop. */
  readonly isForLastPod?: true;
}

export class StopJudge {
  readonly #side: Side;
  /** The pods of the previous second. */
  #pods: readonly Pod[];
  #deletions = 0;
  #patches = 0;
  /** The leader's last rollout, and what spoke against stopping each pod when it began. */
  #rollout: { template: Pod['template']; objections: Map<Pod, Objection | undefined> } | undefined;
  #values = '';
  #valuesChangedAt = 0;
  readonly #looksRevokedSince = new Map<Pod, number>();

  constructor(side: Side) {
    [this.#side, this.#pods] = [side, [...side.web.pods]];
  }

  /** Call this after a trouble, whose changes to the pods are not the leader's. */
  note(): void {
    this.#pods = [...this.#side.web.pods];
  }

  /** Call this once a second. Returns what is wrong, if anything is. */
  check(): string | undefined {
    const { world, web } = this.#side;
    if (world.denied[0]) return `the guard had to protect ${world.denied[0].name}`;
    this.#watchVault();
    if (world.patches.slice(this.#patches).includes('shop/web')) {
      const objections = new Map(this.#pods.map((pod) => [pod, this.#againstStop(pod)]));
      this.#rollout = { template: web.template, objections };
    }
    if (this.#rollout?.template !== web.template) this.#rollout = undefined;
    const deleted = world.deleted.slice(this.#deletions);
    for (const pod of this.#pods.filter((one) => !web.pods.includes(one))) {
      const [how, objection] = deleted.includes(pod)
        ? ['deleted', this.#againstDeletion(pod) ?? this.#againstStop(pod)]
        : ['stopped by a rollout', this.#rollout?.objections.get(pod)];
      if (objection && !(objection.isForLastPod && workingPods(this.#side).length > 0))
        return `${pod.name} was ${how}, although ${objection.text}`;
    }
    [this.#deletions, this.#patches] = [world.deleted.length, world.patches.length];
    this.#pods = [...web.pods];
    return undefined;
  }

  #watchVault(): void {
    const side = this.#side;
    const [now, values] = [side.world.clock.wallClock(), latestValues(side).join()];
    if (values !== this.#values) [this.#values, this.#valuesChangedAt] = [values, now];
    for (const pod of this.#pods)
      if (!this.#looksRevokedSince.has(pod) && looksRevoked(side, pod))
        this.#looksRevokedSince.set(pod, now);
  }

  #againstStop(pod: Pod): Objection | undefined {
    const side = this.#side;
    const { world, web } = side;
    const now = world.clock.wallClock();
    if (!works(side, pod)) return undefined;
    if (web.isOverQuota && (world.deleted.includes(pod) || stopsFirst(side)))
      return { text: 'the quota refuses its replacement' };
    if (this.#isImageSeenMissing() && (world.deleted.includes(pod) || stopsFirst(side)))
      return { text: "another pod had shown that its replacement can't pull the init image" };

    const ready = this.#pods.filter(({ state }) => state === 'ready');
    const isLast = ready.length <= Math.max(1, web.spec.maxUnavailable ?? 0);
    // A leader that has seen a change can also see what happened to the leases before that change.
    const revokedAt = this.#looksRevokedSince.get(pod) ?? Infinity;
    const isVisible = revokedAt <= Math.max(this.#valuesChangedAt, now - NOTICE_MS);
    const hasOtherCause = pod.init?.values !== this.#values;
    const hasTime = now < endOf(side, pod) - LAST_CALL_MS && this.#unreadyMs(pod) < UNREADY_MS;
    if (isLast && hasTime && (hasOtherCause ? isVisible : revokedAt <= now))
      return { text: 'it was the last pod, and its lease only looked revoked', isForLastPod: true };
    return undefined;
  }

  #againstDeletion(pod: Pod): Objection | undefined {
    const side = this.#side;
    const { spec, template } = side.web;
    const isCurrent = isDeepStrictEqual(pod.injected, side.world.installation.current);
    if (isCurrent && side.web.hasBrokenInit(pod))
      return { text: 'its replacement gets the same init container' };
    const isObsolete = !isCurrent && pod.init === undefined;
    const hasStarted = pod.init !== undefined || pod.missed === 'running';
    if (spec.spec === RECREATE.spec && spec.replicas === 1 && hasStarted)
      return { text: 'its app must never run twice' };
    const isDeferred = spec.spec === ON_DELETE.spec || (spec.kind !== 'Deployment' && !pod.missed);
    if (isDeferred && pod.template.release !== template.release)
      return { text: 'it comes back with another release' };
    if (pod.missed && works(side, pod) && isEstablished(side, this.#pods))
      return (
        this.#againstStop(pod) ?? {
          text: 'it was the last pod of an established workload',
          isForLastPod: true,
        }
      );
    if (pod.missed || isLeased(side, pod) || isObsolete) return undefined;
    if (works(side, pod) && this.#unreadyMs(pod) < FAILED_MS) return { text: 'it had not failed' };
    if (spec.spec === ON_DELETE.spec) return { text: 'its workload has OnDelete' };
    return pod.template === template ? { text: 'no other version has been rolled out' } : undefined;
  }

  #isImageSeenMissing(): boolean {
    const { workloads, installation, clock } = this.#side.world;
    const showsIt = (pod: Pod) =>
      pod.injected.image === installation.current.image &&
      pod.startedAt + WATCH_MS < clock.wallClock();
    return workloads.some(
      (one) =>
        one.spec.namespace === 'shop' &&
        one.pods.some((pod) => one.cannotPull(pod) && showsIt(pod)),
    );
  }

  #unreadyMs({ state, stateSince }: Pod): number {
    return state === 'ready' ? 0 : this.#side.world.clock.wallClock() - stateSince;
  }
}

function stopsFirst({ web: { spec } }: Side): boolean {
  return spec.kind !== 'Deployment' || spec.spec === RECREATE.spec || Boolean(spec.maxUnavailable);
}

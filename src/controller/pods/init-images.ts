/** Learns from the pods whether a new pod could run the image of our init container. */

import type { Clock } from '../../shared/base/clock.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import type { Injection, OurContainer } from '../../shared/kube/our-container.ts';
import { hasEnded, isServed, type PodEvent, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { Replica } from './replica.ts';
import type { StoredPod } from './stored-pod.ts';
import type { WatchedPod } from './watched-pod.ts';

/** A pod whose init image can't be pulled, or doesn't run. */
interface FailedPod extends OurContainer, Pick<PodFacts, 'uid' | 'namespace' | 'name'> {}

interface Pods {
  starting(): IteratorObject<WatchedPod>;
}

interface Policy {
  /** Returns what the namespace's new pods get, unless a pod of this age got the same. */
  injectionAfter(namespace: string, createdAt: number): Injection | undefined;
}

/** A CronJob may remove its stuck pod before it creates the next, and that repairs nothing. */
const REMEMBER_MS = 600_000;
const MAX_REMEMBERED = 50_000;
const MAX_IMAGES = 1_000;

export class InitImages {
  readonly #clock: Clock;
  readonly #pods: Pods;
  /** The images of the admission policy that have run in any pod. */
  readonly #working = new RecentMap<true>(MAX_IMAGES);
  /** When the newest pod was created in which the image has worked, by `keysOf`. */
  readonly #workedAt = new RecentMap<number>(MAX_REMEMBERED);
  /** Each namespace's newest pod that has stopped showing its failure, and until when it counts (ms, monotonic). */
  readonly #lastFailed = new RecentMap<{ pod: FailedPod; until: number }>(MAX_REMEMBERED);
  #isListing = false;

  constructor(clock: Clock, pods: Pods) {
    this.#clock = clock;
    this.#pods = pods;
  }

  /**
   * One pod can't show whether our image doesn't run, or its node or its own settings keep it from running. So the
   * `imageFault` `run` is removed if the image has worked in any pod. This yields the event, and once that is stored, the
   * earlier pods that it corrects.
   */
  *correct(event: PodEvent): Generator<PodEvent> {
    const isNews = event.kind === 'pod' && this.#learnFrom(event.facts);
    yield event.kind === 'pod' && this.#isCleared(event.facts) ? cleared(event.facts) : event;
    if (event.kind === 'sync-started') this.#isListing = true;
    if (event.kind === 'sync-finished') this.#isListing = false;
    // During a list, an event would say that a pod still exists, which only the list can know.
    if (this.#isListing || !(isNews || event.kind === 'sync-finished')) return;
    yield* this.#pods
      .starting()
      .filter((pod) => this.#isCleared(pod))
      .map(cleared);
  }

  changed(_pod: StoredPod, previous: StoredPod | undefined, facts: PodFacts): void {
    const { uid, namespace, ourContainer } = facts;
    if (previous) this.removed(previous);
    if (ourContainer?.imageFault) {
      if (!mayStillWork(facts)) this.#remember(facts);
    } else if (ourContainer && (isServed(facts) || facts.failure)) {
      if (this.#lastFailed.get(namespace)?.pod.uid === uid) this.#lastFailed.delete(namespace);
      for (const key of keysOf(namespace, ourContainer))
        this.#workedAt.set(key, Math.max(this.#workedAt.get(key) ?? 0, ourContainer.createdAt));
    }
  }

  removed({ starting }: StoredPod): void {
    if (starting && mayStillWork(starting)) this.#remember(starting);
  }

  /** Returns the name of a pod that has failed with the image that this pod's replacement would get, unless a later pod works. */
  findFailedPod(
    { owner: { namespace }, hasOnlyRealSecrets }: Replica,
    declaredImage: string | undefined,
    policy: Policy,
  ): string | false {
    if (hasOnlyRealSecrets) return false;
    const workedAt = this.#workedAt.get(`${namespace} ${declaredImage ?? ''}`) ?? 0;
    const isLikeReplacement = (pod: FailedPod) =>
      declaredImage ? pod.image === declaredImage : pod.isInjected && !this.#isFormer(pod, policy);
    const neighbours = this.#pods.starting().filter((pod) => pod.namespace === namespace);
    const failing = [...neighbours].filter(mayStillWork).flatMap((pod) => asFailed(pod) ?? []);
    const last = this.#lastFailed.get(namespace);
    const recent = last && this.#clock.now() < last.until ? [last.pod] : [];
    const failed = [...failing, ...recent].find(
      (pod) => pod.createdAt >= workedAt && isLikeReplacement(pod),
    );
    return failed?.name ?? false;
  }

  /** A webhook may have changed the image's registry or digest, unless a pod has run the policy's image as it is. */
  #isFormer({ namespace, createdAt, image }: FailedPod, policy: Policy): boolean {
    const current = policy.injectionAfter(namespace, createdAt)?.image;
    if (current === undefined || current === image) return false;
    const nameAndTag = current.replace(/^.*\//, '');
    return !image.includes(nameAndTag) || this.#workedAt.has(`${namespace} ${current}`);
  }

  #remember(facts: PodFacts): void {
    const pod = asFailed(facts);
    if (pod && pod.createdAt >= (this.#lastFailed.get(pod.namespace)?.pod.createdAt ?? 0))
      this.#lastFailed.set(pod.namespace, { pod, until: this.#clock.now() + REMEMBER_MS });
  }

  /** Returns whether the pod is the first in which its image works. A pod's own container could run another program. */
  #learnFrom(pod: PodFacts): boolean {
    const hasReported = pod.failure && pod.failure.reason !== 'out-of-memory';
    if (!pod.ourContainer?.isInjected || !(isServed(pod) || hasReported)) return false;
    const isNews = !this.#working.has(pod.ourContainer.image);
    if (isNews) this.#working.set(pod.ourContainer.image, true);
    return isNews;
  }

  #isCleared({ ourContainer }: PodFacts): boolean {
    return ourContainer?.imageFault === 'run' && this.#working.has(ourContainer.image);
  }
}

function asFailed({ uid, namespace, name, ourContainer }: PodFacts): FailedPod | undefined {
  return ourContainer?.imageFault && { ...ourContainer, uid, namespace, name };
}

/** Whether the pod can yet show that its image works again. */
function mayStillWork(pod: PodFacts): boolean {
  return !pod.deleting && !hasEnded(pod);
}

function cleared(pod: WatchedPod): PodEvent {
  const { ourContainer, replica } = pod;
  const facts: WatchedPod = {
    ...pod,
    ...(ourContainer && { ourContainer: { ...ourContainer, imageFault: undefined } }),
    replica: replica && { ...replica, hasBadInitImage: false },
  };
  return { kind: 'pod', facts };
}

/** The key without an image stands for whichever image the admission policy adds. */
function keysOf(namespace: string, { image, isInjected }: OurContainer): string[] {
  return [`${namespace} ${image}`, ...(isInjected ? [`${namespace} `] : [])];
}

import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import { isServed, type PodEvent, type PodFacts } from '../../shared/kube/pod-facts.ts';
import { Relist } from '../../shared/kube/relist.ts';
import type { Replica } from './replica.ts';

const MAX_IMAGES = 1_000;

/**
 * One pod can't show whether our image doesn't run, or its node or its own settings keep it from running. This stands
 * between the pod watch and its readers, and removes the `imageFault` `run` if the image has worked in any pod.
 */
export class WorkingImages {
  readonly #working = new RecentMap<true>(MAX_IMAGES);
  /** The pods that were passed on with that fault, by UID. */
  readonly #suspects = new Map<string, PodFacts>();
  readonly #relist = new Relist(this.#suspects);
  #isListing = false;

  /** Returns the event, and then any earlier pods that it corrects. */
  correct(event: PodEvent): PodEvent[] {
    const isNews = event.kind === 'pod' && this.#learnFrom(event.facts);
    const corrected = event.kind === 'pod' ? this.#correctPod(event.facts) : event;
    for (const uid of this.#relist.take(event)) this.#suspects.delete(uid);
    if (event.kind === 'sync-started') this.#isListing = true;
    if (event.kind === 'sync-finished') this.#isListing = false;
    // During a list, an event would tell the readers that a pod still exists, which only the list can know.
    if (this.#isListing || !(isNews || event.kind === 'sync-finished')) return [corrected];
    const cleared = [...this.#suspects.values()].filter((pod) => this.#hasWorkingImage(pod));
    return [corrected, ...cleared.map((pod) => this.#correctPod(pod))];
  }

  /** Returns whether the pod is the first in which its image works. A pod's own container could run another program. */
  #learnFrom(pod: PodFacts): boolean {
    const hasReported = pod.failure && pod.failure.reason !== 'out-of-memory';
    if (!pod.ourContainer?.isInjected || !(isServed(pod) || hasReported)) return false;
    const isNews = !this.#hasWorkingImage(pod);
    if (isNews) this.#working.set(pod.ourContainer.image, true);
    return isNews;
  }

  #correctPod(facts: PodFacts): PodEvent {
    const { uid, ourContainer } = facts;
    this.#suspects.delete(uid);
    if (ourContainer?.imageFault !== 'run') return { kind: 'pod', facts };
    if (this.#hasWorkingImage(facts)) return { kind: 'pod', facts: withoutImageFault(facts) };
    this.#suspects.set(uid, facts);
    return { kind: 'pod', facts };
  }

  #hasWorkingImage({ ourContainer }: PodFacts): boolean {
    return this.#working.get(ourContainer?.image ?? '') === true;
  }
}

/** The watch has also copied the fault into the pod's `rollout` and `replica`, which are one object if it has both. */
function withoutImageFault(pod: PodFacts & { rollout?: Replica; replica?: Replica }): typeof pod {
  const { ourContainer, rollout, replica } = pod;
  const copy = rollout ?? replica;
  const cleared = copy && { ...copy, hasBadInitImage: false };
  return {
    ...pod,
    ...(ourContainer && { ourContainer: { ...ourContainer, imageFault: undefined } }),
    ...(rollout && cleared && { rollout: cleared }),
    ...(replica && cleared && { replica: cleared }),
  };
}

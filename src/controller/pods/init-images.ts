/** Learns from a namespace's pods whether a new pod could run the image of our init container. */

import type { Clock } from '../../shared/base/clock.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import type { Injection, OurContainer } from '../../shared/kube/our-container.ts';
import { hasEnded, isServed, type PodEvent, type PodFacts } from '../../shared/kube/pod-facts.ts';
import { Relist } from '../../shared/kube/relist.ts';
import type { Replica } from './replica.ts';

/** A pod whose init image can't be pulled, or doesn't run. */
interface FailedPod extends OurContainer, Pick<PodFacts, 'uid' | 'namespace' | 'name'> {}

interface Injections {
  injectionAfter(namespace: string, createdAt: number): Injection | undefined;
}

/** A CronJob may remove its stuck pod before it creates the next, and that repairs nothing. */
const REMEMBER_MS = 600_000;
const MAX_REMEMBERED = 50_000;

/** Every controller follows the pods, so that a new leader knows of a failed pod that has just gone. */
export class InitImages {
  readonly #clock: Clock;
  readonly #obsolete: Injections;
  readonly #failed = new Map<string, FailedPod>();
  readonly #relist = new Relist(this.#failed);
  readonly #failedByNamespace = new Map<string, Set<FailedPod>>();
  /** Each namespace's newest pod that has stopped showing its failure, and until when it counts (ms, monotonic). */
  readonly #lastFailed = new RecentMap<{ pod: FailedPod; until: number }>(MAX_REMEMBERED);
  /** When the newest pod was created in which the image has worked, by `keysOf`. */
  readonly #workedAt = new RecentMap<number>(MAX_REMEMBERED);

  constructor(clock: Clock, obsolete: Injections) {
    this.#clock = clock;
    this.#obsolete = obsolete;
  }

  take(event: PodEvent): void {
    if (event.kind === 'pod') this.#see(event.facts);
    for (const uid of this.#relist.take(event)) this.#forget(uid);
  }

  /** Returns the name of a pod that has failed with the image that this pod's replacement would get, unless a later pod works. */
  findFailedPod(
    { owner: { namespace }, hasOnlyRealSecrets }: Replica,
    workload: { readonly declaredInitImage?: string | undefined } | undefined,
  ): string | false {
    if (hasOnlyRealSecrets) return false;
    const declared = workload?.declaredInitImage;
    const workedAt = this.#workedAt.get(`${namespace} ${declared ?? ''}`) ?? 0;
    const isLikeReplacement = (pod: FailedPod) =>
      declared ? pod.image === declared : pod.isInjected && !this.#hasFormerImage(pod);
    const last = this.#lastFailed.get(namespace);
    const recent = last && this.#clock.now() < last.until ? [last.pod] : [];
    const failed = [...(this.#failedByNamespace.get(namespace) ?? []), ...recent].find(
      (pod) => pod.createdAt >= workedAt && isLikeReplacement(pod),
    );
    return failed?.name ?? false;
  }

  /** A webhook may have changed the image's registry or digest, unless a pod has run the policy's image as it is. */
  #hasFormerImage({ namespace, createdAt, image }: FailedPod): boolean {
    const current = this.#obsolete.injectionAfter(namespace, createdAt)?.image;
    if (current === undefined || current === image) return false;
    const nameAndTag = current.replace(/^.*\//, '');
    return !image.includes(nameAndTag) || this.#workedAt.has(`${namespace} ${current}`);
  }

  #see(facts: PodFacts): void {
    const { uid, namespace, name, ourContainer } = facts;
    this.#forget(uid);
    if (ourContainer?.imageFault) {
      const pod = { ...ourContainer, uid, namespace, name };
      this.#failed.set(uid, pod);
      this.#failedByNamespace.set(
        namespace,
        (this.#failedByNamespace.get(namespace) ?? new Set()).add(pod),
      );
      // Such a pod will never show that the image works again.
      if (facts.deleting || hasEnded(facts)) this.#forget(uid);
    } else if (ourContainer && (isServed(facts) || facts.failure)) {
      if (this.#lastFailed.get(namespace)?.pod.uid === uid) this.#lastFailed.delete(namespace);
      for (const key of keysOf(namespace, ourContainer))
        this.#workedAt.set(key, Math.max(this.#workedAt.get(key) ?? 0, ourContainer.createdAt));
    }
  }

  #forget(uid: string): void {
    const pod = this.#failed.get(uid);
    if (pod === undefined) return;
    const { namespace } = pod;
    const neighbours = this.#failedByNamespace.get(namespace);
    this.#failed.delete(uid);
    neighbours?.delete(pod);
    if (neighbours?.size === 0) this.#failedByNamespace.delete(namespace);
    if (pod.createdAt >= (this.#lastFailed.get(namespace)?.pod.createdAt ?? 0))
      this.#lastFailed.set(namespace, { pod, until: this.#clock.now() + REMEMBER_MS });
  }
}

/** The key without an image stands for whichever image the admission policy adds. */
function keysOf(namespace: string, { image, isInjected }: OurContainer): string[] {
  return [`${namespace} ${image}`, ...(isInjected ? [`${namespace} `] : [])];
}

/**
 * A pod keeps the image and the Vault address that the admission policy gave it. It is *obsolete* if its app has never
 * started, our container is failing, and the policy would give a new pod something else. A rollback leaves such pods behind.
 */

import { Sleeper } from '../../../shared/base/background.ts';
import { type Clock, pause } from '../../../shared/base/clock.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { displayAddress, type Injection } from '../../../shared/kube/our-container.ts';
import { hasEnded, isServed, type PodFacts } from '../../../shared/kube/pod-facts.ts';
import { POLICY_LOADING_MS, type PolicyProbe } from '../../../shared/kube/policy-probe.ts';
import type { DeliveryController } from '../../delivery/delivery-controller.ts';
import type { Ineligible } from '../../delivery/eligibility.ts';
import type { PodStore } from '../../pods/store.ts';
import type { StoredPod } from '../../pods/stored-pod.ts';
import { adviseOn } from '../report/healing.ts';

export type Injections = Pick<PolicyProbe, 'injectionFor'>;

interface ObsoletePodsDeps {
  readonly clock: Clock;
  readonly policy: Injections;
  readonly pods: PodStore;
  readonly delivery: Pick<DeliveryController, 'noteObsolete'>;
  readonly settings: { readonly healing: { readonly enabled: boolean } };
}

/** A series of equal answers about one namespace. Times are in milliseconds since the Unix epoch. */
interface Answer {
  readonly injection: Injection;
  readonly since: number;
  /** What the failing pods had when the series began, by `keyOf`. */
  readonly seen: ReadonlySet<string>;
  readonly askedAt: number;
}

const ROUND_MS = 5_000;
/** During an outage of Vault, every namespace may have a failing pod. */
const BETWEEN_PROBES_MS = 100;
/** A container that has run for this long without its secrets is failing, even if it has yet to say so. */
const FAILING_AFTER_MS = 60_000;
/** This is longer than a policy takes to load, so that the replacement of an obsolete pod is too new to be obsolete itself. */
const SETTLE_MS = POLICY_LOADING_MS + 4_000;
/** A replacement fails within this time, if it fails like its predecessor. */
const REMEMBER_MS = 30 * 60_000;

/** The leader asks the admission policy about the pods that wait for an injected container, and fail. */
export class ObsoletePods {
  readonly #deps: ObsoletePodsDeps;
  readonly #sleeper: Sleeper;
  readonly #found = new Map<string, Ineligible>();
  readonly #answers = new Map<string, Answer>();

  constructor(deps: ObsoletePodsDeps) {
    this.#deps = deps;
    this.#sleeper = new Sleeper(deps.clock);
    deps.pods.listen(this);
  }

  /** By UID. Empty on a standby. */
  found(): ReadonlyMap<string, Ineligible> {
    return this.#found;
  }

  /**
   * Returns what the namespace's new pods get, unless the pod was created under that very policy. A webhook may change the
   * image of every pod, as for a mirror of the registry, and a replacement must not be replaced in turn.
   */
  injectionAfter(namespace: string, createdAt: number): Injection | undefined {
    const answer = this.#answers.get(namespace);
    if (answer === undefined || answer.askedAt < answer.since + SETTLE_MS) return undefined;
    return createdAt <= answer.since + POLICY_LOADING_MS ? answer.injection : undefined;
  }

  changed({ uid, starting }: StoredPod): void {
    if (starting && waitsForInjected(starting)) this.#sleeper.wake();
    else this.#found.delete(uid);
  }

  removed({ uid }: StoredPod): void {
    this.#found.delete(uid);
  }

  async run(signal: AbortSignal): Promise<never> {
    const { clock, pods } = this.#deps;
    signal.addEventListener('abort', () => this.#found.clear());
    for (;;) {
      if (!pods.starting().some(waitsForInjected)) await this.#sleeper.until(Infinity, signal);
      await pause(clock, ROUND_MS, signal);
      await this.#round(signal);
    }
  }

  async #round(signal: AbortSignal): Promise<void> {
    const { clock, policy } = this.#deps;
    const now = clock.wallClock();
    for (const [namespace, { askedAt }] of this.#answers)
      if (askedAt + REMEMBER_MS < now) this.#answers.delete(namespace);
    // A container that keeps crashing looks healthy for a moment at each start.
    const failing = this.#deps.pods
      .starting()
      .filter(waitsForInjected)
      .filter((pod) => this.#found.has(pod.uid) || isFailing(pod, now));
    for (const [namespace, pods] of Map.groupBy(failing, (pod) => pod.namespace)) {
      const injection = await policy.injectionFor(namespace);
      signal.throwIfAborted();
      if (injection) this.#noteAnswer(namespace, injection, pods);
      else this.#answers.delete(namespace);
      for (const { uid } of pods) this.#judge(uid);
      await pause(clock, BETWEEN_PROBES_MS, signal);
    }
  }

  /** A pod with settings that are new to us shows that the policy may have changed, and changed back, between two answers. */
  #noteAnswer(namespace: string, injection: Injection, pods: readonly PodFacts[]): void {
    const earlier = this.#answers.get(namespace);
    const now = this.#deps.clock.wallClock();
    const seen = new Set(pods.map(({ ourContainer }) => keyOf(ourContainer)));
    seen.delete(keyOf(injection));
    const goesOn =
      earlier && keyOf(earlier.injection) === keyOf(injection) && seen.isSubsetOf(earlier.seen);
    const series = goesOn ? earlier : { injection, since: now, seen };
    this.#answers.set(namespace, { ...series, askedAt: now });
  }

  #judge(uid: string): void {
    const { pods, delivery, settings } = this.#deps;
    const { starting: pod, replica } = pods.get(uid) ?? {};
    if (!pod || !waitsForInjected(pod)) return;
    const { namespace, ourContainer } = pod;
    const current = this.injectionAfter(namespace, ourContainer?.createdAt ?? 0);
    const earlier = this.#found.get(uid);
    const why = current && (earlier ?? whyObsolete(pod, current));
    if (why) this.#found.set(uid, why);
    else this.#found.delete(uid);
    // The pod's first warning is written before its workload has had a turn.
    if (why && !earlier && replica && settings.healing.enabled) adviseOn(pods, replica);
    if (why ?? earlier) delivery.noteObsolete(uid, why);
  }
}

/** Compares one pod with the policy at one moment. Returns undefined if the pod isn't obsolete, or if that is unknown. */
export async function findObsolescence(
  pod: PodFacts,
  policy: Injections,
  now: number,
): Promise<Ineligible | undefined> {
  if (!waitsForInjected(pod) || !isFailing(pod, now)) return undefined;
  const injection = await policy.injectionFor(pod.namespace);
  return injection && whyObsolete(pod, injection);
}

function waitsForInjected(pod: PodFacts): boolean {
  const { isInjected, blocksApp } = pod.ourContainer ?? {};
  return Boolean(isInjected && blocksApp) && !pod.deleting && !hasEnded(pod) && !isServed(pod);
}

function isFailing({ ourContainer, initState }: PodFacts, now: number): boolean {
  if (ourContainer?.imageFault || initState.kind === 'ended') return true;
  if (initState.kind !== 'running')
    return initState.kind === 'waiting' && initState.hasRun === true;
  const { start, startedAt = now } = initState;
  return start.restartCount > 0 || startedAt + FAILING_AFTER_MS <= now;
}

/** Every upgrade changes the image, so another image counts only if the pod's own is the problem. */
function whyObsolete({ ourContainer }: PodFacts, current: Injection): Ineligible | undefined {
  const { image = '', address = current.address, imageFault } = ourContainer ?? {};
  const obsolete = (setting: string, had: string, has: string): Ineligible => ({
    kind: 'ineligible',
    reason: 'init-container-obsolete',
    detail: `the ${setting} ${had}, but the admission policy now sets ${has}`,
  });
  if (imageFault && image !== current.image)
    return obsolete('image', sanitize(image), sanitize(current.image));
  if (address === current.address) return undefined;
  return obsolete('Vault address', displayAddress(address), displayAddress(current.address));
}

function keyOf({ image, address }: { image?: string; address?: string | undefined } = {}): string {
  return `${image} ${address}`;
}

import type { Clock } from '../base/clock.ts';
import { isNewerVersion } from './lease-api.ts';
import { type Collection, listPage, type Query } from './list-watch.ts';
import type { PodEvent, PodFacts } from './pod-facts.ts';

/** The pods that may be waiting for a push. Unlike all pending pods, they are bounded by the nodes' capacity. */
const STARTING = 'status.phase=Pending,status.podIP!=';

/** Whether the event shows a pod that matches `STARTING`. */
function isStarting(event: PodEvent): boolean {
  return event.kind === 'pod' && event.facts.phase === 'Pending' && event.facts.ips.length > 0;
}

/** Remembering more pods than this for the sake of a late watch costs more than listing all pods again. */
const MAX_REMEMBERED = 10_000;

interface CatchUpDeps {
  readonly clock: Clock;
  readonly pods: Collection<PodFacts>;
  /** The same pods in one namespace. Only at that path does the API server find a pod by its name without a scan. */
  readonly podsIn: (namespace: string) => Collection<PodFacts>;
  readonly pageLimit: string;
  /** The watch has reported all changes up to this resource version. */
  readonly position: () => string;
  readonly emit: (event: PodEvent) => void;
  readonly signal: AbortSignal;
}

type PodName = Pick<PodFacts, 'namespace' | 'name'>;

/** Reports the starting pods from lists while a watch is behind, and knows which of its late events those have outdated. */
export class CatchUp {
  readonly #deps: CatchUpDeps;
  /** The pods that were last reported as starting, by UID. */
  readonly #starting = new Map<string, PodName>();
  /** The resource version as of which a list has reported each pod, or its deletion, by UID. */
  readonly #listedAt = new Map<string, string>();
  /** The version of the last complete list of starting pods. */
  #completeAt = '0';
  /** The newest version in `#listedAt`. */
  #newest = '0';

  constructor(deps: CatchUpDeps) {
    this.#deps = deps;
  }

  /** Whether the watch has missed so many pods that it should be given up. */
  get isTooFarAhead(): boolean {
    return this.#listedAt.size - this.#starting.size > MAX_REMEMBERED;
  }

  /** Call this for every event that is reported. */
  note(event: PodEvent): void {
    if (event.kind === 'gone') this.#starting.delete(event.uid);
    if (event.kind !== 'pod') return;
    const { uid, namespace, name } = event.facts;
    if (isStarting(event)) this.#starting.set(uid, { namespace, name });
    else this.#starting.delete(uid);
  }

  /** Call this when the watch has moved on, after its event has been handled. */
  forgetIfOvertaken(): void {
    if (this.#listedAt.size > 0 && !this.#isAheadOfWatch(this.#newest)) this.#listedAt.clear();
  }

  /** Whether a list has already shown what became of the pod at this version, or later. */
  isOutdated(event: PodEvent, version: string): boolean {
    if (event.kind !== 'pod' && event.kind !== 'gone') return false;
    const uid = event.kind === 'pod' ? event.facts.uid : event.uid;
    if (!isNewerVersion(version, this.#listedAt.get(uid) ?? '0')) return true;
    // A starting pod that the list didn't have was no longer starting by then, and its IP may belong to another pod.
    return isStarting(event) && !isNewerVersion(version, this.#completeAt);
  }

  /**
   * Reports the pods that are starting, and what has become of those that were.
   * @returns how long the list took (ms), without the lookups, of which each pod needs only one
   * @throws KubeError; the signal's reason
   */
  async run(): Promise<number> {
    const { clock } = this.#deps;
    const startedAt = clock.now();
    const departed = await this.#listStarting();
    const listMs = clock.now() - startedAt;
    await this.#lookUp(departed);
    return listMs;
  }

  /** Returns the pods that are no longer starting, by UID. */
  async #listStarting(): Promise<Map<string, PodName>> {
    const listed = new Set<string>();
    let place: Query = {};
    for (;;) {
      const query = { fieldSelector: STARTING, limit: this.#deps.pageLimit, ...place };
      const { pods, version, continueToken } = await this.#readPage(this.#deps.pods, query);
      if (!this.#isAheadOfWatch(version)) return new Map();
      for (const facts of pods) {
        listed.add(facts.uid);
        this.#report(facts.uid, facts, version);
      }
      if (continueToken === undefined) {
        this.#completeAt = version;
        return new Map([...this.#starting].filter(([uid]) => !listed.has(uid)));
      }
      place = { continue: continueToken };
    }
  }

  /** Each pod has started, failed or been deleted. A guess could destroy a secret_id that is in use, or push another. */
  async #lookUp(pods: ReadonlyMap<string, PodName>): Promise<void> {
    for (const [uid, { namespace, name }] of pods) {
      if (!this.#starting.has(uid)) continue;
      // The controllers have the permission to list pods, but not to get one.
      const query = { fieldSelector: `metadata.name=${name}` };
      const found = await this.#readPage(this.#deps.podsIn(namespace), query);
      const facts = found.pods.find((pod) => pod.uid === uid);
      if (this.#isAheadOfWatch(found.version)) this.#report(uid, facts, found.version);
    }
  }

  /** A page's version is known only at its end, so its pods have to wait for that. */
  async #readPage(collection: Collection<PodFacts>, query: Query) {
    const pods: PodFacts[] = [];
    const page = await listPage(collection, query, (pod) => pods.push(pod), this.#deps.signal);
    return { ...page, pods };
  }

  /** @param facts undefined if the pod no longer exists */
  #report(uid: string, facts: PodFacts | undefined, version: string): void {
    const event: PodEvent = facts ? { kind: 'pod', facts } : { kind: 'gone', uid };
    if (this.isOutdated(event, version)) return;
    this.#listedAt.set(uid, version);
    if (isNewerVersion(version, this.#newest)) this.#newest = version;
    this.#deps.emit(event);
  }

  #isAheadOfWatch(version: string): boolean {
    return isNewerVersion(version, this.#deps.position());
  }
}

/** Learns from the pods that start whether Vault accepts the service account token that a new pod would get. */

import type { Clock } from '../../shared/base/clock.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import { hasEnded, isServed, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { DeliveryReport } from '../delivery/reporters/delivery-report.ts';
import type { Replica } from './replica.ts';
import type { StoredPod } from './stored-pod.ts';

interface Pods {
  get(uid: string): StoredPod | undefined;
}

const ALL_NAMESPACES = '*';
const MAX_REMEMBERED = 10_000;

/**
 * Only a refusal that would meet every pod counts, such as an unknown signing key. A pod that declares its own init
 * container can report anything, so it holds up only its own namespace. Times are in milliseconds since the Unix epoch.
 */
export class Logins {
  readonly #clock: Clock;
  readonly #pods: Pods;
  /** The UIDs of the pods that can't start without a login. A restarted sidecar can go on with its old token. */
  readonly #mustLogIn = new Set<string>();
  /** By `NAMESPACE LOGIN`. */
  readonly #refusedAt = new RecentMap<number>(MAX_REMEMBERED);
  /** By login. */
  readonly #acceptedAt = new RecentMap<number>(MAX_REMEMBERED);

  constructor(clock: Clock, pods: Pods) {
    this.#clock = clock;
    this.#pods = pods;
  }

  changed(_pod: StoredPod, _previous: StoredPod | undefined, facts: PodFacts): void {
    const { uid, ourContainer, initState, failure } = facts;
    if (ourContainer?.login === undefined) return;
    const { login, createdAt, blocksApp } = ourContainer;
    const now = this.#clock.wallClock();
    if (isServed(facts) || (initState.kind === 'running' && initState.sidecarStarted)) {
      // Of a login that this controller hasn't followed, it knows only the earliest possible time.
      raise(this.#acceptedAt, login, this.#mustLogIn.delete(uid) ? now : createdAt);
      return;
    }
    if (blocksApp) this.#mustLogIn.add(uid);
    if (failure?.cause === 'untrusted-token')
      this.#noteRefusal(facts, hasEnded(facts) || facts.deleting ? createdAt : now);
  }

  removed({ uid }: StoredPod): void {
    this.#mustLogIn.delete(uid);
  }

  /** A pod that waits for a push keeps running after a refusal, so only its answer to the leader shows that. */
  takeReport(report: DeliveryReport): void {
    if (report.kind !== 'push-failed' || report.symptom.reason !== 'login-refused') return;
    const pod = this.#pods.get(report.pod.uid)?.starting;
    if (pod && report.symptom.cause === 'untrusted-token')
      this.#noteRefusal(pod, this.#clock.wallClock());
  }

  /** Whether the latest evidence says that this pod's replacement couldn't log in. */
  isRefused({ owner, login }: Replica): boolean {
    if (login === undefined) return false;
    const acceptedAt = this.#acceptedAt.get(login) ?? 0;
    return [owner.namespace, ALL_NAMESPACES].some(
      (scope) => (this.#refusedAt.get(`${scope} ${login}`) ?? 0) > acceptedAt,
    );
  }

  #noteRefusal({ uid, namespace, ourContainer }: PodFacts, at: number): void {
    if (ourContainer?.login === undefined) return;
    this.#mustLogIn.add(uid);
    const scope = ourContainer.isInjected ? ALL_NAMESPACES : namespace;
    raise(this.#refusedAt, `${scope} ${ourContainer.login}`, at);
  }
}

function raise(times: RecentMap<number>, key: string, at: number): void {
  if (at > (times.get(key) ?? 0)) times.set(key, at);
}

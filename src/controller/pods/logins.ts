/** Learns from the pods that start whether Vault accepts the service account token that a new pod would get. */

import type { Clock } from '../../shared/base/clock.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import type { OurContainer } from '../../shared/kube/our-container.ts';
import { hasEnded, isServed, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { DeliveryReport } from '../delivery/reporters/delivery-report.ts';
import type { Replica } from './replica.ts';
import type { StoredPod } from './stored-pod.ts';

interface Pods {
  get(uid: string): StoredPod | undefined;
}

interface Refusal {
  readonly namespace: string;
  readonly at: number;
}

const MAX_REMEMBERED = 10_000;
/** For this long, the refusals of a namespace that has been contradicted count only there. */
const DOUBT_MS = 24 * 3_600_000;

/**
 * Only a refusal that would meet every pod counts, such as an unknown signing key. A tenant can forge that. So a pod that
 * declares its own init container speaks only for its namespace, and a namespace can't go on holding up the others once
 * one of them has logged in. Times are in milliseconds since the Unix epoch.
 */
export class Logins {
  readonly #clock: Clock;
  readonly #pods: Pods;
  /** The UIDs of the pods that can't start without a login. A restarted sidecar can go on with its old token. */
  readonly #mustLogIn = new Set<string>();
  /** What holds for one namespace, by `NAMESPACE LOGIN`. */
  readonly #refusedAt = new RecentMap<number>(MAX_REMEMBERED);
  readonly #acceptedAt = new RecentMap<number>(MAX_REMEMBERED);
  /** What holds for all namespaces, by login. */
  readonly #lastRefusal = new RecentMap<Refusal>(MAX_REMEMBERED);
  readonly #lastAcceptedAt = new RecentMap<number>(MAX_REMEMBERED);
  /** These two are by namespace. */
  readonly #contradictedAt = new RecentMap<number>(MAX_REMEMBERED);
  readonly #injectedLogin = new RecentMap<string>(MAX_REMEMBERED);

  constructor(clock: Clock, pods: Pods) {
    this.#clock = clock;
    this.#pods = pods;
  }

  changed(_pod: StoredPod, _previous: StoredPod | undefined, facts: PodFacts): void {
    const { uid, namespace, ourContainer, initState, failure } = facts;
    if (ourContainer?.login === undefined) return;
    const { login, createdAt, blocksApp, isInjected } = ourContainer;
    if (isInjected && this.#injectedLogin.get(namespace) !== login)
      this.#injectedLogin.set(namespace, login);
    const now = this.#clock.wallClock();
    if (isServed(facts) || (initState.kind === 'running' && initState.sidecarStarted)) {
      // Of a login that this controller hasn't followed, it knows only the earliest possible time.
      this.#noteAcceptance(namespace, ourContainer, this.#mustLogIn.delete(uid) ? now : createdAt);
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
  isRefused({ owner: { namespace }, login: own, missed }: Replica): boolean {
    const login = missed ? this.#injectedLogin.get(namespace) : own;
    if (login === undefined) return false;
    const key = `${namespace} ${login}`;
    const refusedAt = Math.max(
      this.#refusedAt.get(key) ?? 0,
      this.#lastRefusal.get(login)?.at ?? 0,
    );
    return (
      refusedAt > Math.max(this.#acceptedAt.get(key) ?? 0, this.#lastAcceptedAt.get(login) ?? 0)
    );
  }

  #noteAcceptance(namespace: string, { login = '', isInjected }: OurContainer, at: number): void {
    if (!isInjected) return raise(this.#acceptedAt, `${namespace} ${login}`, at);
    raise(this.#lastAcceptedAt, login, at);
    const refusal = this.#lastRefusal.get(login);
    if (refusal === undefined || refusal.at > at) return;
    this.#lastRefusal.delete(login);
    if (refusal.namespace !== namespace) this.#contradictedAt.set(refusal.namespace, at);
  }

  #noteRefusal({ uid, namespace, ourContainer }: PodFacts, at: number): void {
    if (ourContainer?.login === undefined) return;
    const { login, isInjected } = ourContainer;
    this.#mustLogIn.add(uid);
    raise(this.#refusedAt, `${namespace} ${login}`, at);
    const isTrusted = isInjected && (this.#contradictedAt.get(namespace) ?? 0) + DOUBT_MS <= at;
    if (isTrusted && at > (this.#lastRefusal.get(login)?.at ?? 0))
      this.#lastRefusal.set(login, { namespace, at });
  }
}

function raise(times: RecentMap<number>, key: string, at: number): void {
  if (at > (times.get(key) ?? 0)) times.set(key, at);
}

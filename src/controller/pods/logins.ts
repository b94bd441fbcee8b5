/** Learns from the pods that start whether Vault accepts the service account token that a new pod would get. */

import type { Clock } from '../../shared/base/clock.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import { hasEnded, isServed, type PodEvent, type PodFacts } from '../../shared/kube/pod-facts.ts';
import { Relist } from '../../shared/kube/relist.ts';
import type { DeliveryReport } from '../delivery/reporters/delivery-report.ts';
import type { Replica } from './replica.ts';

/** A pod whose init container has yet to succeed. */
interface Attempt {
  readonly login: string;
  /** The pods for which its refusal counts: those of its namespace, or all. */
  readonly scope: string;
  /** Otherwise, its start proves nothing, because a restarted sidecar can go on with its old token. */
  needsLogin: boolean;
}

const ALL_NAMESPACES = '*';
const MAX_REMEMBERED = 10_000;

/**
 * Only a refusal that would meet every pod counts, such as an unknown signing key. A pod that declares its own init
 * container can report anything, so it holds up only its own namespace. Times are in milliseconds since the Unix epoch.
 */
export class Logins {
  readonly #clock: Clock;
  /** By UID. */
  readonly #attempts = new Map<string, Attempt>();
  readonly #relist = new Relist(this.#attempts);
  /** By `SCOPE LOGIN`. */
  readonly #refusedAt = new RecentMap<number>(MAX_REMEMBERED);
  /** By login. */
  readonly #acceptedAt = new RecentMap<number>(MAX_REMEMBERED);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  take(event: PodEvent): void {
    if (event.kind === 'pod') this.#see(event.facts);
    for (const uid of this.#relist.take(event)) this.#attempts.delete(uid);
  }

  /** A pod that waits for a push keeps running after a refusal, so only its answer to the leader shows that. */
  takeReport(report: DeliveryReport): void {
    if (report.kind !== 'push-failed' || report.symptom.reason !== 'login-refused') return;
    const attempt = this.#attempts.get(report.pod.uid);
    if (attempt && report.symptom.cause === 'untrusted-token')
      this.#noteRefusal(attempt, this.#clock.wallClock());
  }

  /** Whether the latest evidence says that this pod's replacement couldn't log in. */
  isRefused({ owner, login }: Replica): boolean {
    if (login === undefined) return false;
    const acceptedAt = this.#acceptedAt.get(login) ?? 0;
    return [owner.namespace, ALL_NAMESPACES].some(
      (scope) => (this.#refusedAt.get(`${scope} ${login}`) ?? 0) > acceptedAt,
    );
  }

  #see(facts: PodFacts): void {
    const { uid, namespace, ourContainer, initState, failure } = facts;
    if (ourContainer?.login === undefined) return;
    const { login, createdAt, isInjected, blocksApp } = ourContainer;
    const now = this.#clock.wallClock();
    const earlier = this.#attempts.get(uid);
    this.#attempts.delete(uid);
    if (isServed(facts) || (initState.kind === 'running' && initState.sidecarStarted)) {
      // Of a login that this controller hasn't followed, it knows only the earliest possible time.
      raise(this.#acceptedAt, login, earlier?.needsLogin ? now : createdAt);
      return;
    }
    const scope = isInjected ? ALL_NAMESPACES : namespace;
    const attempt = { login, scope, needsLogin: blocksApp || earlier?.needsLogin === true };
    const mayRetry = !(hasEnded(facts) || facts.deleting);
    if (mayRetry) this.#attempts.set(uid, attempt);
    if (failure?.cause === 'untrusted-token')
      this.#noteRefusal(attempt, mayRetry ? now : createdAt);
  }

  #noteRefusal(attempt: Attempt, at: number): void {
    attempt.needsLogin = true;
    raise(this.#refusedAt, `${attempt.scope} ${attempt.login}`, at);
  }
}

function raise(times: RecentMap<number>, key: string, at: number): void {
  if (at > (times.get(key) ?? 0)) times.set(key, at);
}

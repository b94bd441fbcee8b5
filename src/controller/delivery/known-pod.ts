import type { InitFailure } from '../../shared/kube/init-facts.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import type { Ineligible } from './eligibility.ts';
import type { ProblemReport } from './reporters/delivery-report.ts';

/**
 * Vault's user lockout locks an AppRole after five rejected logins, unless 15 minutes pass between two of them. The
 * controller stops earlier, so that a pod with the role_id of another AppRole cannot lock that role.
 */
const MAX_REJECTED_LOGINS = 3;
const LOCKOUT_WINDOW_MS = 15 * 60_000;
const LOCKOUT_MARGIN_MS = 60_000;

/** This leader's last report on why a pod waits, and its time (ms, monotonic). */
interface Warning {
  readonly report: ProblemReport;
  readonly at: number;
}

/** A pod that asks for a credential and has none yet, through all starts of its init container. */
export class KnownPod<Delivery> {
  readonly seenAt: number;
  #facts: PodFacts;
  /** The pod's delivery, or the reason why it has none. */
  #state: { delivery: Delivery } | { ineligible: Ineligible } | undefined;
  /** Why the controller has stopped tracking the pod, if it has. */
  #forgotten: 'not-needed' | 'deleted' | undefined;
  #obsolete: Ineligible | undefined;
  #warning: Warning | undefined;
  #reportedFailure: InitFailure | undefined;
  /** How many logins Vault has rejected, each within the lockout window of the one before. */
  #rejectedLogins = 0;
  #lastRejectedAt = 0;
  #lastFailedPush: Symptom | undefined;
  #isFollowed = false;

  constructor(facts: PodFacts, now: number) {
    this.#facts = facts;
    this.seenAt = now;
  }

  get facts(): PodFacts {
    return this.#facts;
  }

  update(facts: PodFacts): void {
    this.#facts = facts;
  }

  get delivery(): Delivery | undefined {
    return this.#state && 'delivery' in this.#state ? this.#state.delivery : undefined;
  }

  get ineligible(): Ineligible | undefined {
    return this.#state && 'ineligible' in this.#state ? this.#state.ineligible : undefined;
  }

  /** The caller must have finished the previous delivery, as for `markIneligible`. */
  startDelivery(delivery: Delivery): void {
    this.#state = { delivery };
  }

  markIneligible(why: Ineligible): void {
    this.#state = { ineligible: why };
  }

  forget(why: 'not-needed' | 'deleted'): void {
    this.#forgotten = why;
  }

  get isForgotten(): boolean {
    return this.#forgotten !== undefined;
  }

  get isDeleted(): boolean {
    return this.#forgotten === 'deleted' || this.#facts.deleting;
  }

  /** While this is set, it is the only problem that is reported, because the others follow from it. */
  get obsolete(): Ineligible | undefined {
    return this.#obsolete;
  }

  markObsolete(why: Ineligible): void {
    this.#obsolete = why;
  }

  get warning(): Warning | undefined {
    return this.#warning;
  }

  recordWarning(report: ProblemReport, at: number): void {
    this.#warning = { report, at };
  }

  /** Call this when the pod's problems have to be found and reported anew. */
  resetWarnings(): void {
    this.#warning = undefined;
    this.#obsolete = undefined;
  }

  /**
   * Returns false if this failure of the init container was recorded before, so that none is reported twice.
   * @param replacesWarning whether the failure's Event becomes the pod's newest warning
   */
  recordFailure(failure: InitFailure, replacesWarning: boolean): boolean {
    if (this.#reportedFailure?.containerId === failure.containerId) return false;
    this.#reportedFailure = failure;
    if (replacesWarning) this.#warning = undefined;
    return true;
  }

  /** The last problem that has cost the pod a secret_id. */
  get lastFailedPush(): Symptom | undefined {
    return this.#lastFailedPush;
  }

  recordFailedPush(symptom: Symptom): void {
    this.#lastFailedPush = symptom;
  }

  recordRejectedLogin(now: number): void {
    if (now - this.#lastRejectedAt > LOCKOUT_WINDOW_MS) this.#rejectedLogins = 0;
    this.#rejectedLogins += 1;
    this.#lastRejectedAt = now;
  }

  /** The earliest time (ms, monotonic) at which another login does not risk locking the role. */
  mayLogInAt(now: number): number {
    if (this.#rejectedLogins < MAX_REJECTED_LOGINS) return now;
    return Math.max(now, this.#lastRejectedAt + LOCKOUT_WINDOW_MS + LOCKOUT_MARGIN_MS);
  }

  /** Returns true only the first time, because `followWait` runs for as long as the pod is known. */
  startFollowing(): boolean {
    const isFirst = !this.#isFollowed;
    this.#isFollowed = true;
    return isFirst;
  }
}

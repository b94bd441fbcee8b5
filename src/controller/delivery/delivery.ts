/**
 * The controller's state for delivering a credential to one pod: it gets ("mints") a wrapped secret_id from Vault, and
 * sends ("pushes") the wrapping token to the init container. The function `deliver` carries out these steps.
 */

import type { Clock } from '../../shared/base/clock.ts';
import { hostPort } from '../../shared/base/ip.ts';
import { ranOutOfMemory, sameStart, successfulStart } from '../../shared/kube/init-facts.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import type { ConnectionFailure } from '../../shared/wire/problems/starting/delays.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import type { WrappingToken } from './credential-source.ts';
import type { EligiblePod } from './eligibility.ts';
import type { KnownPod } from './known-pod.ts';
import type { PodAndRole, PodRef, StepTimes, WaitReason } from './reporters/delivery-report.ts';

/**
 * Checks the leadership term just before an action. A process that was paused can lose its term, and then run any timer
 * or callback before the election code notices.
 */
export interface LeadershipGuard {
  /** Returns whether this controller leads. If the term is over, it first interrupts all deliveries. */
  readonly confirmLead: () => boolean;
}

/**
 * The answers to a push which claim that the init container has a credential. The pod's status must still confirm that.
 * `exchanged` means that it used this push's token, and `done` that it had a credential already. `taken` comes from the
 * init container of the original Boostport/kubernetes-vault, which answers before it uses the token.
 */
export type PositiveAnswer = 'exchanged' | 'done' | 'taken';

/**
 * The step that `deliver` has reached. Minting gets a wrapped secret_id from Vault, and connecting begins its push to
 * the pod.
 */
type Step =
  | { readonly kind: 'queued' | 'minting' | 'probing' | 'connecting' }
  | { readonly kind: 'waiting' | 'given-up'; readonly symptom: Symptom }
  /** The token was sent. `answer` is set once the init container says that it has a credential. */
  | { readonly kind: 'sent'; readonly token: WrappingToken; readonly answer?: PositiveAnswer };

/**
 * What the next attempt begins with.
 * - `probe` checks that the init container is waiting before another token is minted. That is needed after a token has
 *   expired unsent, and when a sidecar may already have its credential.
 * - `push` sends a token that was minted but has not left the controller. `after` follows once that token is gone.
 */
type Next =
  | { readonly kind: 'mint' | 'probe' }
  | { readonly kind: 'push'; readonly token: WrappingToken; readonly after: 'mint' | 'probe' };

/** A series of connections that have failed. */
export interface FailedConnections {
  readonly count: number;
  /** When the first failed (ms, monotonic). */
  readonly since: number;
  /**
   * The last that stalled in its TLS handshake. If large packets are lost, the pod never learns that its reverse
   * connection was used, and opens no new one. So later attempts look as if it had never connected.
   */
  readonly stall: ConnectionFailure | undefined;
}

/** The state of one call of `deliver`. The controller uses it to observe, interrupt and end that call. */
export class Delivery {
  readonly pod: KnownPod<Delivery>;
  /** When the controller saw the init container running (ms, monotonic). */
  readonly seenAt: number;
  /** Whether the init container certainly had no credential at `seenAt`. */
  readonly hadNoCredential: boolean;
  #target: EligiblePod;
  #step: Step = { kind: 'queued' };
  #next: Next;
  #outcome: 'succeeded' | 'cancelled' | undefined;
  #isInterrupted = false;
  #onInterrupt: (() => void) | undefined;
  #unconfirmedToken: WrappingToken | undefined;
  #accessor: string | undefined;
  readonly #times: StepTimes = { minted: undefined, pushed: undefined, answered: undefined };
  #failedConnections: FailedConnections | undefined;
  #busyAnswers = 0;
  #failures = 0;
  #problem: Symptom | undefined;
  /** Identifies the last wait reason that was reported since this controller became the leader. */
  #reportedKey: string | undefined;

  constructor(pod: KnownPod<Delivery>, target: EligiblePod, now: number) {
    this.pod = pod;
    this.seenAt = now;
    this.hadNoCredential = !target.mayAlreadyHaveCredential;
    this.#target = target;
    this.#next = { kind: this.hadNoCredential ? 'mint' : 'probe' };
  }

  /** The init container that gets the push. */
  get target(): EligiblePod {
    return this.#target;
  }

  /** Takes newer facts about the same start of the container, such as its ID. */
  updateTarget(target: EligiblePod): void {
    this.#target = target;
    if (target.mayAlreadyHaveCredential) this.requireProbe();
  }

  get step(): Step {
    return this.#step;
  }

  get next(): Next {
    return this.#next;
  }

  /** Undefined while the delivery is in progress. */
  get outcome(): 'succeeded' | 'cancelled' | undefined {
    return this.#outcome;
  }

  /** Whether the current attempt should stop, because the delivery has ended or the leadership has changed. */
  get isInterrupted(): boolean {
    return this.#isInterrupted;
  }

  beginAttempt(): void {
    this.#isInterrupted = false;
    this.#step = { kind: 'queued' };
  }

  /** A step `sent` comes only from `markSent` and `markAnswered`. */
  enter(step: Exclude<Step, { kind: 'sent' }>): void {
    this.#step = step;
  }

  /**
   * Sets what cancels the attempt's current wait. It is a plain callback because an AbortSignal for each queued pod
   * would cost memory and time.
   */
  onInterrupt(cancel: (() => void) | undefined): void {
    this.#onInterrupt = cancel;
  }

  /** Resolves after `ms`, or as soon as the attempt is interrupted. */
  pause(clock: Clock, ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#isInterrupted) return resolve();
      const cancel = clock.callAt(clock.now() + ms, resolve);
      this.#onInterrupt = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Returns a signal for one connection, which aborts when the attempt is interrupted. */
  newSignal(): AbortSignal {
    const connection = new AbortController();
    this.#onInterrupt = () => connection.abort();
    if (this.#isInterrupted) connection.abort();
    return connection.signal;
  }

  get times(): Readonly<StepTimes> {
    return this.#times;
  }

  recordTime(step: keyof StepTimes, now: number): void {
    this.#times[step] = now - this.seenAt;
  }

  requireProbe(): void {
    const next = this.#next;
    this.#next = next.kind === 'push' ? { ...next, after: 'probe' } : { kind: 'probe' };
  }

  /** The init container has answered a probe. */
  markListening(): void {
    this.#next = { kind: 'mint' };
    this.#failedConnections = undefined;
  }

  /** Keeps a new token, or the one that is kept already, for the next push. */
  keepUnsent(token: WrappingToken): void {
    if (this.#next.kind !== 'push') this.#next = { kind: 'push', token, after: this.#next.kind };
  }

  /** Returns the unsent token, if there is one. The delivery never pushes it again. */
  takeUnsent(): WrappingToken | undefined {
    const next = this.#next;
    if (next.kind !== 'push') return undefined;
    this.#next = { kind: next.after };
    return next.token;
  }

  markSent(token: WrappingToken, now: number): void {
    this.#step = { kind: 'sent', token };
    this.takeUnsent();
    this.#accessor = token.accessor;
    this.#failedConnections = undefined;
    this.recordTime('pushed', now);
  }

  markAnswered(token: WrappingToken, answer: PositiveAnswer): void {
    this.#step = { kind: 'sent', token, answer };
  }

  /** The accessor of the secret_id that the init container most likely uses. */
  get accessor(): string | undefined {
    return this.#accessor;
  }

  /** The last push has not given the pod a credential, so it has at most the one from before that push. */
  restoreAccessor(previous: string | undefined): void {
    this.#accessor = previous;
  }

  /** Whether a push was answered with `exchanged`, and the pod's status has neither confirmed nor contradicted that. */
  get isUnconfirmed(): boolean {
    return this.#unconfirmedToken !== undefined;
  }

  /** Returns the token that was unconfirmed until now. */
  replaceUnconfirmed(token: WrappingToken | undefined): WrappingToken | undefined {
    const previous = this.#unconfirmedToken;
    this.#unconfirmedToken = token;
    return previous;
  }

  get failedConnections(): FailedConnections | undefined {
    return this.#failedConnections;
  }

  countFailedConnection(failure: ConnectionFailure, now: number): FailedConnections {
    const { count = 0, since = now, stall } = this.#failedConnections ?? {};
    const isStall = this.#target.connectsFrom && failure.timeout === 'tls-timeout';
    this.#failedConnections = { count: count + 1, since, stall: isStall ? failure : stall };
    return this.#failedConnections;
  }

  /** Returns the new count, for a backoff of its own, as `countFailure` does. */
  countBusyAnswer(): number {
    return ++this.#busyAnswers;
  }

  countFailure(symptom: Symptom): number {
    this.pod.recordFailedPush(symptom);
    return ++this.#failures;
  }

  /** The last problem with the pod itself. Unlike `step`, it is kept during the next attempt. */
  get problem(): Symptom | undefined {
    return this.#problem;
  }

  /** Returns whether the symptom differs from the last that was reported. Symptoms that read alike have the same `key`. */
  recordReport(symptom: Symptom, key: string): boolean {
    // The queue keeps track of the problems that hold up a queued pod.
    if (this.#step.kind !== 'queued') this.#problem = symptom;
    const isNews = this.#reportedKey !== key;
    this.#reportedKey = key;
    return isNews;
  }

  get hasReported(): boolean {
    return this.#reportedKey !== undefined;
  }

  resetReports(): void {
    this.#reportedKey = undefined;
  }

  /** Whether the init container can have ended at any point of an honest exchange, which is no sign of an interception. */
  get wasKilledOrDeleted(): boolean {
    return this.pod.isDeleted || ranOutOfMemory(this.#target.start, this.pod.facts);
  }

  /**
   * Sends the delivery back to the queue, without its unsent token. Does nothing if the token was sent or the delivery
   * has given up.
   */
  interrupt(): void {
    if (this.#step.kind !== 'sent' && this.#step.kind !== 'given-up') this.#endAttempt();
  }

  /**
   * Ends the delivery. If it succeeded while a push is still waiting for its answer, that push is allowed to finish.
   */
  finish(outcome: NonNullable<Delivery['outcome']>): void {
    const awaitsAnswer = this.#step.kind === 'sent' && this.#answer === undefined;
    this.#outcome ??= outcome;
    if (outcome !== 'succeeded' || !awaitsAnswer) this.#endAttempt();
  }

  #endAttempt(): void {
    this.#isInterrupted = true;
    this.#onInterrupt?.();
    this.#onInterrupt = undefined;
  }

  /**
   * Returns the pod's facts with `isStartDoubtful` corrected by what this delivery knows. The kubelet can report a
   * sidecar as started while it is still waiting for its credential, so the leader believes that only after the
   * sidecar's own answer.
   */
  withSidecarDoubt(facts: PodFacts, isLeading: boolean): PodFacts {
    const { initState } = facts;
    if (initState.kind !== 'running' || !initState.sidecarStarted) return facts;
    // The kubelet makes that mistake only after a restart, so it is trusted about the first start of a Job's sidecar
    // (`inheritsToken`). A delivery also knows nothing about any start other than its own.
    if (initState.inheritsToken || !sameStart(this.#target.start, initState.start)) return facts;
    // A healthy sidecar stops opening reverse connections, so it may never answer a probe. Its readiness has to do.
    // The same goes for one that has waited for a secret, and answered its push long before.
    const expectsAnswer =
      isLeading &&
      this.#step.kind !== 'given-up' &&
      (!this.#target.connectsFrom || this.#step.kind === 'sent');
    const isStartDoubtful =
      this.#answer === undefined && (expectsAnswer || initState.isStartDoubtful);
    return { ...facts, initState: { ...initState, isStartDoubtful } };
  }

  /**
   * Whether the controller knows which token the pod uses. It does if the init container accepted the last token and
   * then succeeded, and no later start has succeeded.
   */
  get usesKnownToken(): boolean {
    const succeeded = successfulStart(this.pod.facts);
    if (succeeded === undefined || !sameStart(succeeded, this.#target.start)) return false;
    return this.#outcome === 'succeeded' && this.#answer !== undefined && this.#answer !== 'done';
  }

  get #answer(): PositiveAnswer | undefined {
    return this.#step.kind === 'sent' ? this.#step.answer : undefined;
  }

  get address(): string {
    return hostPort(this.#target.ip, this.#target.port);
  }

  get waitReason(): WaitReason {
    const step = this.#step;
    if ('symptom' in step) return step.symptom.reason;
    if (step.kind === 'queued') return 'queued';
    return this.#answer === undefined ? 'in-progress' : 'confirmation';
  }

  get podAndRole(): PodAndRole {
    return { pod: podRef(this.pod.facts), role: this.#target.role };
  }
}

export function podRef(facts: PodFacts): PodRef {
  const { uid, namespace, name, serviceAccount, ips } = facts;
  const { approle, vaultRole, usesNamespaceRole, skipsKeepAlive, outlastsCorrection } = facts;
  return {
    uid,
    namespace,
    name,
    serviceAccount,
    ips,
    approle,
    ...(vaultRole && { vaultRole }),
    ...(usesNamespaceRole && { usesNamespaceRole }),
    ...(skipsKeepAlive && { skipsKeepAlive }),
    ...(outlastsCorrection && { outlastsCorrection }),
  };
}

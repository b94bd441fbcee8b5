/**
 * The controller's state for delivering a credential to one pod: it gets ("mints") a wrapped secret_id from Vault, and
 * sends ("pushes") the wrapping token to the init container. The function `deliver` carries out these steps.
 */

import type { Clock } from '../../shared/base/clock.ts';
import { hostPort } from '../../shared/base/ip.ts';
import { type InitFailure, sameStart, successfulStart } from '../../shared/kube/init-facts.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import type { ConnectionFailure } from '../../shared/wire/problems/starting/delays.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import type { WrappingToken } from './credential-source.ts';
import type { EligiblePod, Ineligible } from './eligibility.ts';
import type { RejectedLogins } from './queue/limits.ts';
import type {
  PodAndRole,
  PodRef,
  ProblemReport,
  StepTimes,
  WaitReason,
} from './reporters/delivery-report.ts';

/** A pod that asks for a credential and has none yet. */
export interface KnownPod {
  facts: PodFacts;
  readonly seenAt: number;
  /** A pod has either a `delivery` or the reason why it is `ineligible`, never both. */
  delivery?: Delivery | undefined;
  ineligible?: Ineligible | undefined;
  /** While this is set, it is the only problem that is reported, because the others follow from it. */
  obsolete?: Ineligible | undefined;
  /** The pod's logins that Vault has rejected, including those of earlier starts of the init container. */
  rejectedLogins?: RejectedLogins;
  /** The last failure of the init container that was reported, so that no failure is reported twice. */
  reportedFailure?: InitFailure;
  /** This leader's last report on why the pod waits, and its time (ms, monotonic). */
  warning?: { readonly report: ProblemReport; readonly at: number } | undefined;
  /** The last problem that has cost the pod a secret_id, in any start of the init container. */
  lastSetback?: Symptom;
  /** Whether `followWait` is running for this pod. */
  isFollowed?: boolean;
  /** The pod needs no credential any more, or is gone. */
  isForgotten?: boolean;
}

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

/** The state of one call of `deliver`. The controller uses it to observe, interrupt and end that call. */
export class Delivery {
  readonly pod: KnownPod;
  /**
   * The init container that gets the push. This is replaced when the pod's status adds the container ID for the same
   * start of the container.
   */
  target: EligiblePod;
  step: Step = { kind: 'queued' };
  /** A token that was minted but has not left the controller, so it can still be pushed. */
  unsentToken: WrappingToken | undefined;
  /** The token that was answered with `exchanged`, while the pod's status has neither confirmed nor contradicted that. */
  unconfirmedToken: WrappingToken | undefined;
  /** Goes into each push, so that the init container can keep the app from starting with empty variables. */
  kubeletVersion: string | undefined;
  /** The accessor of the secret_id that the init container most likely uses. */
  accessor: string | undefined;
  /** When the controller saw the init container running (ms, monotonic). */
  readonly seenAt: number;
  /** Whether the init container certainly had no credential at `seenAt`. */
  readonly hadNoCredential: boolean;
  readonly times: StepTimes = { minted: undefined, pushed: undefined, answered: undefined };
  /** When the first of the `failedConnections` failed (ms, monotonic). */
  failingSince = 0;
  /**
   * The last of the `failedConnections` that stalled in its TLS handshake. If large packets are lost, the pod never
   * learns that its reverse connection was used, and opens no new one. So later attempts look as if it had never connected.
   */
  stall: ConnectionFailure | undefined;
  /** Each of these three counters has its own backoff. `failedConnections` counts only consecutive failures. */
  failedConnections = 0;
  busyAnswers = 0;
  failures = 0;
  /**
   * Whether the controller must check that the init container is waiting before it mints another token. That is so
   * after a token has expired unsent, and when a sidecar may already have its credential.
   */
  mustProbe: boolean;
  /** The last wait reason that was reported since this controller became the leader. */
  reportedReason: string | undefined;
  /** The last problem with the pod itself. Unlike `step`, it is kept during the next attempt. */
  problem: Symptom | undefined;
  /** The outcome is undefined while the delivery is in progress. */
  outcome: 'succeeded' | 'cancelled' | undefined;
  /** Whether the current attempt should stop, because the delivery has ended or the leadership has changed. */
  isInterrupted = false;
  /**
   * Cancels whatever the attempt is waiting for. It is a plain callback because an AbortSignal for each queued pod
   * would cost memory and time.
   */
  onInterrupt: (() => void) | undefined;

  constructor(pod: KnownPod, target: EligiblePod, now: number) {
    this.pod = pod;
    this.target = target;
    this.seenAt = now;
    this.hadNoCredential = !target.mayAlreadyHaveCredential;
    this.mustProbe = target.mayAlreadyHaveCredential;
  }

  beginAttempt(): void {
    this.isInterrupted = false;
    this.step = { kind: 'queued' };
  }

  /** Resolves after `ms`, or as soon as the attempt is interrupted. */
  pause(clock: Clock, ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.isInterrupted) return resolve();
      const cancel = clock.callAt(clock.now() + ms, resolve);
      this.onInterrupt = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Returns a signal for one connection, which aborts when the attempt is interrupted. */
  newSignal(): AbortSignal {
    const connection = new AbortController();
    this.onInterrupt = () => connection.abort();
    if (this.isInterrupted) connection.abort();
    return connection.signal;
  }

  recordTime(step: keyof StepTimes, now: number): void {
    this.times[step] = now - this.seenAt;
  }

  markSent(token: WrappingToken, now: number): void {
    this.step = { kind: 'sent', token };
    this.unsentToken = undefined;
    this.accessor = token.accessor;
    this.failedConnections = 0;
    this.recordTime('pushed', now);
  }

  /**
   * Sends the delivery back to the queue, without its unsent token. Does nothing if the token was sent or the delivery
   * has given up.
   */
  interrupt(): void {
    if (this.step.kind !== 'sent' && this.step.kind !== 'given-up') this.#endAttempt();
  }

  /**
   * Ends the delivery. If it succeeded while a push is still waiting for its answer, that push is allowed to finish.
   */
  finish(outcome: NonNullable<Delivery['outcome']>): void {
    const awaitsAnswer = this.step.kind === 'sent' && this.#answer === undefined;
    this.outcome ??= outcome;
    if (outcome !== 'succeeded' || !awaitsAnswer) this.#endAttempt();
  }

  #endAttempt(): void {
    this.isInterrupted = true;
    this.onInterrupt?.();
    this.onInterrupt = undefined;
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
    if (initState.inheritsToken || !sameStart(this.target.start, initState.start)) return facts;
    // A healthy sidecar stops opening reverse connections, so it may never answer a probe. Its readiness has to do.
    // The same goes for one that has waited for a secret, and answered its push long before.
    const expectsAnswer =
      isLeading &&
      this.step.kind !== 'given-up' &&
      (!this.target.connectsFrom || this.step.kind === 'sent');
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
    if (succeeded === undefined || !sameStart(succeeded, this.target.start)) return false;
    return this.outcome === 'succeeded' && this.#answer !== undefined && this.#answer !== 'done';
  }

  get #answer(): PositiveAnswer | undefined {
    return this.step.kind === 'sent' ? this.step.answer : undefined;
  }

  get address(): string {
    return hostPort(this.target.ip, this.target.port);
  }

  get waitReason(): WaitReason {
    const { step } = this;
    if ('symptom' in step) return step.symptom.reason;
    if (step.kind === 'queued') return 'queued';
    return this.#answer === undefined ? 'in-progress' : 'confirmation';
  }

  get podAndRole(): PodAndRole {
    return { pod: podRef(this.pod.facts), role: this.target.role };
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

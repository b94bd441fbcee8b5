import TinyQueue from 'tinyqueue';
import { TokenBucket } from '../../base/token-bucket.ts';
import type { InitFailure, PodFacts } from '../../kube/pod-facts.ts';
import type { RoleName } from '../../wire/role-name.ts';
import type { EligibilityOptions, EligiblePod, IneligibleReason } from '../eligibility.ts';
import { FairQueue } from '../fair-queue.ts';
import { FairSemaphore, type Limits, PodMintLimit, type RejectedLogins } from '../limits.ts';
import type { PodRef, Reason, Report, Subject } from '../report.ts';
import type { WrappingToken } from '../wrapping-token.ts';
import { RoleCircuitBreaker, VaultCircuitBreaker } from './circuit-breakers.ts';
import type { Action } from './inputs-and-actions.ts';
import { SecretIdsToDestroy } from './secret-ids-to-destroy.ts';

export interface DeliveryOptions extends EligibilityOptions {
  readonly limits: Limits;
}

/**
 * All that the core knows. Only the core's `step` changes it, through the functions of this
 * folder.
 */
export interface DeliveryState {
  readonly options: DeliveryOptions;
  /** By UID. */
  readonly pods: Map<string, KnownPod>;
  readonly attempts: Map<number, Attempt>;
  readonly cleanups: SecretIdsToDestroy;
  readonly suspects: Map<number, Suspect>;
  /**
   * Pods that wait to be connected to, for a mint of a role that Vault has not accepted yet, or for
   * any other mint.
   */
  readonly queues: Readonly<Record<'connecting' | 'unaccepted' | 'accepted', FairQueue>>;
  readonly slots: Readonly<Record<Slot, FairSemaphore>>;
  readonly roles: RoleCircuitBreaker;
  readonly vault: VaultCircuitBreaker;
  readonly unacceptedRate: TokenBucket;
  readonly mints: PodMintLimit;
  readonly alarms: AlarmClock;
  /** For pods with hostNetwork: the pod that is being served at each address (ip:port). */
  readonly addresses: Map<string, string>;
  leading: boolean;
  sync: number;
  isLookingUpSelf: boolean;
  lastId: number;
  /** Of the current step. */
  now: number;
  random: number;
  actions: Action[];
}

/** A pod that asks for a credential and has none yet. */
export interface KnownPod {
  facts: PodFacts;
  /** The last sync in which the API server reported the pod. */
  sync: number;
  /** Undefined while the pod is not eligible. */
  delivery: Delivery | undefined;
  /** Why it is not eligible. */
  ineligible: { readonly reason: IneligibleReason; readonly detail: string } | undefined;
  /** The logins that Vault has rejected, also those of earlier starts. */
  rejectedLogins?: RejectedLogins;
  /** The failure of the init container that was reported last. */
  failure?: InitFailure;
}

/** Brings a credential to one start of an init container. */
export interface Delivery {
  readonly pod: KnownPod;
  /** Replaced when the status gains the container id of the same start. */
  target: EligiblePod;
  stage: Stage;
  /** When each step was reached (ms, monotonic), for the reports. */
  readonly times: { readonly seen: number; minted?: number; pushed?: number; answered?: number };
  /** Accessor of the last secret_id whose push had an unknown outcome. */
  unknownAccessor: string | undefined;
  /** Failed connections in a row. */
  refusals: number;
  /** Answers `busy`. */
  busy: number;
  /** Other failures. */
  failures: number;
  /**
   * Connect before the next mint: a token expired before it could be pushed, or a sidecar may have its credential
   * already.
   */
  mustProbe: boolean;
  /** The kinds of reasons that were reported since this controller became the leader. */
  readonly reported: Set<string>;
}

/**
 * Usually `queued`, `minting`, `pushing`, `confirming`, `ended`. After a failure the pod is `waiting`, and then
 * `queued` again, with its token if no one else has seen that. Times are ms on the monotonic clock.
 */
export type Stage =
  | { readonly kind: 'new' }
  /** For a connection if there is a token, or the init container must be probed; else for a mint. */
  | { readonly kind: 'queued'; readonly token: WrappingToken | undefined }
  | { readonly kind: 'minting'; readonly attempt: number }
  | { readonly kind: 'probing'; readonly attempt: number }
  | { readonly kind: 'pushing'; readonly attempt: number; readonly token: WrappingToken }
  | {
      readonly kind: 'waiting';
      readonly reason: Reason;
      readonly until: number;
      readonly token: WrappingToken | undefined;
    }
  /** The init container has the token. The pod's status must show by `until` that it succeeded. */
  | {
      readonly kind: 'confirming';
      readonly token: WrappingToken;
      readonly answer: PositiveAnswer;
      readonly until: number;
    }
  /** Only a restart of the init container can help. */
  | { readonly kind: 'given-up'; readonly reason: Reason }
  /** Delivered, or no longer possible. The last attempt may still be in flight. */
  | { readonly kind: 'ended' };

/** Answers after which the pod's status should confirm the delivery. */
export type PositiveAnswer = 'exchanged' | 'done' | 'taken';

/** A mint, probe or push in flight. It ends with exactly one result, even if its pod is deleted. */
export interface Attempt {
  readonly id: number;
  readonly delivery: Delivery;
  readonly holds: Set<Slot>;
  /** Undefined for a probe, and for a mint until it continues as a push. */
  token: WrappingToken | undefined;
  /**
   * Set when the pod's status decided before the result came: the init container succeeded, or the
   * attempt was aborted. Clean-up is then not needed, or was already arranged.
   */
  decidedBy: 'success' | 'abort' | undefined;
}

export type Slot = keyof Limits;

export interface Suspect extends Subject {
  readonly token: WrappingToken;
  readonly certainty: 'suspected' | 'possible';
}

/** Alarms are never cancelled: whatever handles one checks whether it still matters. */
export type Alarm = { readonly at: number } & (
  | { readonly kind: 'pod'; readonly uid: string }
  | { readonly kind: 'role'; readonly role: RoleName }
  | { readonly kind: 'cleanup'; readonly id: number }
);

/** Times are ms on the monotonic clock. */
export class AlarmClock {
  readonly #queue = new TinyQueue<Alarm>([], (a, b) => a.at - b.at);
  #dispatchAt = Number.POSITIVE_INFINITY;

  set(alarm: Alarm): void {
    this.#queue.push(alarm);
  }

  /**
   * Wakes the core for another dispatch. Only the earliest time is kept, for each dispatch sets the
   * next.
   */
  dispatchAt(at: number): void {
    this.#dispatchAt = Math.min(this.#dispatchAt, at);
  }

  next(): number | undefined {
    const at = Math.min(this.#dispatchAt, this.#queue.peek()?.at ?? Number.POSITIVE_INFINITY);
    return at === Number.POSITIVE_INFINITY ? undefined : at;
  }

  /** Takes the next alarm whose time has come. */
  takeDue(now: number): Alarm | undefined {
    if (this.#dispatchAt <= now) this.#dispatchAt = Number.POSITIVE_INFINITY;
    const alarm = this.#queue.peek();
    return alarm === undefined || alarm.at > now ? undefined : this.#queue.pop();
  }
}

/** Limits mints for roles that Vault has not accepted yet: any pod can name any number of them. */
const UNACCEPTED_PER_SECOND = 50;
const UNACCEPTED_AT_ONCE = 200;

export function newState(options: DeliveryOptions): DeliveryState {
  return {
    options,
    pods: new Map(),
    attempts: new Map(),
    cleanups: new SecretIdsToDestroy(),
    suspects: new Map(),
    queues: { connecting: new FairQueue(), unaccepted: new FairQueue(), accepted: new FairQueue() },
    slots: {
      minting: new FairSemaphore(options.limits.minting),
      connecting: new FairSemaphore(options.limits.connecting),
      answering: new FairSemaphore(options.limits.answering),
    },
    roles: new RoleCircuitBreaker(),
    vault: new VaultCircuitBreaker(),
    unacceptedRate: new TokenBucket(UNACCEPTED_PER_SECOND, UNACCEPTED_AT_ONCE),
    mints: new PodMintLimit(),
    alarms: new AlarmClock(),
    addresses: new Map(),
    leading: false,
    sync: 0,
    isLookingUpSelf: false,
    lastId: 0,
    now: 0,
    random: 0,
    actions: [],
  };
}

export function newId(state: DeliveryState): number {
  state.lastId += 1;
  return state.lastId;
}

export function report(state: DeliveryState, content: Report): void {
  state.actions.push({ kind: 'report', report: content });
}

export function newDelivery(pod: KnownPod, target: EligiblePod, now: number): Delivery {
  return {
    pod,
    target,
    stage: { kind: 'new' },
    times: { seen: now },
    unknownAccessor: undefined,
    refusals: 0,
    busy: 0,
    failures: 0,
    mustProbe: target.mayHaveCredential,
    reported: new Set(),
  };
}

export function podRef(facts: PodFacts): PodRef {
  const { uid, namespace, name, serviceAccount, ips, approle } = facts;
  return { uid, namespace, name, serviceAccount, ips, approle };
}

export function* deliveriesIn({ pods }: DeliveryState): Generator<Delivery> {
  for (const { delivery } of pods.values()) if (delivery !== undefined) yield delivery;
}

/** A token that was minted and not sent yet. */
export function keptToken({ stage }: Delivery): WrappingToken | undefined {
  return stage.kind === 'queued' || stage.kind === 'waiting' ? stage.token : undefined;
}

/** Whether the pod waits for a mint, and none has started. */
export function waitsForMint({ stage }: Delivery): boolean {
  return stage.kind === 'queued' && stage.token === undefined;
}

export function subjectOf({ pod, target }: Delivery): Subject {
  return { pod: podRef(pod.facts), role: target.role };
}

/** Whether the push may have sent its body: it had its connection. */
export function isSent({ token, holds }: Attempt): boolean {
  return token !== undefined && !holds.has('connecting');
}

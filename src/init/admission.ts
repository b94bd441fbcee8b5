import { type Backoff, backoffDelay } from '../base/backoff.ts';
import type { Core, Wake } from '../base/driver.ts';
import type { Answer } from '../wire/answer.ts';

/**
 * Far more than there are controllers, but below the connection limit, which closes no connection of a candidate.
 */
const MOST_CANDIDATES = 50;
/** How many tokens are looked up at the same time. */
const SLOTS = 4;
/**
 * A lookup that has run for longer gives its slot to a waiting push. Otherwise junk that names a Vault that
 * never answers could block all slots.
 */
const DISPLACE_AFTER_MS = 250;
/** A standby may not know a new token yet: the delays before each retry. */
const ASK_AGAIN_AFTER_MS: readonly number[] = [100, 300, 600];
/** Between lookups that got no answer. */
const FAILED: Backoff = { baseMs: 200, capMs: 2_000 };

export type PushId = number;

/** The result of looking up a pushed token. */
export type LookUpOutcome =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'refused'; readonly answer: Answer }
  /** Vault does not know the token. */
  | { readonly kind: 'gone' }
  /** Vault did not answer. */
  | { readonly kind: 'failed'; readonly reason: string };

export type AdmissionInput =
  /** `deadlineAt`: the latest time to answer the push. */
  | { readonly kind: 'pushed'; readonly id: PushId; readonly deadlineAt: number }
  | { readonly kind: 'looked-up'; readonly id: PushId; readonly outcome: LookUpOutcome }
  | { readonly kind: 'exchange-ended'; readonly id: PushId; readonly answer: Answer };

export type AdmissionAction =
  | { readonly kind: 'look-up'; readonly id: PushId }
  /** The result of this lookup is no longer needed. */
  | { readonly kind: 'cancel'; readonly id: PushId }
  | { readonly kind: 'exchange'; readonly id: PushId }
  | { readonly kind: 'answer'; readonly id: PushId; readonly answer: Answer };

/** A push whose token is not accepted yet. */
interface Candidate {
  readonly id: PushId;
  readonly deadlineAt: number;
  lookUp:
    | { readonly kind: 'queued' }
    | { readonly kind: 'running'; readonly since: number }
    | { readonly kind: 'waiting'; readonly until: number };
  /** How often Vault did not know the token. */
  unknown: number;
  /** How many lookups got no answer, and why the last one failed. */
  failures: number;
  lastFailure: string | undefined;
}

/**
 * Decides which push is exchanged. Several tokens are looked up in parallel, but only one accepted token is
 * exchanged at a time, and none after the first success.
 */
export class Admission implements Core<AdmissionInput | Wake, AdmissionAction> {
  #phase: 'open' | 'exchanging' | 'done' = 'open';
  /** In the order of their arrival. There are none in the other phases. */
  #candidates: readonly Candidate[] = [];
  #actions: AdmissionAction[] = [];

  step(input: AdmissionInput | Wake, now: number, random: number): readonly AdmissionAction[] {
    this.#actions = [];
    switch (input.kind) {
      case 'pushed':
        this.#onPushed(input.id, input.deadlineAt);
        break;
      case 'looked-up':
        this.#onLookedUp(input.id, input.outcome, now, random);
        break;
      case 'exchange-ended':
        this.#phase = input.answer.result === 'exchanged' ? 'done' : 'open';
        this.#answer(input.id, input.answer);
    }
    for (const one of this.#candidates)
      if (one.deadlineAt <= now) this.#dismiss(one, timeIsUp(one));
    this.#fillSlots(now);
    return this.#actions;
  }

  nextWake(): number | undefined {
    const isCrowded = this.#candidates.some(({ lookUp }) => lookUp.kind === 'queued');
    const times = this.#candidates.flatMap(({ lookUp, deadlineAt }) => {
      if (lookUp.kind === 'waiting') return [deadlineAt, lookUp.until];
      if (lookUp.kind === 'running' && isCrowded) {
        return [deadlineAt, lookUp.since + DISPLACE_AFTER_MS];
      }
      return [deadlineAt];
    });
    return times.length === 0 ? undefined : Math.min(...times);
  }

  #onPushed(id: PushId, deadlineAt: number): void {
    if (this.#phase === 'exchanging') return this.#answer(id, BUSY);
    if (this.#phase === 'done') return this.#answer(id, DONE);
    const tries = { unknown: 0, failures: 0, lastFailure: undefined };
    const candidate: Candidate = { id, deadlineAt, lookUp: { kind: 'queued' }, ...tries };
    this.#candidates = [...this.#candidates, candidate];
    if (this.#candidates.length <= MOST_CANDIDATES) return;
    const [dropped] = this.#candidates
      .filter(({ lookUp }) => lookUp.kind !== 'running')
      .sort((a, b) => triesOf(b) - triesOf(a) || a.id - b.id);
    if (dropped !== undefined) this.#dismiss(dropped, TOO_MANY_PUSHES);
  }

  #onLookedUp(id: PushId, outcome: LookUpOutcome, now: number, random: number): void {
    const asked = this.#candidates.find((one) => one.id === id && one.lookUp.kind === 'running');
    if (asked === undefined) return;
    asked.lookUp = { kind: 'queued' };
    switch (outcome.kind) {
      case 'accepted':
        for (const one of this.#candidates) if (one !== asked) this.#dismiss(one, BUSY);
        this.#candidates = [];
        this.#phase = 'exchanging';
        this.#actions.push({ kind: 'exchange', id });
        break;
      case 'refused':
        this.#dismiss(asked, outcome.answer);
        break;
      case 'gone': {
        const pause = ASK_AGAIN_AFTER_MS[asked.unknown];
        asked.unknown += 1;
        if (pause === undefined) this.#dismiss(asked, TOKEN_GONE);
        else asked.lookUp = { kind: 'waiting', until: now + pause };
        break;
      }
      case 'failed':
        asked.failures += 1;
        asked.lastFailure = outcome.reason;
        asked.lookUp = {
          kind: 'waiting',
          until: now + backoffDelay(FAILED, asked.failures, random),
        };
    }
  }

  /** Looks up the waiting tokens with the fewest tries, so that new ones come before retries. */
  #fillSlots(now: number): void {
    for (const one of this.#candidates) {
      if (one.lookUp.kind === 'waiting' && one.lookUp.until <= now) one.lookUp = { kind: 'queued' };
    }
    const queue = this.#candidates
      .filter(({ lookUp }) => lookUp.kind === 'queued')
      .sort((a, b) => triesOf(a) - triesOf(b) || a.id - b.id);
    for (const next of queue) {
      const running = this.#candidates.filter(({ lookUp }) => lookUp.kind === 'running');
      if (running.length === SLOTS) {
        const longest = longestRunning(running, now);
        if (longest === undefined) return;
        this.#dismiss(longest, TOO_MANY_PUSHES);
      }
      next.lookUp = { kind: 'running', since: now };
      this.#actions.push({ kind: 'look-up', id: next.id });
    }
  }

  #dismiss(candidate: Candidate, answer: Answer): void {
    const { id, lookUp } = candidate;
    this.#candidates = this.#candidates.filter((one) => one !== candidate);
    if (lookUp.kind === 'running') this.#actions.push({ kind: 'cancel', id });
    this.#answer(id, answer);
  }

  #answer(id: PushId, answer: Answer): void {
    this.#actions.push({ kind: 'answer', id, answer });
  }
}

function triesOf({ unknown, failures }: Candidate): number {
  return unknown + failures;
}

/** The lookup that loses its slot; undefined if all are recent. */
function longestRunning(running: readonly Candidate[], now: number): Candidate | undefined {
  const since = ({ lookUp }: Candidate) => (lookUp.kind === 'running' ? lookUp.since : now);
  return running
    .filter((one) => now - since(one) >= DISPLACE_AFTER_MS)
    .sort((a, b) => since(a) - since(b) || a.id - b.id)[0];
}

const BUSY: Answer = {
  result: 'busy',
  reason: 'another push is being exchanged',
  tokenUsed: false,
};
const DONE: Answer = { result: 'done', reason: 'the credential is written', tokenUsed: false };
const TOO_MANY_PUSHES: Answer = {
  result: 'busy',
  reason: 'too many pushes at once',
  tokenUsed: false,
};
export const TOKEN_GONE: Answer = {
  result: 'token-gone',
  reason:
    'Vault does not know the wrapping token: it was already used, has expired, or came from another Vault',
  tokenUsed: false,
};

function timeIsUp({ lookUp, unknown, lastFailure }: Candidate): Answer {
  if (lastFailure !== undefined) {
    return { result: 'vault-unreachable', reason: lastFailure, tokenUsed: false };
  }
  if (unknown > 0) return TOKEN_GONE;
  if (lookUp.kind === 'queued') return TOO_MANY_PUSHES;
  return {
    result: 'vault-unreachable',
    reason: 'timed out waiting for an answer',
    tokenUsed: false,
  };
}

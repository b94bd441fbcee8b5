const HELD_PER_FREE_SLOT = 3;

/**
 * A semaphore that no namespace can exhaust: each may acquire a slot only while it holds fewer than
 * three times the free ones. One busy namespace gets three quarters, two get three sevenths each, and
 * another one still finds a slot, if there are four or more. (Choudhury and Hahne, "Dynamic queue
 * length thresholds for shared-memory packet switches", 1998.)
 */
export class FairSemaphore {
  readonly #limit: number;
  readonly #heldBy = new Map<string, number>();
  #held = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get held(): number {
    return this.#held;
  }

  canAcquire(namespace: string): boolean {
    return (this.#heldBy.get(namespace) ?? 0) < HELD_PER_FREE_SLOT * (this.#limit - this.#held);
  }

  acquire(namespace: string): void {
    this.#heldBy.set(namespace, (this.#heldBy.get(namespace) ?? 0) + 1);
    this.#held += 1;
  }

  release(namespace: string): void {
    const left = (this.#heldBy.get(namespace) ?? 0) - 1;
    if (left < 0) throw new RangeError(`namespace ${namespace} holds no slot`);
    if (left === 0) this.#heldBy.delete(namespace);
    else this.#heldBy.set(namespace, left);
    this.#held -= 1;
  }
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** `count` of them came with less than 15 minutes between two. */
export interface RejectedLogins {
  readonly count: number;
  readonly lastAt: number;
}

/**
 * A pod with the role_id of another AppRole must not lock that role: Vault does so after five rejected logins,
 * unless 15 minutes pass between two of them (user lockout).
 */
const MOST_REJECTED = 3;
const COUNTED_FOR_MS = 15 * MINUTE_MS;

export function withRejectedLogin(before: RejectedLogins | undefined, now: number): RejectedLogins {
  const isCounted = before !== undefined && now - before.lastAt <= COUNTED_FOR_MS;
  return { count: isCounted ? before.count + 1 : 1, lastAt: now };
}

/** When (ms, monotonic) the pod may log in again: `now` or later. */
export function mayLogInAt(rejected: RejectedLogins | undefined, now: number): number {
  if (rejected === undefined || rejected.count < MOST_REJECTED) return now;
  return Math.max(now, rejected.lastAt + COUNTED_FOR_MS + MINUTE_MS);
}

const PER_MINUTE = 6;
const PER_HOUR = 30;

/** Limits the mints for each pod, so that one that keeps failing does not burden Vault. */
export class PodMintLimit {
  /** Oldest last mint first. */
  readonly #mints = new Map<string, readonly number[]>();

  get size(): number {
    return this.#mints.size;
  }

  /** When (ms, monotonic) the next mint for the pod may start: `now` or later. */
  mayMintAt(uid: string, now: number): number {
    const mints = this.#mints.get(uid) ?? [];
    const minute = mints.at(-PER_MINUTE);
    const hour = mints.at(-PER_HOUR);
    return Math.max(
      now,
      minute === undefined ? now : minute + MINUTE_MS,
      hour === undefined ? now : hour + HOUR_MS,
    );
  }

  record(uid: string, now: number): void {
    const mints = [...(this.#mints.get(uid) ?? []), now].slice(-PER_HOUR);
    this.#mints.delete(uid);
    this.#mints.set(uid, mints);
    this.#dropOlderThan(now - HOUR_MS);
  }

  /** Failed mints do not count. */
  takeBack(uid: string, recordedAt: number): void {
    const all = this.#mints.get(uid) ?? [];
    const mints = all.filter((_, index) => index !== all.indexOf(recordedAt));
    if (mints.length === 0) this.#mints.delete(uid);
    else this.#mints.set(uid, mints);
  }

  forget(uid: string): void {
    this.#mints.delete(uid);
  }

  #dropOlderThan(time: number): void {
    for (const [uid, mints] of this.#mints) {
      if ((mints.at(-1) ?? 0) > time) return;
      this.#mints.delete(uid);
    }
  }
}

const HELD_PER_FREE_SLOT = 3;

/**
 * A semaphore that no single namespace can exhaust. A namespace may acquire a slot only while it holds fewer than three
 * times as many as are free. One busy namespace thus gets three quarters of the slots, two get three sevenths each, and
 * another namespace still finds a slot if the limit is at least four. (Choudhury and Hahne, "Dynamic queue length
 * thresholds for shared-memory packet switches", 1998.)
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

  get isFull(): boolean {
    return this.#held >= this.#limit;
  }

  canAcquire(namespace: string): boolean {
    return (this.#heldBy.get(namespace) ?? 0) < HELD_PER_FREE_SLOT * (this.#limit - this.#held);
  }

  acquire(namespace: string): void {
    this.#heldBy.set(namespace, (this.#heldBy.get(namespace) ?? 0) + 1);
    this.#held += 1;
  }

  release(namespace: string): void {
    const remaining = (this.#heldBy.get(namespace) ?? 0) - 1;
    if (remaining < 0) throw new RangeError(`namespace ${namespace} holds no slot`);
    if (remaining === 0) this.#heldBy.delete(namespace);
    else this.#heldBy.set(namespace, remaining);
    this.#held -= 1;
  }
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const MAX_MINTS_PER_MINUTE = 6;
const MAX_MINTS_PER_HOUR = 30;

/**
 * Limits how often a secret_id is minted (requested from Vault) for each pod, so that a pod that keeps failing does not
 * overload Vault.
 */
export class PodMintLimit {
  /** The times of each pod's recent mints, by UID. The pod that has gone longest without a mint comes first. */
  readonly #mints = new Map<string, readonly number[]>();

  get size(): number {
    return this.#mints.size;
  }

  /** Returns the earliest time (ms, monotonic) at which the pod's next mint may start, which is `now` or later. */
  mayMintAt(uid: string, now: number): number {
    const mints = this.#mints.get(uid) ?? [];
    const minuteStart = mints.at(-MAX_MINTS_PER_MINUTE) ?? -Infinity;
    const hourStart = mints.at(-MAX_MINTS_PER_HOUR) ?? -Infinity;
    return Math.max(now, minuteStart + MINUTE_MS, hourStart + HOUR_MS);
  }

  record(uid: string, now: number): void {
    const mints = [...(this.#mints.get(uid) ?? []), now].slice(-MAX_MINTS_PER_HOUR);
    this.#mints.delete(uid);
    this.#mints.set(uid, mints);
    this.#dropOlderThan(now - HOUR_MS);
  }

  /** Removes a mint that has failed, because failed mints do not count towards the limit. */
  undoRecord(uid: string, recordedAt: number): void {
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

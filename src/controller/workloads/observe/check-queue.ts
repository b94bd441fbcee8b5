/** A path in Vault that the leader reads once per interval. Times are in milliseconds on the monotonic clock. */
export interface Check {
  dueAt: number;
  /** The Kubernetes namespaces whose pods use the path. */
  namespaces: readonly string[];
}

/** Under a quota, nearly all checks are refused. This is still more than several tenants' own quotas can hold back. */
const MAX_OFFERS = 5_000;

/**
 * Decides which checks go first while more are due than may be sent. Neither of its two orders is enough alone: by age, a
 * team with many paths would hold up the others, and by turns, that team's own paths would wait for hours.
 */
export class CheckQueue<Item extends Check> {
  /** In the order of their turns. */
  readonly #byNamespace = new Map<string, readonly Item[]>();
  #all: Item[] = [];
  #hasUnneeded = false;

  namespaces(): Iterable<string> {
    return this.#byNamespace.keys();
  }

  /** Replaces a namespace's checks, and returns those that no namespace needs any more. */
  set(namespace: string, checks: readonly Item[]): Item[] {
    const [before, after] = [new Set(this.#byNamespace.get(namespace)), new Set(checks)];
    if (checks.length > 0) this.#byNamespace.set(namespace, checks);
    else this.#byNamespace.delete(namespace);
    for (const added of after.difference(before)) {
      if (!isNeeded(added)) this.#all.push(added);
      added.namespaces = added.namespaces.concat(namespace);
    }
    const removed = [...before.difference(after)];
    for (const one of removed) one.namespaces = one.namespaces.filter((name) => name !== namespace);
    this.#hasUnneeded ||= removed.length > 0;
    return removed.filter((one) => !isNeeded(one));
  }

  /** @param take accepts a check that is due, and then moves its `dueAt` */
  *byAge(take: (check: Item) => boolean): Generator<Item, undefined> {
    if (this.#hasUnneeded) this.#all = this.#all.filter(isNeeded);
    this.#hasUnneeded = false;
    // Little has moved since the last call, so this sort takes linear time.
    this.#all.sort((a, b) => a.dueAt - b.dueAt);
    for (const check of this.#all.slice(0, MAX_OFFERS)) if (take(check)) yield check;
  }

  *byTurns(take: (check: Item) => boolean): Generator<Item, undefined> {
    for (const [namespace, checks] of this.#byNamespace) {
      const oldest = checks.reduce((a, b) => (b.dueAt < a.dueAt ? b : a));
      if (!take(oldest)) continue;
      // This moves the namespace to the end, where the loop reaches it again.
      this.#byNamespace.delete(namespace);
      this.#byNamespace.set(namespace, checks);
      yield oldest;
    }
  }
}

function isNeeded({ namespaces }: Check): boolean {
  return namespaces.length > 0;
}

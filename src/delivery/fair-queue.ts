/** One pod in the queue. */
export interface Ticket {
  readonly namespace: string;
  readonly role: string;
  readonly uid: string;
}

type Lane = Set<string>;

/**
 * Namespaces take turns, then the roles of a namespace, then the pods of a role by arrival. A parked
 * role keeps its pods, but gets no turns. Maps and Sets keep insertion order: the first key is next.
 * `add` and `remove` are O(1). `take` is linear in the namespaces that it skips, `park` and `unpark`
 * in the namespaces of the role, and `drain` in its pods.
 */
export class FairQueue {
  /** Lanes that get turns, by namespace and role. */
  readonly #turns = new Map<string, Map<string, Lane>>();
  /** All lanes, by role and namespace. */
  readonly #lanes = new Map<string, Map<string, Lane>>();
  readonly #parked = new Set<string>();

  add({ namespace, role, uid }: Ticket): void {
    const lanes = getOrMake(this.#lanes, role, () => new Map<string, Lane>());
    const lane = getOrMake(lanes, namespace, () => new Set<string>());
    lane.add(uid);
    if (!this.#parked.has(role)) this.#giveTurn(namespace, role, lane);
  }

  remove({ namespace, role, uid }: Ticket): void {
    const lane = this.#lanes.get(role)?.get(namespace);
    if (!lane?.delete(uid) || lane.size > 0) return;
    this.#dropTurn(namespace, role);
    const lanes = this.#lanes.get(role);
    lanes?.delete(namespace);
    if (lanes?.size === 0) this.#lanes.delete(role);
  }

  /** The namespace and the role of the returned pod then go last. */
  take(mayServe: (namespace: string) => boolean): Ticket | undefined {
    for (const [namespace, roles] of this.#turns) {
      if (!mayServe(namespace)) continue;
      const [role, lane] = first(roles);
      const [uid] = lane;
      if (uid === undefined) throw new Error(`the lane of ${namespace} is empty`);
      const ticket = { namespace, role, uid };
      this.#rotate(namespace, role);
      this.remove(ticket);
      return ticket;
    }
    return undefined;
  }

  park(role: string): void {
    this.#parked.add(role);
    for (const namespace of this.#lanes.get(role)?.keys() ?? []) this.#dropTurn(namespace, role);
  }

  unpark(role: string): void {
    if (!this.#parked.delete(role)) return;
    for (const [namespace, lane] of this.#lanes.get(role) ?? []) {
      this.#giveTurn(namespace, role, lane);
    }
  }

  has(role: string): boolean {
    return this.#lanes.has(role);
  }

  *waitingFor(role: string): Iterable<string> {
    for (const lane of this.#lanes.get(role)?.values() ?? []) yield* lane;
  }

  /** Removes all pods of a role and returns them, in each namespace by arrival. */
  drain(role: string): Ticket[] {
    const tickets: Ticket[] = [];
    for (const [namespace, lane] of this.#lanes.get(role) ?? []) {
      for (const uid of lane) tickets.push({ namespace, role, uid });
      this.#dropTurn(namespace, role);
    }
    this.#lanes.delete(role);
    return tickets;
  }

  #giveTurn(namespace: string, role: string, lane: Lane): void {
    getOrMake(this.#turns, namespace, () => new Map<string, Lane>()).set(role, lane);
  }

  #dropTurn(namespace: string, role: string): void {
    const roles = this.#turns.get(namespace);
    roles?.delete(role);
    if (roles?.size === 0) this.#turns.delete(namespace);
  }

  #rotate(namespace: string, role: string): void {
    const roles = this.#turns.get(namespace);
    const lane = roles?.get(role);
    if (roles === undefined || lane === undefined) return;
    roles.delete(role);
    roles.set(role, lane);
    this.#turns.delete(namespace);
    this.#turns.set(namespace, roles);
  }
}

function getOrMake<Key, Value>(map: Map<Key, Value>, key: Key, make: () => Value): Value {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = make();
  map.set(key, made);
  return made;
}

function first<Key, Value>(map: Map<Key, Value>): [Key, Value] {
  for (const entry of map) return entry;
  throw new Error('an empty map has no first entry');
}

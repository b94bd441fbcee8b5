/** One pod in the queue. */
export interface Ticket {
  readonly namespace: string;
  readonly role: string;
  readonly uid: string;
}

/** The pods of one role in one namespace, by UID. */
type Lane<Pod> = Map<string, Pod>;

/**
 * Namespaces take turns, then the roles of a namespace, then the pods of a role by arrival. A parked
 * role keeps its pods, but gets no turns. Maps keep insertion order: the first key is next.
 * `add` and `remove` are O(1). `take` is linear in the namespaces that it skips, `park` and `unpark`
 * in the namespaces of the role, and `drain` in its pods.
 */
export class FairQueue<Pod extends Ticket = Ticket> {
  /** Lanes that get turns, by namespace and role. */
  readonly #turns = new Map<string, Map<string, Lane<Pod>>>();
  /** All lanes, by role and namespace. */
  readonly #lanes = new Map<string, Map<string, Lane<Pod>>>();
  readonly #parked = new Set<string>();

  add(pod: Pod): void {
    const { namespace, role, uid } = pod;
    const lane = ensureInner(ensureInner(this.#lanes, role), namespace).set(uid, pod);
    if (!this.#parked.has(role)) ensureInner(this.#turns, namespace).set(role, lane);
  }

  remove({ namespace, role, uid }: Ticket): void {
    const lane = this.#lanes.get(role)?.get(namespace);
    if (!lane?.delete(uid) || lane.size > 0) return;
    deleteInner(this.#turns, namespace, role);
    deleteInner(this.#lanes, role, namespace);
  }

  /** The namespace and the role of the returned pod then go last. */
  take(mayServe: (namespace: string) => boolean): Pod | undefined {
    for (const [namespace, roles] of this.#turns) {
      if (!mayServe(namespace)) continue;
      const [lane] = roles.values();
      const [pod] = lane?.values() ?? [];
      if (pod === undefined) throw new Error(`the lane of ${namespace} is empty`);
      moveToEnd(roles, pod.role);
      moveToEnd(this.#turns, namespace);
      this.remove(pod);
      return pod;
    }
    return undefined;
  }

  park(role: string): void {
    this.#parked.add(role);
    for (const [namespace] of this.#lanes.get(role) ?? [])
      deleteInner(this.#turns, namespace, role);
  }

  unpark(role: string): void {
    if (!this.#parked.delete(role)) return;
    for (const [namespace, lane] of this.#lanes.get(role) ?? []) {
      ensureInner(this.#turns, namespace).set(role, lane);
    }
  }

  has(role: string): boolean {
    return this.#lanes.has(role);
  }

  *waitingFor(role: string): Iterable<Pod> {
    for (const lane of this.#lanes.get(role)?.values() ?? []) yield* lane.values();
  }

  *[Symbol.iterator](): Iterator<Pod> {
    for (const role of this.#lanes.keys()) yield* this.waitingFor(role);
  }

  /** Removes all pods of a role and returns them, in each namespace by arrival. */
  drain(role: string): Pod[] {
    const pods = [...this.waitingFor(role)];
    for (const pod of pods) this.remove(pod);
    return pods;
  }
}

/** The map under `key`, which is created if it is missing. */
function ensureInner<Value>(
  maps: Map<string, Map<string, Value>>,
  key: string,
): Map<string, Value> {
  const map = maps.get(key) ?? new Map<string, Value>();
  maps.set(key, map);
  return map;
}

function deleteInner(maps: Map<string, Map<string, unknown>>, key: string, innerKey: string): void {
  const map = maps.get(key);
  map?.delete(innerKey);
  if (map?.size === 0) maps.delete(key);
}

function moveToEnd(map: Map<string, unknown>, key: string): void {
  const value = map.get(key);
  if (map.delete(key)) map.set(key, value);
}

import type { Kind } from './kinds.ts';
import { type KubeObject, keyOf } from './object.ts';

export interface Change {
  readonly isDeleted: boolean;
  readonly version: number;
  readonly kind: Kind;
  /** As it is after the change; a deleted one as it was, at the version of its deletion. */
  readonly object: KubeObject;
  readonly previous: KubeObject | undefined;
}

/** The history is bounded, as a real watch cache is. */
const MAX_LENGTH = 20_000;

/** Objects of all kinds under one resourceVersion, and the history of their changes. */
export class Store {
  /** The version of the latest change. */
  version = 0;
  /** Every listener sees every change, in order, even when one of them makes the next. */
  readonly listeners = new Set<(change: Change) => void>();
  #kinds = new Map<Kind, Map<string, KubeObject>>();
  /** The latest changes, one for each version. */
  #history: Change[] = [];
  readonly #untold: Change[] = [];

  find(kind: Kind, namespace: string, name: string): KubeObject | undefined {
    return this.#objectsOf(kind).get(`${namespace}/${name}`);
  }

  /** All objects of a kind, by namespace and name. Undefined if the history no longer reaches that version. */
  allAt(kind: Kind, version: number): KubeObject[] | undefined {
    const since = this.changesSince(version);
    return since && inOrder(undo(this.#objectsOf(kind), kind, since));
  }

  /** Stores the object at the next version, which it then carries. */
  write(kind: Kind, object: KubeObject): KubeObject {
    return this.#change(kind, object, false);
  }

  remove(kind: Kind, object: KubeObject): KubeObject {
    return this.#change(kind, object, true);
  }

  /** The changes after `version`, or undefined when the history no longer reaches back to it. */
  changesSince(version: number): readonly Change[] | undefined {
    const oldest = this.version - this.#history.length;
    return version < oldest ? undefined : this.#history.slice(version - oldest);
  }

  /** Forgets the history up to now, as a compaction does. */
  forgetHistory(): void {
    this.#history = [];
  }

  /** Returns the function that restores the present objects and version, without a history. */
  backUp(): () => void {
    const saved = { version: this.version, kinds: copyOf(this.#kinds) };
    return () => {
      this.version = saved.version;
      this.#kinds = copyOf(saved.kinds);
      this.forgetHistory();
    };
  }

  #objectsOf(kind: Kind): Map<string, KubeObject> {
    const objects = this.#kinds.get(kind) ?? new Map<string, KubeObject>();
    this.#kinds.set(kind, objects);
    return objects;
  }

  #change(kind: Kind, given: KubeObject, isDeleted: boolean): KubeObject {
    const version = ++this.version;
    const object = { ...given, metadata: { ...given.metadata, resourceVersion: String(version) } };
    const objects = this.#objectsOf(kind);
    const change = { isDeleted, version, kind, object, previous: objects.get(keyOf(object)) };
    if (isDeleted) objects.delete(keyOf(object));
    else objects.set(keyOf(object), object);
    if (this.#history.push(change) > 2 * MAX_LENGTH) this.#history.splice(0, MAX_LENGTH);
    // A change that a listener makes waits for its turn.
    if (this.#untold.push(change) === 1) this.#tell();
    return object;
  }

  #tell(): void {
    try {
      for (const change of this.#untold) for (const hear of [...this.listeners]) hear(change);
    } finally {
      this.#untold.length = 0;
    }
  }
}

function copyOf(kinds: ReadonlyMap<Kind, Map<string, KubeObject>>) {
  return new Map([...kinds].map(([kind, objects]) => [kind, new Map(objects)]));
}

function undo(
  objects: ReadonlyMap<string, KubeObject>,
  kind: Kind,
  changes: readonly Change[],
): Map<string, KubeObject> {
  const past = new Map(objects);
  for (const change of changes.toReversed()) {
    if (change.kind !== kind) continue;
    if (change.previous) past.set(keyOf(change.object), change.previous);
    else past.delete(keyOf(change.object));
  }
  return past;
}

function inOrder(objects: ReadonlyMap<string, KubeObject>): KubeObject[] {
  return [...objects].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, object]) => object);
}

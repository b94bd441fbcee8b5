import type { PodEvent } from './pod-facts.ts';

/** Finds the pods that have gone while no watch was open. Copying all UIDs when a list starts would stall a large leader. */
export class Relist {
  readonly #kept: ReadonlyMap<string, unknown>;
  /** The kept pods that the current list has reported. Undefined if none can be missing. */
  #listed: Set<string> | undefined;

  /** @param kept by UID */
  constructor(kept: ReadonlyMap<string, unknown>) {
    this.#kept = kept;
  }

  /** Call this once the event's pod is stored. Returns the UIDs of the pods that the event shows to be gone. */
  take(event: PodEvent): string[] {
    const listed = this.#listed;
    if (event.kind === 'gone') return [event.uid];
    if (event.kind === 'pod' && this.#kept.has(event.facts.uid)) listed?.add(event.facts.uid);
    if (event.kind === 'sync-started') this.#listed = this.#kept.size > 0 ? new Set() : undefined;
    if (event.kind !== 'sync-finished' || listed === undefined) return [];
    this.#listed = undefined;
    return [...this.#kept.keys()].filter((uid) => !listed.has(uid));
  }
}

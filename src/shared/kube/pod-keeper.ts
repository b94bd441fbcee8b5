import type { Term } from '../base/term.ts';
import type { PodEvent, PodFacts } from './pod-facts.ts';
import { Relist } from './relist.ts';

/**
 * A base class that stores one record for each pod of interest. Every controller keeps these records, so that a new
 * leader has them at once. The leader's `work` starts when all pods have been listed, and ends with its term.
 */
export abstract class PodKeeper<Kept, Work extends Disposable> implements Disposable {
  /** By UID. */
  protected readonly pods = new Map<string, Kept>();
  /** Undefined unless this controller leads, and has listed all pods. */
  protected work: Work | undefined;
  readonly #relist = new Relist(this.pods);
  #isListed = false;
  #term: Term | undefined;

  protected abstract see(facts: PodFacts): void;
  protected abstract forget(uid: string): void;
  protected abstract startWork(term: Term): Work;

  take(event: PodEvent): void {
    if (event.kind === 'pod') this.see(event.facts);
    for (const uid of this.#relist.take(event)) this.forget(uid);
    if (event.kind !== 'sync-finished') return;
    this.#isListed = true;
    this.#start();
  }

  /** Works until the term is over or another one starts. */
  lead(term: Term): void {
    this[Symbol.dispose]();
    this.#term = term;
    term.signal.addEventListener('abort', () => {
      if (this.#term === term) this[Symbol.dispose]();
    });
    this.#start();
  }

  [Symbol.dispose](): void {
    this.work?.[Symbol.dispose]();
    this.work = undefined;
    this.#term = undefined;
  }

  #start(): void {
    if (this.#isListed && this.#term?.signal.aborted === false)
      this.work ??= this.startWork(this.#term);
  }
}

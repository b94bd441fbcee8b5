import type { Clock } from '../base/clock.ts';
import { sanitize } from '../base/sanitize.ts';
import type { PodFacts } from '../kube/pod-facts.ts';
import { podRef, type TermGuard } from './delivery.ts';
import type { DeliveryReport } from './delivery-report.ts';

/** Older pods are left alone, or each new leader would repeat the warnings of all pods. */
const RECENT_MS = 15 * 60_000;
const MOST_LINES = 5;

/** Sanitised, because the pod's owner can write this annotation too. */
export function warningLines(text: string): string[] {
  return text === '' ? [] : text.split('\n', MOST_LINES).map((line) => sanitize(line));
}

/** Reports what the admission policy has noted on a new pod: once for each leader, whether or not we serve the pod. */
export class ManifestWarnings {
  readonly #report: (report: DeliveryReport) => void;
  readonly #clock: Clock;
  readonly #term: TermGuard;
  /** The facts of a pod are kept only until it is reported. */
  readonly #pods = new Map<string, PodFacts | undefined>();

  constructor(report: (report: DeliveryReport) => void, clock: Clock, term: TermGuard) {
    this.#report = report;
    this.#clock = clock;
    this.#term = term;
  }

  get uids(): Iterable<string> {
    return this.#pods.keys();
  }

  update(facts: PodFacts): void {
    const { uid, warnings } = facts;
    if (warnings === undefined || this.#clock.wallClock() - warnings.createdAt > RECENT_MS) {
      return this.forget(uid);
    }
    if (this.#pods.has(uid) && this.#pods.get(uid) === undefined) return;
    if (!this.#term.isLeading()) return void this.#pods.set(uid, facts);
    this.#pods.set(uid, undefined);
    const detail = warningLines(warnings.text).join('; ');
    this.#report({ kind: 'manifest-warning', pod: podRef(facts), detail });
  }

  /** The previous leader may have had no time for these. They come after the first mints. */
  takeOver(): void {
    this.#clock.callAt(this.#clock.now(), () => {
      for (const facts of this.#pods.values()) if (facts !== undefined) this.update(facts);
    });
  }

  forget(uid: string): void {
    this.#pods.delete(uid);
  }
}

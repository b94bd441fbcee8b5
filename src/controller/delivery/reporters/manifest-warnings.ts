import { sanitize } from '../../../shared/base/sanitize.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { fitText } from '../../../shared/wire/diagnosis.ts';
import { type LeadershipGuard, podRef } from '../delivery.ts';
import type { ReportDeps } from './pod-reports.ts';

/** Only pods younger than this are reported. Otherwise each new leader would repeat the warnings of all pods. */
const MAX_POD_AGE_MS = 15 * 60_000;
const MAX_LINES = 5;
/** Leaves room in an Event for the words around the warnings. */
const MAX_LENGTH = 900;

/**
 * Splits the annotation with the warnings into lines. They are sanitised, because the pod's owner can write this
 * annotation too.
 */
export function warningLines(text: string): string[] {
  return text === ''
    ? []
    : text.split('\n', MAX_LINES).map((line) => sanitize(line, [], MAX_LENGTH));
}

/**
 * Reports the warnings that the admission policy has written into an annotation of a new pod. Each leader reports them
 * once, whether or not the pod gets a credential.
 */
export class ManifestWarnings {
  readonly #deps: ReportDeps & LeadershipGuard;
  /** The pods with warnings, by UID. A pod's facts are kept only until its warnings are reported. */
  readonly #pods = new Map<string, PodFacts | 'reported'>();

  constructor(deps: ReportDeps & LeadershipGuard) {
    this.#deps = deps;
  }

  get uids(): Iterable<string> {
    return this.#pods.keys();
  }

  update(facts: PodFacts): void {
    const { clock, confirmLead, report } = this.#deps;
    const { uid, warnings } = facts;
    if (warnings === undefined || clock.wallClock() - warnings.createdAt > MAX_POD_AGE_MS) {
      return this.forget(uid);
    }
    if (this.#pods.get(uid) === 'reported') return;
    if (!confirmLead()) {
      this.#pods.set(uid, facts);
      return;
    }
    this.#pods.set(uid, 'reported');
    const detail = fitText(
      warningLines(warnings.text).join('; '),
      MAX_LENGTH,
      `the annotation ${ANNOTATION.warnings}`,
    );
    report({ kind: 'manifest-warning', pod: podRef(facts), detail });
  }

  /**
   * Reports the warnings that the previous leader may have missed. This is deferred with a timer, so that the new
   * leader first starts to deliver credentials to the waiting pods.
   */
  takeOver(): void {
    const { clock } = this.#deps;
    clock.callAt(clock.now(), () => {
      for (const facts of this.#pods.values()) if (facts !== 'reported') this.update(facts);
    });
  }

  forget(uid: string): void {
    this.#pods.delete(uid);
  }
}

/**
 * The one record of something that is wrong. Events, metrics, `status`, its page and the doctor all render it, and none
 * of them decides again how serious it is, or whose it is.
 */
import type { Explanation } from '../../base/explanation.ts';

/**
 * - `problem`: an app can't start, or has a secret that no longer works.
 * - `warning`: the app may still be fine.
 * - `notice`: normal while a pod starts, or as the pod is set up.
 */
export type Severity = 'problem' | 'warning' | 'notice';

export const SEVERITY_RANK: Readonly<Record<Severity, number>> = {
  problem: 0,
  warning: 1,
  notice: 2,
};

/** Who is alerted. The app's team hears of what comes from its manifests and its secrets. */
export type Team = 'app' | 'platform';

/** A pod, a real Secret, or a workload, whose `name` includes its kind, as in `deployment/web`. */
export interface Subject {
  readonly namespace: string;
  readonly name: string;
  /** Empty if the subject uses no role. */
  readonly role: string;
}

export interface Problem<Reason extends string = string> extends Explanation {
  /** Programs decide by this. It is also the value of the label `reason` in the metrics, so it never changes. */
  readonly reason: Reason;
  readonly subject: Subject;
  /** When the problem began, or when it will occur, in milliseconds since the Unix epoch. */
  readonly since: number;
  readonly severity: Severity;
  readonly owner: Team;
  /** Separates the problems with one reason that need different remedies. `status` shows those that agree as one group. */
  readonly topic: string;
}

/** A row of the table of reasons, which has one file in this folder for each stage of a pod's life. */
export interface Row<Details> {
  readonly severity: Severity;
  readonly owner: Team;
  readonly explain: (details: Details) => Explanation;
}

import { type Advice, type AssignedAdvice, forApp, type Remedy } from '../../../base/advice.ts';
import type { KnownSetup } from '../../setup-remedy.ts';
import type { Severity, Team } from '../problem.ts';

/** What every row may use: the commands for one workload, complete enough to paste, and what its pods lack. */
export interface Circumstances {
  readonly restart: Advice;
  readonly follow: Advice;
  /** Starts an aborted Argo Rollout again. */
  readonly retry: Advice;
  /** Skips the remaining steps of an Argo Rollout. */
  readonly promote: Advice;
  readonly deletePods: (names: readonly string[]) => Advice;
  readonly describePod: (name: string) => Advice;
  // The next ones are whole clauses, because a command is not always the way.
  readonly resume: Advice;
  /** Returns to the last good revision. Undefined if there is no way back. */
  readonly goBack: Remedy | undefined;
  /** Ends a remedy that changes the pod template. It is empty unless a StatefulSet would keep a failed pod. */
  readonly thenDeleteKeptPods: Remedy;
  readonly fixSecret: Remedy;
  readonly restoreSecret: (path: string) => Remedy;
  readonly changeCount: number;
  /** Each change is a lease or certificate that is due. */
  readonly hasOnlyRotations: boolean;
  /** Undefined without namespace roles. */
  readonly setup: KnownSetup | undefined;
}

interface Traits<Event> {
  /** `app-unless-outage`: any pod that is down can cause it, so it is the platform's while a pod waits for its secrets. */
  readonly owner: Team | 'app-unless-outage';
  /** These two replace the values of the row's state. */
  readonly severity?: Severity;
  readonly event?: Event;
}

export interface WorkloadRow<Details, Event> extends Traits<Event> {
  readonly explain: (
    details: Details,
    circumstances: Circumstances,
  ) => readonly [message: string, remedy: AssignedAdvice];
}

export function row<Details, const Event extends string = never>(
  traits: Traits<Event>,
  explain: WorkloadRow<Details, Event>['explain'],
): WorkloadRow<Details, Event> {
  return { ...traits, explain };
}

export const APP = { owner: 'app' } as const;
export const PLATFORM = { owner: 'platform' } as const;

export const USE_RESTART_REMEDY = forApp`use vault-on-change: restart`;
export const NAME_ANOTHER_VERSION = forApp`change or remove ?version= in the path and deploy that, or undelete the version if it was only deleted`;
export const LEAK_PAGE = 'docs/how-to/leaked-secret.md';

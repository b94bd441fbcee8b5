/** Turns a workload's status into the problems that Events, the log, the metrics and the status page show. */

import { advise } from '../../../shared/base/advice.ts';
import type { Explanation } from '../../../shared/base/explanation.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { EventReason } from '../../../shared/kube/events/reasons.ts';
import type { Problem, Subject } from '../../../shared/wire/problems/problem.ts';
import type { Circumstances } from '../../../shared/wire/problems/workloads/row.ts';
import {
  rowOf,
  type SymptomWithState,
  type WorkloadState,
} from '../../../shared/wire/problems/workloads.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { awaitsSecrets } from '../../pods/rollout-pod.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { listed } from '../listed.ts';
import { type Change, realSecretsIn } from '../versions-annotation.ts';
import { circumstancesOf } from './commands.ts';
import { wasStuckBeforeRelease } from './way-back.ts';

export interface WorkloadProblem extends Problem<SymptomWithState['reason']> {
  readonly state: WorkloadState;
  /** Undefined if the problem gets no Warning Event. */
  readonly eventReason: EventReason | undefined;
  /** The Event is written again at once if this changes. Unlike `topic`, it ignores details that need no new action. */
  readonly eventTopic: string;
}

type Words = Explanation & Partial<Pick<WorkloadProblem, 'eventTopic'>>;

/**
 * Returns the state of the workload's rollout first, and then the warnings about its secrets. The list is empty if
 * the workload is up to date and a change of any of its secrets would start a rollout.
 * @param setup undefined without namespace roles
 */
export function problemsOf(workload: KnownWorkload, setup?: KnownSetup): WorkloadProblem[] {
  const symptoms = symptomsOf(workload);
  if (symptoms.length === 0) return [];
  const circumstances = circumstancesOf(workload, setup);
  const subject = workloadNameOf(workload);
  const teamForPodDown = workload.pods.some(awaitsSecrets) ? 'platform' : 'app';
  return symptoms.map((symptom) => {
    const { severity, owner, event, explain } = rowOf(symptom);
    const [cause, advice] = explain(symptom, circumstances);
    const words = inContext({ message: cause, remedy: advice }, symptom, workload, circumstances);
    // An Event must not go on advising a command that no longer works.
    const { message, remedy, eventTopic = String(remedy) } = words;
    return {
      state: symptom.state,
      reason: symptom.reason,
      subject,
      since: workload.lastTransitionAt,
      severity,
      owner: owner === 'app-unless-outage' ? teamForPodDown : owner,
      // A group shows one remedy, and a remedy may have commands that name its workload.
      topic: `${message} ${String(remedy)}`,
      message,
      remedy,
      eventReason: event,
      eventTopic,
    };
  });
}

export function workloadNameOf({ owner, pods }: KnownWorkload): Subject {
  // An unknown kind keeps its API group, which tells it from a built-in namesake.
  const name = sanitize(`${owner.kind.toLowerCase()}/${owner.name}`);
  return { namespace: owner.namespace, name, role: pods[0]?.role ?? '' };
}

/** Returns a phrase such as `secret/shop/api has version 3`. */
export function describeChanges(changes: readonly Change[]): string {
  return listed(changes.map(({ description }) => description));
}

function symptomsOf({
  status,
  facts,
  blocker,
  recordProblem,
  unchecked,
}: KnownWorkload): SymptomWithState[] {
  const { progress } = status;
  // The team has just removed the annotation, and Kubernetes is replacing the pods that have it.
  const isUpdating = facts?.updatedPods === 'none' || facts?.updatedPods === 'some';
  const isLeaving = blocker?.reason === 'not-asked' && isUpdating;
  const warnings = [
    progress.state === 'current' && !isLeaving && blocker,
    ...status.warnings,
    recordProblem,
  ].flatMap((one): SymptomWithState | [] => (one ? { state: 'unfollowed', ...one } : []));
  if ('reason' in progress) return [progress, ...warnings];
  if (progress.state !== 'current') return [{ state: 'rolling', reason: 'rolling' }, ...warnings];
  return warnings.length === 0 && unchecked ? [{ state: 'unchecked', ...unchecked }] : warnings;
}

/** Adds what the row's words mean for the workload in this state. */
function inContext(
  { message, remedy }: Explanation,
  { state, reason }: SymptomWithState,
  workload: KnownWorkload,
  circumstances: Circumstances,
): Words {
  const changes = describeChanges(workload.status.changes);
  switch (state) {
    case 'rolling':
      return { message: message + (changes && `, because ${changes}`), remedy };
    case 'stuck': {
      const stuck = { message: `the rollout is stuck because ${message}`, remedy };
      return reason === 'pod-unready'
        ? withSuspect(stuck, workload, circumstances)
        : { ...stuck, eventTopic: message + String(remedy) };
    }
    case 'waiting':
    case 'outdated': {
      const words = { message: (changes && `${changes}, but `) + message, remedy };
      // Someone who writes a value expects it to roll out, and has to learn that it waits too.
      if (reason === 'failing-release') return { ...words, eventTopic: changes };
      return reason === 'halted' ? { ...words, eventTopic: changes + String(remedy) } : words;
    }
    default:
      return reason === workload.blocker?.reason
        ? { message: `a changed secret would start no rollout, because ${message}`, remedy }
        : { message, remedy };
  }
}

/** Adds whether the secrets or the release are new in the failing revision, and the way back. */
function withSuspect(
  stuck: Explanation,
  workload: KnownWorkload,
  { goBack, thenDeleteKeptPods, fixSecret, restart }: Circumstances,
): Words {
  const { comparison, versionsAnnotation } = workload.status;
  if (comparison === undefined) return stuck;
  if (comparison.secrets.length === 0) {
    const changed = listed(comparison.isSameRelease ? realSecretsIn(versionsAnnotation) : []);
    if (changed === '') return stuck;
    const message = `${stuck.message}, and the only change is that of the Secret ${changed}`;
    const remedy = advise`${stuck.remedy}, and correct the value in Vault soon: an undo doesn't restore a Secret, and an old container that restarts gets the new value too`;
    return { message, remedy, eventTopic: changed };
  }
  const versions = listed(
    comparison.secrets.map(({ path, version }) => `${path} has version ${version}`),
  );
  const suspect = comparison.isSameRelease
    ? `the only change is that ${versions}`
    : `there are two possible causes: the release is new, and ${versions}`;
  // While a release is failing, a corrected value starts no rollout by itself.
  const fix = comparison.isSameRelease
    ? fixSecret
    : wasStuckBeforeRelease(workload) && advise`${fixSecret}, and then run ${restart}`;
  const inspect = fix ? advise`${stuck.remedy}, and ${fix}` : stuck.remedy;
  const remedy = goBack ? advise`${inspect}; to go back, ${goBack}${thenDeleteKeptPods}` : inspect;
  const message = `${stuck.message}, and ${suspect}`;
  return { message, remedy, eventTopic: suspect + String(remedy) };
}

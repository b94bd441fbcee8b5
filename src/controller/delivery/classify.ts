/** Decides which of all that is known about a waiting pod is its problem. `status` and the metrics both show the result. */

import type { Clock } from '../../shared/base/clock.ts';
import { inSentences } from '../../shared/base/explanation.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { roleOf } from '../../shared/kube/pod-facts.ts';
import type { Problem, Severity, Subject } from '../../shared/wire/problems/problem.ts';
import type { Circumstances } from '../../shared/wire/problems/starting/row.ts';
import type { StartReason, Symptom } from '../../shared/wire/problems/starting-pods.ts';
import { explain, ownerOf } from '../../shared/wire/problems/starting-pods.ts';
import { isNormalAtStart } from './eligibility.ts';
import type { PodRef, WaitingPod } from './reporters/delivery-report.ts';

/** After this long, what is normal while a pod starts is a problem. */
const NORMAL_FOR_MS = 120_000;

export interface StartProblem extends Problem<StartReason> {
  /** The pod has no init container of ours, so its app starts without its secrets. */
  readonly lacksContainer?: boolean;
}

/** The controllers' refusal comes first, and then the latest word on the pod: its own, or the delivery's. */
export function symptomOf(pod: WaitingPod): Symptom {
  if (pod.kind === 'ineligible')
    return isNormalAtStart(pod.reason) ? (pod.waitFailure ?? pod.facts.failure ?? pod) : pod;
  const symptom = pod.waitFailure ?? pod.problem ?? pod.facts.failure;
  return symptom && !isNormalAtStart(symptom.reason) ? symptom : { reason: 'in-progress' };
}

/** @param now on the monotonic clock */
export function severityAt({ reason }: Symptom, { sinceMs }: WaitingPod, now: number): Severity {
  return isNormalAtStart(reason) && now - sinceMs <= NORMAL_FOR_MS ? 'notice' : 'problem';
}

export function problemOf(
  pod: WaitingPod,
  clock: Clock,
  installation: Omit<Circumstances, 'pod'> = {},
): StartProblem {
  const symptom = symptomOf(pod);
  const { reason } = symptom;
  const circumstances = { ...installation, pod: pod.facts };
  const subject = subjectOf(pod.facts);
  const severity = severityAt(symptom, pod, clock.now());
  // Pods with the same cause form one group, whichever Secrets they name.
  const words = explain('secret' in symptom ? { ...symptom, secret: '' } : symptom, circumstances);
  const lateness = severity === 'problem' ? 'late' : '';
  const topic = isNormalAtStart(reason) ? lateness : words.topic;
  return {
    reason,
    subject,
    since: Math.round(clock.wallClock() - (clock.now() - pod.sinceMs)),
    severity,
    owner: ownerOf(symptom, circumstances),
    topic: topic ?? `${subject.namespace} ${subject.role} ${inSentences(words)}`,
    message: words.message,
    remedy: words.remedy,
    lacksContainer: lacksContainer(symptom),
  };
}

export function lacksContainer(symptom: Symptom): boolean {
  return 'lacksContainer' in symptom && symptom.lacksContainer === true;
}

/** The API server validates names, but an annotation can be any text. */
export function subjectOf(pod: PodRef): Subject {
  return { namespace: pod.namespace, name: pod.name, role: sanitize(roleOf(pod) ?? '') };
}

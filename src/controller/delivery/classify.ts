/** Decides which of all that is known about a waiting pod is its problem. `status` and the metrics both show the result. */

import { advise } from '../../shared/base/advice.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { inSentences } from '../../shared/base/explanation.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { crashOf } from '../../shared/kube/crash.ts';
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
  if (pod.kind === 'ineligible') {
    if (!isNormalAtStart(pod.reason)) return pod;
    return pod.waitFailure ?? pod.facts.failure ?? crashOf(pod.facts) ?? pod;
  }
  const symptom = pod.waitFailure ?? pod.problem ?? pod.facts.failure;
  return symptom && !isNormalAtStart(symptom.reason) ? symptom : { reason: 'in-progress' };
}

/** @param now on the monotonic clock */
export function severityAt(symptom: Symptom, { sinceMs }: WaitingPod, now: number): Severity {
  return isNormal(symptom) && now - sinceMs <= NORMAL_FOR_MS ? 'notice' : 'problem';
}

/** A container that has crashed is not running either, but no healthy pod starts that way. */
function isNormal(symptom: Symptom): boolean {
  return isNormalAtStart(symptom.reason) && !('exitCode' in symptom);
}

export function problemOf(
  pod: WaitingPod,
  clock: Clock,
  installation: Omit<Circumstances, 'pod'> = {},
): StartProblem {
  const symptom = symptomOf(pod);
  const severity = severityAt(symptom, pod, clock.now());
  const cause = inWords(symptom, { ...installation, pod: pod.facts });
  const lateness = severity === 'problem' ? 'late' : '';
  return {
    ...cause,
    subject: subjectOf(pod.facts),
    since: Math.round(clock.wallClock() - (clock.now() - pod.sinceMs)),
    severity,
    topic: isNormal(symptom) ? lateness : cause.topic,
    lacksContainer: lacksContainer(symptom),
  };
}

/** A failed pod is only a warning, whoever is to blame: its cause may be long gone, and a later pod may have done its work. */
export function failureProblem(
  symptom: Symptom,
  circumstances: Circumstances,
): Omit<Problem<StartReason>, 'subject' | 'since'> {
  // Without `waits`, the remedy promises no retry.
  const cause = inWords(
    'waits' in symptom ? { ...symptom, waits: undefined } : symptom,
    circumstances,
  );
  const remedy = advise`${cause.remedy}; a failed pod never starts again, so run its Job again if needed, and delete the pod to clear this warning`;
  return { ...cause, severity: 'warning', remedy };
}

function inWords(
  symptom: Symptom,
  circumstances: Circumstances,
): Omit<Problem<StartReason>, 'subject' | 'since' | 'severity'> {
  const { pod = {} } = circumstances;
  // Pods with the same cause form one group, whichever Secrets they name.
  const words = explain('secret' in symptom ? { ...symptom, secret: '' } : symptom, circumstances);
  const ownTopic = () => `${pod.namespace} ${sanitize(roleOf(pod) ?? '')} ${inSentences(words)}`;
  return {
    reason: symptom.reason,
    owner: ownerOf(symptom, circumstances),
    topic: ('exitCode' in symptom ? undefined : words.topic) ?? ownTopic(),
    message: words.message,
    remedy: words.remedy,
  };
}

export function lacksContainer(symptom: Symptom): boolean {
  return 'lacksContainer' in symptom && symptom.lacksContainer === true;
}

/** The API server validates names, but an annotation can be any text. */
export function subjectOf(pod: PodRef): Subject {
  return { namespace: pod.namespace, name: pod.name, role: sanitize(roleOf(pod) ?? '') };
}

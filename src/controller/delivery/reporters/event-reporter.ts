import { forPlatform, runnable } from '../../../shared/base/advice.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { inSentences, MAX_MESSAGE_LENGTH, quoted } from '../../../shared/base/explanation.ts';
import { leadersNotice, type PodNotice } from '../../../shared/kube/events/events-api.ts';
import type { Words } from '../../../shared/wire/problems/starting/row.ts';
import { explain } from '../../../shared/wire/problems/starting-pods.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { isNormalAtStart } from '../eligibility.ts';
import type { PodRef, ProblemReport } from './delivery-report.ts';
import { type DeliveryReport, symptomIn, waitReasonOf } from './delivery-report.ts';

/**
 * Returns the Kubernetes Event which says that a pod has its credential, or why it has none and what to do. Returns
 * undefined if the report needs no Event, or would repeat one.
 */
export function eventForReport(report: DeliveryReport, setup?: KnownSetup): PodNotice | undefined {
  const warning = (problem: ProblemReport, given?: string): PodNotice | undefined => {
    const { pod, kind } = problem;
    const symptom = symptomIn(problem);
    if (isNormalAtStart(symptom.reason)) return undefined;
    const words = explain(symptom, { pod, setup });
    const topic = given ?? waitReasonOf(symptom);
    const patience = kind === 'waiting' && words.isUsuallyBrief ? 'patient' : 'usual';
    return {
      pod,
      reason: 'VaultSecretFailed',
      topic,
      ...(topic === SECRETS_TOPIC && { sharedId: topic }),
      message: warningText(words, pod),
      urgency: kind === 'interception' ? 'urgent' : patience,
    };
  };
  if ('isReported' in report && report.isReported) return undefined;
  switch (report.kind) {
    case 'delivered':
    case 'delivered-by-another':
      return deliveredEvent(report);
    case 'wait-ended':
      return leadersNotice(report.pod, 'VaultSecretDelivered', '', 'The pod has its secrets');
    case 'ineligible':
    case 'waiting':
    case 'init-failed':
      return warning(report);
    case 'not-finished':
      // Without an exit code, a `waiting` report with the same reason follows, and that one becomes the Event.
      return report.exitCode === undefined ? undefined : warning(report, 'ended');
    case 'init-waiting':
      return warning(report, SECRETS_TOPIC);
    case 'interception':
      return warning(report, report.certainty);
    case 'manifest-warning':
      return {
        pod: report.pod,
        reason: 'VaultAnnotationIgnored',
        topic: '',
        sharedId: 'manifest',
        message: `The pod's manifest has the warning ${quoted(report.detail)}. Correct the manifest, and apply it again. If the warning names a setting of the chart instead, have your platform team change it, and then replace the pod.`,
        urgency: 'usual',
      };
    default:
      return undefined;
  }
}

/** All leaders update one Event about a pod's secrets, so that no warning remains for a secret that has been written. */
const SECRETS_TOPIC = 'write-failed';

function warningText(words: Words, pod: PodRef): string {
  if (words.mayBeBlocked) {
    const command = runnable(`kubernetes-vault doctor pod ${pod.namespace}/${pod.name}`);
    const text = inSentences({
      message: words.message,
      remedy: forPlatform`${words.remedy}. To find a blocking NetworkPolicy, run: ${command}`,
    });
    if (text.length <= MAX_MESSAGE_LENGTH) return text;
  }
  return inSentences(words);
}

function deliveredEvent(
  report: Extract<DeliveryReport, { kind: `delivered${string}` }>,
): PodNotice {
  const { pod, role } = report;
  const how =
    report.kind === 'delivered'
      ? `, ${formatDuration(report.times.delivered)} after the init container started`
      : '';
  return {
    pod,
    reason: 'VaultSecretDelivered',
    topic: '',
    // Controllers that report the same delivery use the same `sharedId`, so they write only one Event.
    sharedId: `delivered ${report.containerStartedAt}`,
    message: `A credential of role "${role.name}" was delivered${how}`,
    urgency: 'usual',
  };
}

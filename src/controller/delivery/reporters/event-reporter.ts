import { forPlatform, runnable } from '../../../shared/base/advice.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { inSentences, quoted } from '../../../shared/base/explanation.ts';
import {
  leadersNotice,
  MAX_MESSAGE_LENGTH,
  type PodNotice,
} from '../../../shared/kube/events/events-api.ts';
import {
  saysBadCertificate,
  saysSealed,
  saysThrottled,
} from '../../../shared/vault/client/vault-error.ts';
import type { Diagnosis } from '../../../shared/wire/diagnosis.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { isNormalAtStart } from '../eligibility.ts';
import { explain, type ProblemReport } from '../explain/explain.ts';
import {
  type DelayReason,
  type DeliveryReport,
  timeoutOf,
  waitReasonOf,
} from './delivery-report.ts';
import { type ControllersService, networkDoctorCommand } from './doctor-command.ts';

/**
 * Returns the Kubernetes Event which says that a pod has its credential, or why it has none and what to do. Returns
 * undefined if the report needs no Event, or would repeat one.
 */
export function eventForReport(
  report: DeliveryReport,
  setup?: KnownSetup,
  controllers?: ControllersService,
): PodNotice | undefined {
  const warning = (
    problem: ProblemReport,
    topic: string,
    urgency: PodNotice['urgency'] = 'usual',
  ): PodNotice => ({
    pod: problem.pod,
    reason: 'VaultSecretFailed',
    topic,
    ...(topic === SECRETS_TOPIC && { sharedId: topic }),
    message: warningText(problem, setup, controllers),
    urgency,
  });
  if ('isReported' in report && report.isReported) return undefined;
  switch (report.kind) {
    case 'delivered':
    case 'delivered-by-another':
      return deliveredEvent(report);
    case 'wait-ended':
      return leadersNotice(report.pod, 'VaultSecretDelivered', '', 'The pod has its secrets');
    case 'ineligible':
      return isNormalAtStart(report.reason) ? undefined : warning(report, report.reason);
    case 'waiting': {
      const topic = waitReasonOf(report.reason);
      // Nothing has failed: the init container is logging in with a token from another push, or has already done so.
      if (topic === 'busy' || topic === 'done') return undefined;
      return warning(report, topic, isUsuallyBrief(report.reason) ? 'patient' : 'usual');
    }
    case 'not-finished':
      // Without an exit code, a `waiting` report with the same reason follows, and that one becomes the Event.
      return report.exitCode === undefined ? undefined : warning(report, 'ended');
    case 'init-waiting':
      return warning(report, SECRETS_TOPIC);
    case 'init-failed': {
      const { reason } = report.failure;
      return warning(report, reason.startsWith('secret-') ? SECRETS_TOPIC : reason);
    }
    case 'interception':
      return warning(report, report.certainty, 'urgent');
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

function warningText(
  report: ProblemReport,
  setup?: KnownSetup,
  controllers?: ControllersService,
): string {
  const { message, remedy } = explain(report, setup);
  const hasVaultAnswered =
    saysSealed(message) || saysThrottled(message) || saysBadCertificate(message);
  // The remedy for this case already says which traffic to allow.
  const isClosedBothWays =
    report.kind === 'waiting' && report.reason.kind === 'not-listening' && report.reason.isBothWays;
  if (controllers !== undefined && mayBeBlocked(report) && !hasVaultAnswered && !isClosedBothWays) {
    const command = runnable(networkDoctorCommand(controllers, report.pod));
    const text = inSentences({
      message,
      remedy: forPlatform`${remedy}. To find a blocking NetworkPolicy, run: ${command}`,
    });
    if (text.length <= MAX_MESSAGE_LENGTH) return text;
  }
  return inSentences({ message, remedy });
}

/** Whether a NetworkPolicy can be the cause: the push doesn't reach the pod, or the pod doesn't reach Vault. */
function mayBeBlocked(report: ProblemReport): boolean {
  if (report.kind === 'init-failed' || report.kind === 'init-waiting') {
    const { failure } = report;
    const { cause, mistakes } = failure?.diagnosis ?? {};
    const hasNoAnswer = mistakes?.some(({ kind }) => kind === 'no-answer') ?? !hasConnected(cause);
    return failure?.reason === 'vault-unavailable' && hasNoAnswer;
  }
  if (report.kind !== 'waiting') return false;
  const reason = (report.reason.kind === 'mint-limit' && report.reason.after) || report.reason;
  if (hasConnected(timeoutOf(reason))) return false;
  if (reason.kind === 'answered') return reason.result === 'vault-unreachable';
  return reason.kind === 'not-listening' || reason.kind === 'no-answer';
}

/** A NetworkPolicy that lets TCP connect also lets the rest through. */
function hasConnected(cause: Diagnosis['cause']): boolean {
  return cause === 'tls-timeout' || cause === 'response-timeout';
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

/** These problems usually end by themselves, for example after a slow start or a leader election in Vault. */
function isUsuallyBrief(reason: DelayReason): boolean {
  if (reason.kind === 'vault-unavailable') return reason.problem !== 'token-invalid';
  // A pod that has used up its token answers after one failed request. Any other has already retried for seconds.
  if (reason.kind === 'answered')
    return reason.result === 'vault-unreachable' && !!reason.tokenUsed;
  return reason.kind === 'not-listening' || reason.kind === 'address-shared';
}

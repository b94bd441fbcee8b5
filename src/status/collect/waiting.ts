import type { Clock } from '../../base/clock.ts';
import { isNormalAtStart } from '../../delivery/eligibility.ts';
import { type Reason, topicOf, type WaitingPod } from '../../delivery/report.ts';
import {
  explainIneligible,
  explainInitFailure,
  explainReason,
} from '../../delivery/reporters/explain.ts';
import { type Cause, type Listed, nameOf } from './groups.ts';

export const BEING_SERVED: Cause = {
  reason: 'in-progress',
  severity: 'notice',
  message: 'the credential is on its way',
  remedy: "check Vault's response times and the controller's CPU",
};

/** After this long, what is normal while a pod starts is a problem. */
const NORMAL_FOR_MS = 120_000;
/** These hit pods of any role. */
const GENERAL: readonly Reason['kind'][] = ['vault-unavailable', 'not-listening', 'no-answer'];

/** Explains each waiting pod in the words of its Event. */
export function listWaiting(pods: Iterable<WaitingPod>, clock: Clock): Listed[] {
  const [now, wallClock] = [clock.now(), clock.wallClock()];
  return Array.from(pods, (waiting) => {
    const pod = nameOf(waiting.facts);
    const waitedMs = now - waiting.sinceMs;
    const cause = causeOf(waiting, pod.role);
    const isLate = cause.severity === 'notice' && waitedMs > NORMAL_FOR_MS;
    return {
      pod,
      cause: isLate ? { ...cause, severity: 'problem', about: 'late' } : cause,
      time: wallClock - waitedMs,
    };
  });
}

function causeOf(pod: WaitingPod, role: string): Cause {
  const severity = 'problem';
  const app = `${pod.facts.namespace} ${role}`;
  if (pod.kind === 'ineligible' && !isNormalAtStart(pod.reason)) {
    const { reason, detail, mismatch } = pod;
    const explanation = explainIneligible(reason, detail, mismatch);
    return { reason, severity, about: `${detail} ${explanation.remedy}`, ...explanation };
  }
  if (pod.kind === 'waiting' && pod.problem !== undefined) {
    const { problem } = pod;
    const reason = topicOf(problem);
    if (reason === 'busy' || reason === 'done') return BEING_SERVED;
    const about = GENERAL.includes(problem.kind) ? '' : 'role' in problem ? role : app;
    return { reason, severity, about, ...explainReason(problem) };
  }
  if (pod.facts.failure !== undefined) {
    const { reason, message } = pod.facts.failure;
    return { reason, severity, about: app, ...explainInitFailure(reason, message) };
  }
  if (pod.kind === 'waiting') return BEING_SERVED;
  return { reason: pod.reason, severity: 'notice', ...explainIneligible(pod.reason, pod.detail) };
}

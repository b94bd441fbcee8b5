/** The pods that have not started. */

import type { Clock } from '../../../shared/base/clock.ts';
import { type Explanation, inSentences } from '../../../shared/base/explanation.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { roleOf } from '../../../shared/kube/pod-facts.ts';
import type { Problem, Subject } from '../../../shared/wire/problems/problem.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { classify, isAppMistake, type WaitCause } from '../../delivery/classify.ts';
import { explainDelay } from '../../delivery/explain/delays.ts';
import { explainIneligible } from '../../delivery/explain/ineligible.ts';
import { explainInitFailure } from '../../delivery/explain/pod-failures.ts';
import type { DelayReason, PodRef, WaitingPod } from '../../delivery/reporters/delivery-report.ts';
import { qualifiedName } from '../../delivery/role.ts';

type WaitingProblem = Problem & { readonly lacksContainer?: boolean };

/** The API server validates names, but an annotation can be any text. */
export function podNameOf(pod: PodRef): Subject {
  return { namespace: pod.namespace, name: pod.name, role: sanitize(roleOf(pod) ?? '') };
}

const BEING_SERVED: Explanation = {
  message: 'the credential is on its way',
  remedy: "check Vault's response times and the controller's CPU",
};

/** These hit pods of any role. */
const GENERAL: readonly DelayReason['kind'][] = [
  'vault-unavailable',
  'mount-missing',
  'role-not-created',
  'not-listening',
  'no-answer',
];

/** Explains each waiting pod in the words of its Event. */
export function listWaiting(
  pods: Iterable<WaitingPod>,
  clock: Clock,
  setup?: KnownSetup,
): IteratorObject<WaitingProblem> {
  const now = clock.now();
  const wallClock = clock.wallClock();
  return Iterator.from(pods).map((waiting) => {
    const pod = podNameOf(waiting.facts);
    const cause = classify(waiting, now);
    const severity = cause.isStuck ? 'problem' : 'notice';
    return {
      reason: cause.reason,
      subject: pod,
      since: wallClock - (now - waiting.sinceMs),
      severity,
      owner: isAppMistake(cause, waiting.facts) ? 'app' : 'platform',
      topic: '',
      ...describe(cause, waiting, pod.role, setup),
    };
  });
}

function describe(
  cause: WaitCause,
  pod: WaitingPod,
  role: string,
  setup: KnownSetup | undefined,
): Explanation & Partial<Pick<WaitingProblem, 'topic' | 'lacksContainer'>> {
  const app = `${pod.facts.namespace} ${role}`;
  switch (cause.kind) {
    case 'refused': {
      const { ineligible } = cause;
      const { detail, secret, lacksContainer = false } = ineligible;
      // Pods with the same cause form one group, whichever Secrets they name.
      const unnamed = secret === undefined ? ineligible : { ...ineligible, secret: '' };
      const explanation = explainIneligible(unnamed, setup);
      return { topic: `${detail} ${String(explanation.remedy)}`, lacksContainer, ...explanation };
    }
    case 'delayed': {
      const { problem } = cause;
      const explanation = explainDelay(problem, pod.facts, setup);
      const subject =
        'role' in problem ? qualifiedName(problem.role) : `${app} ${inSentences(explanation)}`;
      return { topic: GENERAL.includes(problem.kind) ? '' : subject, ...explanation };
    }
    case 'failed': {
      const explanation = explainInitFailure(cause.failure, pod.facts, setup);
      return { topic: `${app} ${inSentences(explanation)}`, ...explanation };
    }
    case 'starting': {
      const explanation = pod.kind === 'waiting' ? BEING_SERVED : explainIneligible(pod);
      return cause.isStuck ? { topic: 'late', ...explanation } : explanation;
    }
  }
}

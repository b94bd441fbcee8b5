import { inSentences } from '../../shared/base/explanation.ts';
import {
  type EventReporterDeps,
  leadersNotice,
  type PodNotice,
} from '../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../shared/kube/events/rates.ts';
import { StandingProblems } from '../../shared/kube/events/standing-problems.ts';
import { hasLostNamespace } from '../../shared/wire/entry-problem.ts';
import type { RunningProblem } from '../../shared/wire/problems/running-pods.ts';
import { needsAction } from './problems.ts';
import type { PodIdentity } from './running-pod.ts';

export type EventReporter = StandingProblems<PodIdentity, RunningProblem>;

/** Writes a log line and a Kubernetes Event for each new problem of a pod, and for its recovery. */
export function eventReporter({ logger, write }: EventReporterDeps): EventReporter {
  return new StandingProblems({
    maxPerSecond: REPORTS_PER_SECOND.runningPods,
    // A warning must not go on naming an obstacle or a cause that has given way to another one.
    keyOf: ({ reason, impact, topic }) => `${reason} ${impact} ${topic}`,
    needsAction,
    report(pod, problem, isNew) {
      const { reason, impact, message, remedy } = problem;
      const level = needsAction(problem) ? 'warn' : 'info';
      if (isNew)
        logger[level]({ ...logFields(pod), reason, impact, remedy: String(remedy) }, message);
      const topic = `${reason} ${impact}${hasLostNamespace(problem) ? ' namespace' : ''}`;
      write(leadersNotice(objectOf(pod), 'VaultSecretStale', topic, inSentences(problem)));
    },
    // Without this Event, the pod would look broken until Kubernetes deletes the last warning, an hour later.
    reportRecovery(pod) {
      logger.info(logFields(pod), "the pod's secrets are current again");
      const message = "The pod's secrets are current again";
      write(leadersNotice(objectOf(pod), 'VaultSecretCurrent', '', message));
    },
  });
}

function objectOf({ uid, namespace, name }: PodIdentity): PodNotice['pod'] {
  return { uid, namespace, name };
}

function logFields({ namespace, name, uid, role }: PodIdentity) {
  return { pod: `${namespace}/${name}`, uid, role };
}

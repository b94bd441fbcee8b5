import { capitalized, inSentences } from '../../shared/base/explanation.ts';
import type { Ticket } from '../../shared/base/fair-queue.ts';
import type { LogFields } from '../../shared/base/logger.ts';
import {
  type EventReporterDeps,
  leadersNotice,
  type PodNotice,
} from '../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../shared/kube/events/rates.ts';
import { StandingProblems } from '../../shared/kube/events/standing-problems.ts';
import { hasLostNamespace } from '../../shared/wire/entry-problem.ts';
import type { RunningProblem } from '../../shared/wire/problems/running-pods.ts';
import type { PodIdentity } from '../pods/running-pod.ts';
import { needsAction } from './problems.ts';

export type EventReporter = StandingProblems<PodIdentity, RunningProblem>;

/** What differs between the reports about pods, writers and real Secrets. */
interface Kind<Subject> {
  readonly maxPerSecond: number;
  readonly objectOf: (subject: Subject) => PodNotice['pod'];
  /** Without this, nothing is logged. */
  readonly logFields?: (subject: Subject) => LogFields;
  readonly recovery: (subject: Subject) => string;
}

/** Writes a log line and a Kubernetes Event for each new problem of a subject, and for its recovery. */
export function problemReporter<Subject extends Ticket>(
  { logger, write }: EventReporterDeps,
  { maxPerSecond, objectOf, logFields, recovery }: Kind<Subject>,
): StandingProblems<Subject, RunningProblem> {
  return new StandingProblems({
    maxPerSecond,
    // A warning must not go on naming an obstacle or a cause that has given way to another one.
    keyOf: ({ reason, impact, topic }) => `${reason} ${impact} ${topic}`,
    needsAction,
    report(subject, problem, isNew) {
      const { reason, impact, message, remedy } = problem;
      const level = needsAction(problem) ? 'warn' : 'info';
      if (isNew && logFields)
        logger[level]({ ...logFields(subject), reason, impact, remedy: String(remedy) }, message);
      const topic = `${reason} ${impact}${hasLostNamespace(problem) ? ' namespace' : ''}`;
      write(leadersNotice(objectOf(subject), 'VaultSecretStale', topic, inSentences(problem)));
    },
    // Without this Event, the subject would look broken until Kubernetes deletes the last warning, an hour later.
    reportRecovery(subject) {
      const message = recovery(subject);
      if (logFields) logger.info(logFields(subject), message);
      write(leadersNotice(objectOf(subject), 'VaultSecretCurrent', '', capitalized(message)));
    },
  });
}

export function eventReporter(deps: EventReporterDeps): EventReporter {
  return problemReporter(deps, {
    maxPerSecond: REPORTS_PER_SECOND.runningPods,
    objectOf: ({ uid, namespace, name }) => ({ uid, namespace, name }),
    logFields: ({ namespace, name, uid, role }) => ({ pod: `${namespace}/${name}`, uid, role }),
    recovery: () => "the pod's secrets are current again",
  });
}

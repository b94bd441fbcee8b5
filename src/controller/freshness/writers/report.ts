/** The words for a missing writer, and its Events. */

import { forApp, forNamespaceAdmin, forPlatform, runnable } from '../../../shared/base/advice.ts';
import { type AssignedExplanation, inSentences, quoted } from '../../../shared/base/explanation.ts';
import { type EventReporterDeps, leadersNotice } from '../../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../../shared/kube/events/rates.ts';
import { StandingProblems } from '../../../shared/kube/events/standing-problems.ts';
import { selectorOf, type WriterDeployment } from './deployments.ts';

/** The labels under which the metric and the log show a missing writer. The impact selects the alert. */
export const WRITER_MISSING = { reason: 'writer-missing', impact: 'at-risk' } as const;

/** The causes only choose the advice. They don't decide whether a writer is missing. */
export interface Absence extends AssignedExplanation {
  readonly cause: 'scaled-to-zero' | 'pod-refused' | 'no-ready-pod';
}

export function explainAbsence(deployment: WriterDeployment): Absence {
  const { namespace, name, release, isScaledToZero, refusal } = deployment;
  const because = `the Secrets of the release ${release} are not kept up to date, because its writer`;
  const kubectl = (words: string) => runnable(`kubectl -n ${namespace} ${words}`);
  if (isScaledToZero) {
    return {
      cause: 'scaled-to-zero',
      message: `${because} is scaled to zero`,
      remedy: forNamespaceAdmin`uninstall the release if you no longer need it, or run ${kubectl(`scale deployment ${name} --replicas=1`)}`,
    };
  }
  if (refusal !== undefined) {
    return {
      cause: 'pod-refused',
      message: `${because}'s pod is rejected: ${quoted(refusal)}`,
      // After many refusals, Kubernetes waits for up to 17 minutes before it tries again.
      remedy: forPlatform`resolve that error, and then run ${kubectl(`rollout restart deployment ${name}`)}`,
    };
  }
  return {
    cause: 'no-ready-pod',
    message: `${because} has no ready pod`,
    remedy: forApp`find the cause with ${kubectl(`describe pods -l ${selectorOf(deployment)} --show-events`)}`,
  };
}

/** The queue of Events gives turns to namespaces and roles. A writer has no role there, so its `role` is empty. */
type Subject = WriterDeployment & { readonly role: '' };

export type AbsenceReporter = StandingProblems<Subject, Absence>;

/** Writes a log line, and an Event on the Deployment, when a writer goes missing and when it is back. */
export function absenceReporter({ logger, write }: EventReporterDeps): AbsenceReporter {
  const objectOf = ({ uid, namespace, name }: Subject) => ({
    uid,
    namespace,
    name,
    kind: 'Deployment',
  });
  const logFields = ({ namespace, name }: Subject) => ({
    workload: `${namespace}/${name}`,
    kind: 'Deployment',
  });
  return new StandingProblems({
    maxPerSecond: REPORTS_PER_SECOND.missingWriters,
    keyOf: ({ cause }) => cause,
    needsAction: () => true,
    report(writer, absence, isNew) {
      const { message, remedy } = absence;
      if (isNew)
        logger.warn({ ...logFields(writer), ...WRITER_MISSING, remedy: String(remedy) }, message);
      const topic = WRITER_MISSING.reason;
      write(leadersNotice(objectOf(writer), 'VaultSecretStale', topic, inSentences(absence)));
    },
    reportRecovery(writer) {
      const state = `writer of the release ${writer.release} is ready again`;
      logger.info(logFields(writer), `the ${state}`);
      write(leadersNotice(objectOf(writer), 'VaultSecretCurrent', '', `The ${state}`));
    },
  });
}

/** The problem of a missing writer, and its Events. */

import { inSentences } from '../../../shared/base/explanation.ts';
import { type EventReporterDeps, leadersNotice } from '../../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../../shared/kube/events/rates.ts';
import { StandingProblems } from '../../../shared/kube/events/standing-problems.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import { found } from '../from-table.ts';
import { selectorOf, type WriterDeployment } from './deployments.ts';

/** @param since milliseconds since the Unix epoch */
export function absenceOf(deployment: WriterDeployment, since: number): RunningProblem {
  const { namespace, name, isScaledToZero, refusal } = deployment;
  const subject = { namespace, name: `deployment/${name}`, role: '' };
  const ofPod = refusal === undefined ? 'no-ready-pod' : 'pod-refused';
  const occurrence = { subject, since, topic: isScaledToZero ? 'scaled-to-zero' : ofPod };
  const details = { ...deployment, selector: selectorOf(deployment) };
  return found('writer-missing', details, occurrence, since);
}

/** The queue of Events gives turns to namespaces and roles. A writer has no role there, so its `role` is empty. */
type Subject = WriterDeployment & { readonly role: '' };

export type AbsenceReporter = StandingProblems<Subject, RunningProblem>;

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
    keyOf: ({ topic }) => topic,
    needsAction: () => true,
    report(writer, absence, isNew) {
      const { reason, impact, message, remedy } = absence;
      if (isNew)
        logger.warn({ ...logFields(writer), reason, impact, remedy: String(remedy) }, message);
      write(leadersNotice(objectOf(writer), 'VaultSecretStale', reason, inSentences(absence)));
    },
    reportRecovery(writer) {
      const state = `writer of the release ${writer.release} is ready again`;
      logger.info(logFields(writer), `the ${state}`);
      write(leadersNotice(objectOf(writer), 'VaultSecretCurrent', '', `The ${state}`));
    },
  });
}

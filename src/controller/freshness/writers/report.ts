/** The problem of a missing writer, and its Events. */

import type { EventReporterDeps } from '../../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../../shared/kube/events/rates.ts';
import type { StandingProblems } from '../../../shared/kube/events/standing-problems.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import { problemReporter } from '../event-reporter.ts';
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

/** Reports on the Deployment when a writer goes missing and when it is back. */
export function absenceReporter(deps: EventReporterDeps): AbsenceReporter {
  const kind = 'Deployment';
  return problemReporter(deps, {
    maxPerSecond: REPORTS_PER_SECOND.missingWriters,
    objectOf: ({ uid, namespace, name }) => ({ uid, namespace, name, kind }),
    logFields: ({ namespace, name }) => ({ workload: `${namespace}/${name}`, kind }),
    recovery: ({ release }) => `the writer of the release ${release} is ready again`,
  });
}

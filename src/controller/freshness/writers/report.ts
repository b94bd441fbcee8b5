/** The problems of a missing writer and of a real Secret, and their Events. */

import type { Ticket } from '../../../shared/base/fair-queue.ts';
import type { EventReporterDeps } from '../../../shared/kube/events/events-api.ts';
import { REPORTS_PER_SECOND } from '../../../shared/kube/events/rates.ts';
import type { StandingProblems } from '../../../shared/kube/events/standing-problems.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import type { SecretProblem } from '../../../shared/wire/secret-problem.ts';
import { problemReporter } from '../event-reporter.ts';
import { found, type Reporter, reported } from '../from-table.ts';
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
type WriterSubject = WriterDeployment & { readonly role: '' };

export type AbsenceReporter = StandingProblems<WriterSubject, RunningProblem>;

/** Reports on the Deployment when a writer goes missing and when it is back. */
export function absenceReporter(deps: EventReporterDeps): AbsenceReporter {
  const kind = 'Deployment';
  return problemReporter(deps, {
    maxPerSecond: REPORTS_PER_SECOND.missingWriters,
    objectOf: ({ uid, namespace, name }) => ({ uid, namespace, name, kind }),
    logFields: ({ namespace, name }) => ({ workload: `${namespace}/${name}`, kind }),
    recovery: ({ release, isClusterWriter }) =>
      `${isClusterWriter ? "the cluster's writer" : `the writer of the release ${release}`} is ready again`,
  });
}

interface SecretSubject extends Ticket {
  readonly kind: 'Secret';
  readonly name: string;
}

export type SecretReporter = StandingProblems<SecretSubject, RunningProblem>;

/** @param secret `NAMESPACE/NAME`, which stands in for the UID in the queues */
export function subjectOf(secret: string): SecretSubject {
  const [namespace = '', name = ''] = secret.split('/');
  return { kind: 'Secret', uid: secret, namespace, name, role: '' };
}

/** @param omitted how many other Secrets of the namespace have the first problem, and get no Event */
export function explainForTeam(
  writer: Reporter,
  secret: string,
  problems: readonly SecretProblem[],
  omitted: number,
): RunningProblem[] {
  const others = `. This kind of problem affects ${omitted} more of the namespace's Secrets`;
  return problems.map((one, index) => {
    const problem = reported({ ...one, secrets: [secret] }, writer, subjectOf(secret));
    return index === 0 && omitted > 0 ? { ...problem, message: problem.message + others } : problem;
  });
}

/** Writes no log lines, because the same problems are logged for the writer's pod. */
export function secretReporter(deps: EventReporterDeps): SecretReporter {
  return problemReporter(deps, {
    maxPerSecond: REPORTS_PER_SECOND.realSecrets,
    objectOf: (secret) => secret,
    recovery: ({ name }) => `the Secret ${name} is up to date`,
  });
}

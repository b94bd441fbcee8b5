import { formatDuration } from '../../../shared/base/duration.ts';
import type { Explanation } from '../../../shared/base/explanation.ts';
import type { LogFields, Logger } from '../../../shared/base/logger.ts';
import { explain } from '../../../shared/wire/problems/starting-pods.ts';
import { qualifiedName } from '../../../shared/wire/role.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { isNormalAtStart } from '../eligibility.ts';
import type { PodRef, ProblemReport } from './delivery-report.ts';
import { type DeliveryReport, symptomIn } from './delivery-report.ts';

export function logDeliveryReport(
  logger: Logger,
  report: DeliveryReport,
  setup?: KnownSetup,
): void {
  if (!('pod' in report)) return logVaultReport(logger, report, setup);
  const { namespace, name, uid } = report.pod;
  const role = 'role' in report && report.role ? qualifiedName(report.role) : undefined;
  const accessor = 'accessor' in report ? report.accessor : undefined;
  const fields = { pod: `${namespace}/${name}`, uid, role, accessor };
  logPodReport(logger, report, fields, setup);
}

function logPodReport(
  logger: Logger,
  report: Extract<DeliveryReport, { pod: PodRef }>,
  fields: LogFields,
  setup: KnownSetup | undefined,
): void {
  const words = (problem: ProblemReport) =>
    explain(symptomIn(problem), { pod: problem.pod, setup });
  switch (report.kind) {
    case 'ineligible':
      if (isNormalAtStart(report.reason)) return logger.debug(fields, words(report).message);
      return warn(logger, fields, words(report));
    case 'waiting': {
      const { symptom } = report;
      if (isNormalAtStart(symptom.reason)) return logger.info(fields, words(report).message);
      const reason = 'text' in symptom ? 'answered' : symptom.reason;
      return warn(logger, { ...fields, reason }, words(report));
    }
    case 'minted':
      // Vault's audit log names a pod only by its address, unless `vault.secretIdMetadata` is set.
      return logger.info({ ...fields, ips: report.pod.ips }, 'minted a wrapped secret_id');
    case 'mint-failed':
      return logger.debug({ ...fields, words: report.detail }, 'failed to mint a secret_id');
    case 'pushed':
      return logger.debug(fields, 'pushed');
    case 'push-failed':
      return logger.debug(fields, explain(report.symptom).message);
    case 'undelivered':
      return logger.debug(
        fields,
        'the wrapping token expired before the init container was listening',
      );
    case 'delivered':
      return logger.info(
        { ...fields, ...report.times },
        `delivered, ${formatDuration(report.times.delivered)} after the init container started`,
      );
    case 'wait-ended':
    case 'delivered-by-another':
      return logger.debug(fields, 'the init container has succeeded, as its status shows');
    case 'not-finished':
      return warn(logger, { ...fields, exitCode: report.exitCode }, words(report));
    case 'init-waiting':
    case 'init-failed':
      return warn(logger, fields, words(report));
    case 'manifest-warning':
      return logger.warn(
        { ...fields, words: report.detail },
        "a part of the pod's annotations has no effect",
      );
    case 'interception': {
      const { message, remedy } = words(report);
      return logger.error(
        { ...fields, certainty: report.certainty, remedy: String(remedy) },
        message,
      );
    }
  }
}

function logVaultReport(
  logger: Logger,
  report: Exclude<DeliveryReport, { pod: PodRef }>,
  setup: KnownSetup | undefined,
): void {
  switch (report.kind) {
    case 'role-problem': {
      const { problem, retryInMs } = report;
      const role = qualifiedName(problem.role);
      return warn(logger, { role, retryInMs }, explain(problem, { setup }));
    }
    case 'role-accepted':
      return logger.info({ role: qualifiedName(report.role) }, 'Vault accepts the role');
    case 'role-created':
      return logger.info({ role: qualifiedName(report.role) }, 'created the role of a namespace');
    case 'vault-paused': {
      const { namespace, problem, retryInMs } = report;
      return warn(logger, { namespace, retryInMs }, explain(problem, { setup }));
    }
    case 'vault-resumed':
      return logger.info({ namespace: report.namespace }, 'Vault is responding again');
    case 'clean-up-failed': {
      const { role, accessor, detail } = report;
      const message = `an unused secret_id could not be destroyed (${detail}); it will expire at the end of its TTL`;
      return logger.warn({ role: qualifiedName(role), accessor }, message);
    }
  }
}

function warn(logger: Logger, fields: LogFields, { message, remedy }: Explanation): void {
  logger.warn({ ...fields, remedy: String(remedy) }, message);
}

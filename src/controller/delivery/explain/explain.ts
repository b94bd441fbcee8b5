/** Puts into words why a pod has not started. test/messages.md shows every result. */
import { forPlatform } from '../../../shared/base/advice.ts';
import type { AssignedExplanation } from '../../../shared/base/explanation.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import type { Certainty, DeliveryReport } from '../reporters/delivery-report.ts';
import { explainDelay, explainNotFinished } from './delays.ts';
import { explainIneligible } from './ineligible.ts';
import { explainInitFailure, explainSilence } from './pod-failures.ts';

/** The reports that say what is wrong with a pod. */
export type ProblemReport = Extract<
  DeliveryReport,
  {
    kind:
      | 'ineligible'
      | 'waiting'
      | 'not-finished'
      | 'init-failed'
      | 'init-waiting'
      | 'interception';
  }
>;

export function explain(report: ProblemReport, setup?: KnownSetup): AssignedExplanation {
  switch (report.kind) {
    case 'ineligible':
      return explainIneligible(report, setup);
    case 'waiting':
      return explainDelay(report.reason, report.pod, setup);
    case 'not-finished':
      return explainNotFinished(report.exitCode);
    case 'init-failed':
    case 'init-waiting':
      return report.failure
        ? explainInitFailure(report.failure, report.pod, setup)
        : explainSilence(report.pod);
    case 'interception':
      return {
        message: INTERCEPTIONS[report.certainty],
        remedy: forPlatform`find the credential's accessor in the leader's log, and search Vault's audit log for its hash (docs/how-to/interception.md)`,
      };
  }
}

const INTERCEPTIONS: Readonly<Record<Certainty, string>> = {
  suspected:
    "INTERCEPTION SUSPECTED: someone other than the pod has used the pod's one-time Vault credential",
  possible:
    "interception possible: the pod's one-time Vault credential was used, but the pod has not confirmed that",
  'delivered-but-not-seen-to-finish':
    'delivery not confirmed: the init container seemed to have its one-time Vault credential, but then failed or needed another, so someone else may have taken it',
};

/** The form of the rows for a pod that has not started. */
import type { AssignedAdvice } from '../../../base/advice.ts';
import type { KnownSetup } from '../../setup-remedy.ts';
import type { Severity, Team } from '../problem.ts';

/** What the words and the owner may depend on, apart from the symptom. */
export interface Circumstances {
  readonly pod?: {
    readonly namespace?: string;
    readonly name?: string;
    readonly serviceAccount?: string | undefined;
    readonly approle?: string | undefined;
    readonly vaultRole?: string;
    readonly usesNamespaceRole?: boolean;
    readonly outlastsCorrection?: boolean;
    readonly waitsForSecrets?: boolean;
  };
  readonly setup?: KnownSetup | undefined;
  /** The controller can't use Vault itself. */
  readonly isVaultAway?: boolean;
}

export interface Words {
  readonly message: string;
  readonly remedy: AssignedAdvice;
  /** Without it, pods form a group if they have the same namespace, role and words. */
  readonly topic?: string;
  /** A NetworkPolicy can be the cause, and the remedy doesn't say so yet. */
  readonly mayBeBlocked?: boolean;
  /** This usually ends by itself, as after a slow start or an election in Vault, so its Event can wait. */
  readonly isUsuallyBrief?: boolean;
}

type Given<Details, Result> = (details: Details, circumstances: Circumstances) => Result;

export interface StartRow<Details> {
  readonly severity: Severity;
  readonly owner: Team | Given<Details, Team>;
  readonly explain: Given<Details, Words>;
}

/** A row for a reason that keeps a pod from starting. */
export function stuck<Details>(
  owner: StartRow<Details>['owner'],
  explain: StartRow<Details>['explain'],
): StartRow<Details> {
  return { severity: 'problem', owner, explain };
}

/** A row for a reason that applies to healthy pods for a moment, and so causes no warning. */
export function normal<Details>(
  owner: StartRow<Details>['owner'],
  explain: StartRow<Details>['explain'],
): StartRow<Details> {
  return { severity: 'notice', owner, explain };
}

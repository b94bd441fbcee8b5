import type { EligibilityOptions } from '../../controller/delivery/eligibility.ts';
import type { Clock } from '../../shared/base/clock.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import type { ControllerSettings } from '../../shared/config/settings.ts';
import type { KubeCredentials } from '../../shared/kube/api/credentials.ts';
import type { KnownSetup } from '../../shared/wire/setup-remedy.ts';
import type { VaultPace } from './vault/pace.ts';

/** The options of `kubernetes-vault doctor`. */
export interface DoctorCommand {
  /** Examine only this pod. */
  readonly pod: { readonly namespace: string; readonly name: string } | undefined;
  /** Before the installation, when there are no service account and no pods. */
  readonly pre: boolean;
  /** AppRoles to check in addition to those of waiting pods. */
  readonly roles: readonly string[];
  /** The service account (`NAME` or `NAMESPACE/NAME`) or user to impersonate. */
  readonly as: string | undefined;
  /** A file with the output of `kubectl get`, or `-` for standard input. Without it, the API server is asked. */
  readonly networkPolicies?: string | undefined;
  readonly output: 'table' | 'json';
}

/** The controller's own rules for pods. */
export interface PodRules extends EligibilityOptions {
  /** The remedy for a pod that the rules refuse can depend on this. */
  readonly setup?: KnownSetup | undefined;
}

/** What every examination needs. */
export interface DoctorDeps {
  readonly command: DoctorCommand;
  readonly settings: ControllerSettings;
  /** The environment, which may name a proxy. */
  readonly variables: Environment;
  readonly eligibility: PodRules;
  /** Whether this runs in a pod of the cluster. */
  readonly inPod: boolean;
  readonly credentials: KubeCredentials;
  readonly clock: Clock;
  /** Gets a line now and then, while a server makes the doctor wait. */
  readonly progress: (line: string) => void;
  /** Times all requests to Vault. */
  readonly vaultPace: VaultPace;
  /** What to close or revoke after the last check. */
  readonly atEnd: AsyncDisposableStack;
}

export type VaultDeps = Pick<
  DoctorDeps,
  'settings' | 'variables' | 'clock' | 'progress' | 'vaultPace' | 'atEnd'
>;

/**
 * The interface between the login code and what uses the token: `src/pod/secrets`, which writes files and variables,
 * or `src/writer`, which writes real Secrets. The optional members apply only to files and variables.
 */

import type { IncomingMessage } from 'node:http';
import type { Secret } from '../../shared/base/secret.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import type { CallOptions, VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import type { Diagnosis } from '../../shared/wire/diagnosis.ts';
import type { SecretChanges } from '../../shared/wire/secret-changes.ts';
import type { InitError } from '../../shared/wire/termination.ts';
import type { VersionReport } from '../../shared/wire/versions.ts';
import type { LocalProblem } from '../base/problems.ts';
import type { RetryDeps } from '../base/retry.ts';
import type { IssuingVault } from '../credential/credential-files.ts';
import type { StateFileDeps } from '../credential/state-file.ts';
import type { ServiceAccountLogin } from '../settings/login-settings.ts';
import type { Settings } from '../settings/settings.ts';
import type { Problem } from '../settings/variables.ts';

/**
 * Parses which secrets the pod asks for, or returns the problems in that request. The entry point passes this function
 * in, so that each pod loads only the code that it needs.
 */
export type PlanPodSecrets = (deps: PodSecretsDeps) => PodSecrets | readonly Problem[];

export interface PodSecretsDeps extends RetryDeps, StateFileDeps {
  readonly environment: Environment;
  readonly settings: Settings;
  readonly ownAddresses?: () => readonly string[];
  readonly memoryLimit: () => number;
}

/** The secrets that the pod asks for. */
export interface PodSecrets {
  /**
   * Reads the secrets and writes their files as one set, retrying until `deadlineAt` on the monotonic clock. When it is
   * called again with a new token, it continues from the state that `SecretRotation.save` stored.
   * @param waitAfter if given, it decides about retries instead of the deadline
   * @throws InitError
   */
  write(access: VaultAccess, deadlineAt: number, waitAfter?: WaitAfter): Promise<WrittenSecrets>;
  /**
   * Call this if the token has ended, or before it is revoked. No app starts with its leases from then on, unless a later
   * run resumes the token.
   * @returns whether the token has leases
   */
  endLeasesOf?(token: Secret): boolean;
  /** Lists the files and variables that the app has, unless it has none yet, or one has a lease or has expired. */
  lastingOutputs?(): LastingOutput[] | undefined;
  /**
   * Lets the app run with the secrets that an earlier run has saved, although this run has no token yet.
   * @throws InitError
   */
  keepSaved?(): void;
  /** Waits for `ms`, or until `vault-refresh-at` changes. It throws the signal's reason as soon as that aborts. */
  pauseUntilRequest?(ms: number, signal: AbortSignal): Promise<void>;
  /** Removes the secrets that another pod has left in the volumes. It throws if that fails. */
  discard?(): void;
  /**
   * Answers a probe of another container, such as the liveness probe of an app with `vault-on-change: restart`. It
   * resolves with the reason why the probe fails, or with undefined if the probe succeeds.
   */
  readonly answerProbe: (
    container: string,
    request: IncomingMessage,
  ) => Promise<string | undefined>;
  /** Whether an app's liveness probe goes through the sidecar, for `vault-on-change: restart`. */
  readonly restartsApp?: boolean;
  /** Whether an app has yet to be restarted with the replacement of an expired or revoked secret. */
  appHasDeadSecret?(): boolean;
  /** Records that the kubelet is probing the sidecar now. */
  recordKubelet?(): void;
  /**
   * Returns an error if the kubelet is too old to give the app its variables.
   * @param version from the controller's push, or the User-Agent of a probe
   */
  kubeletProblem?(version: string | undefined): InitError | undefined;
}

/** A file or variable that stays valid if the token that has read it is revoked. */
export interface LastingOutput {
  readonly name: string;
  /** When it expires by itself, as a certificate does, on the monotonic clock. Otherwise Infinity. */
  readonly endsAt: number;
}

/** Resolves when the secrets should be read again after this error, or rejects with an InitError to give up. */
export type WaitAfter = (error: InitError) => Promise<void>;

/** A Vault to read from, and the token to read with. */
export interface VaultAccess {
  readonly vault: VaultClient;
  readonly login: ClientToken;
  /** The name of the role that issued the token, sanitized for use in messages. */
  readonly role: string;
  /** The service account login, which is only used in messages. It is undefined for a pod with VAULT_ROLE_ID. */
  readonly serviceAccountLogin?:
    | Omit<ServiceAccountLogin, 'mount' | 'role' | 'jwtFile'>
    | undefined;
  /** The address and the CA of the Vault that has issued the token. */
  readonly issuer?: IssuingVault;
  /** Limits how many KV secrets are read at once. */
  readonly inKvTurn?: InKvTurn;
  /** Tells the controller that has pushed the credential why the pod doesn't have its secrets yet. */
  readonly reportWait?: ((diagnosis: Diagnosis) => void) | undefined;
}

export interface WrittenSecrets {
  readonly summary?: SecretsSummary;
  /** Keeps the secrets up to date until the signal aborts. */
  keepFresh(tokenState: TokenState, signal: AbortSignal): SecretRotation;
}

/** What an init container that exits tells the controllers about its files. */
export interface SecretsSummary {
  /** The TTL of the secret that expires first, or Infinity if no secret expires. */
  readonly shortestTtlMs: number;
  /** The names of the files and variables that expire. */
  readonly expiring: readonly string[];
  readonly hasLeases: boolean;
  /** Whether Vault has identified the engine of every secret as KV. */
  readonly isOnlyKv: boolean;
  /** The problems that were already known when the files were first written. */
  readonly problems: readonly LocalProblem[];
  /** The versions of the secrets, which are reported only if REPORT_VERSIONS is true. */
  readonly versions?: VersionReport | undefined;
}

/** The state of the Vault token that reads the secrets. A secret's lease ends when that token expires. */
export interface TokenState {
  /** The time on the monotonic clock at which the token expires. */
  readonly endsAt: number;
  /** Call this when Vault has served a request that requires a valid token. It saves a lookup of the token. */
  onAccepted(): void;
  /**
   * Call this when Vault has denied access to a secret, so that the sidecar can try to get a better token. It resolves
   * once the sidecar has decided to keep the current token.
   * @param hasLostEngine checks whether the token has lost all access to the secret's engine
   */
  onDenial(hasLostEngine: () => Promise<boolean>): Promise<void>;
}

/** The capability that a Vault policy must grant on a path for one secret. */
export interface RequiredCapability {
  readonly path: string;
  readonly capability: 'read' | 'update';
}

/** The background work that keeps the secrets of one token fresh. */
export interface SecretRotation {
  /**
   * Returns the problems that keep the secrets from being current, including those that begin in the future.
   */
  problems(): LocalProblem[];
  /** Returns when each of a writer's Secrets last changed. */
  realSecrets?(): SecretChanges;
  requiredCapabilities?(): RequiredCapability[];
  /** Returns whether any secret would become invalid if the token expired or was revoked. */
  dependsOnToken?(): boolean;
  /** Saves the secrets for the next token, and for the next run of the sidecar. */
  save?(): void;
  /**
   * Considers the secrets that should have been renewed or replaced by now, and returns the time left until the first of
   * them expires. The result is negative if it has expired, and undefined if no secret is overdue.
   */
  overdueExpiresInMs(): number | undefined;
}

/** Runs a read of a KV secret when it is its turn, and returns the text of Vault's answer. */
export type InKvTurn = (read: (options: CallOptions) => Promise<string>) => Promise<string>;

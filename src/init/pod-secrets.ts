import type { IncomingMessage } from 'node:http';
import type { Environment } from '../base/user-text.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import type { ClientToken } from '../vault/token.ts';
import type { InitError } from '../wire/termination.ts';
import type { VersionReport } from '../wire/versions.ts';
import type { AccountLogin } from './login-settings.ts';
import type { NoticedProblem } from './problems.ts';
import type { RetryParts } from './retry.ts';
import type { Settings } from './settings.ts';
import type { StateFileParts } from './state-file.ts';
import type { Problem } from './variables.ts';

/**
 * What `src/secrets` does for the init container. Only pods that ask for secrets load it, so nothing here
 * imports it.
 */
export type PlanPodSecrets = (parts: PodSecretsParts) => PodSecrets | readonly Problem[];

export interface PodSecretsParts extends RetryParts, StateFileParts {
  readonly environment: Environment;
  readonly settings: Settings;
}

/** The files and variables that the pod asks for. */
export interface PodSecrets {
  /**
   * Reads the secrets and writes their files as one set. Repeats what fails until `deadlineAt` (on the clock).
   * With a later token, it goes on from what the last rotation has saved.
   * @throws InitError
   */
  write(access: VaultAccess, deadlineAt: number): Promise<WrittenSecrets>;
  /** Why the liveness probe of a container with `vault-on-change: restart` fails; undefined if it succeeds. */
  readonly answerLiveness: (
    container: string,
    request: IncomingMessage,
  ) => Promise<string | undefined>;
  /** Why the kubelet that has sent a probe cannot start the app; undefined if it can. */
  kubeletProblem(userAgent: string | undefined): InitError | undefined;
}

/** A Vault to read from, and the token to read with. */
export interface VaultAccess {
  readonly vault: VaultClient;
  readonly login: ClientToken;
  /** The role of the login, for messages; sanitised. */
  readonly role: string;
  /** For messages, too. Undefined for a named AppRole. */
  readonly account?: AccountLogin | undefined;
}

export interface WrittenSecrets {
  /** The lifetime of the secret that expires first; Infinity if none expires. */
  readonly shortestTtlMs: number;
  /** The names of the files and variables that expire. */
  readonly expiring: readonly string[];
  readonly hasLeases: boolean;
  /** What is wrong with them from the start. */
  readonly problems: readonly NoticedProblem[];
  /** Only with REPORT_VERSIONS. */
  readonly versions?: VersionReport | undefined;
  /** Renews the secrets, and replaces the files when one of them changes, until the signal aborts. */
  keepFresh(renewal: TokenState, signal: AbortSignal): SecretRotation;
}

/** What the secrets need to know about the token, with which their leases end. */
export interface TokenState {
  /** On the clock. */
  readonly endsAt: number;
  /**
   * To be called when Vault has denied a secret. Resolves once it is clear that no new token is on its way.
   * @param hasLostEngine whether the token has lost all its rights in the secret's engine
   */
  onDenial(hasLostEngine: () => Promise<boolean>): Promise<void>;
}

/** What a policy must allow for one secret. */
export interface RequiredCapability {
  readonly path: string;
  readonly capability: 'read' | 'update';
}

export interface SecretRotation {
  /** What keeps files and variables from being current, or will when its time has come. */
  problems(): NoticedProblem[];
  requiredCapabilities(): RequiredCapability[];
  /** Whether a secret would end with the token. */
  dependsOnToken(): boolean;
  /** Saves the secrets for the next token, and for the next run of the sidecar. */
  save(tokenEndsAt: number): void;
  /** The time left of the first secret to expire, among those whose successor is overdue. */
  expiringInMs(): number | undefined;
}

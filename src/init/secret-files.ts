import type { IncomingMessage } from 'node:http';
import type { Environment } from '../base/user-text.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import type { ClientToken } from '../vault/token.ts';
import type { EndError } from '../wire/termination.ts';
import type { Renewal } from './renewal.ts';
import type { RetryParts } from './retry.ts';
import type { Settings } from './settings.ts';
import type { Problem } from './variables.ts';

/**
 * What `src/secrets` does for the init container. Only pods that ask for secrets load it, so nothing here
 * imports it.
 */
export type OpenSecretFiles = (parts: SecretFilesParts) => SecretFiles | readonly Problem[];

export interface SecretFilesParts extends RetryParts {
  readonly environment: Environment;
  readonly settings: Settings;
}

/** A Vault to read from, and the token to read with. */
export interface Access {
  readonly vault: VaultClient;
  readonly login: ClientToken;
  /** The AppRole, for messages; sanitised. */
  readonly role: string;
}

/** What the sidecar provides to keep the files fresh. */
export interface Upkeep {
  readonly vault: VaultClient;
  readonly renewal: Pick<Renewal, 'endsAt' | 'recheck'>;
  /** Aborts when the sidecar stops. */
  readonly signal: AbortSignal;
}

/** The files with secrets that the pod asks for. */
export interface SecretFiles {
  /**
   * Reads the secrets and writes their files as one set. Repeats what fails until `deadlineAt` (on the clock).
   * @throws EndError
   */
  deliver(access: Access, deadlineAt: number): Promise<void>;
  /** Of the secrets that were delivered. `shortestMs` is Infinity if none expires. */
  lifetimes(): { readonly shortestMs: number; readonly hasLeases: boolean };
  /** Renews the secrets, and replaces the files when one of them changes. */
  keepFresh(upkeep: Upkeep): SecretRotation;
  /** Why the liveness probe of a container with `vault-on-change: restart` fails; undefined if it succeeds. */
  readonly probeApp: (container: string, request: IncomingMessage) => Promise<string | undefined>;
  /** Why the kubelet that has sent a probe cannot start the app; undefined if it can. */
  kubeletProblem(userAgent: string | undefined): EndError | undefined;
}

export interface SecretRotation {
  /** Why the app cannot work with its files; undefined if it can. */
  unready(): string | undefined;
  /** The time left of the first secret to expire, among those whose successor is overdue. */
  expiringInMs(): number | undefined;
}

import type { LogFields } from '../base/logger.ts';
import { sanitize } from '../base/sanitize.ts';
import type { ClientToken } from '../vault/token.ts';
import type { Credential } from './credential-files.ts';
import type { OwnPod } from './pod.ts';
import type { Server } from './server.ts';
import type { VaultConnection } from './vault-connection.ts';

/**
 * One way for the pod to get its token: the controller's push (`push/`), or its service account (`service-account.ts`).
 * The steps that follow do not know which way it was.
 * @throws InitError if the login is refused for good, or there is no credential when TIMEOUT has passed
 */
export type LogIn = (pod: OwnPod, port: Server) => Promise<Login>;

/** Disposing of a login closes its connections to Vault. The token stays valid. */
export interface Login extends VaultConnection, Disposable {
  /** A token, unless the app wants to log in by itself (RETRIEVE_TOKEN=false). */
  readonly credential: Credential;
  /** For messages; sanitised. */
  readonly role: string;
  /** For the log: finds the credential in Vault's audit log. */
  readonly accessors: LogFields;
  /** On the clock. The token's TTL counts from then. */
  readonly loggedInAt: number;
  /** Whether it is the token of an earlier run, whose leases a running app may use. */
  readonly isResumed?: boolean;
  /** Tells the sender of the credential, if there is one, that the files are written. */
  reportSuccess(): Promise<void>;
  /** Tells the sender why they are not. */
  reportFailure(reason: string): Promise<void>;
}

/** A login whose token was not pushed, so that no sender waits for a report. */
export function loginWithToken(
  connection: VaultConnection,
  token: ClientToken,
  role: string,
  loggedInAt: number,
): Login {
  return {
    ...connection,
    credential: { kind: 'token', token },
    role,
    accessors: { tokenAccessor: sanitize(token.accessor, [token.token]) },
    loggedInAt,
    reportSuccess: async () => {},
    reportFailure: async () => {},
    [Symbol.dispose]: () => connection.vault.close(),
  };
}

export function tokenOf({ credential }: Login): ClientToken | undefined {
  return credential.kind === 'token' ? credential.token : undefined;
}

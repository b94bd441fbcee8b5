import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { Api } from '../api.ts';
import type { WriterDeps } from '../deps.ts';
import type { Schedule } from '../schedule.ts';
import type { RoleSettings } from './namespace-login.ts';
import type { ObjectsApi } from './objects-api.ts';

export interface ClusterDeps extends Omit<WriterDeps, 'environment'> {
  readonly api: Api;
  readonly objects: ObjectsApi;
  /** Has no token of its own, so that no request can get the writer's by accident. */
  readonly vault: VaultClient;
  readonly vaultAddress: string;
  readonly roles: RoleSettings;
  /** The controllers' namespace. */
  readonly ownNamespace: string;
}

/** Work that someone is waiting for has queues of its own, so that it never waits for the regular refreshes. */
export type Urgency = 'routine' | 'urgent';

/** What the writer adds for its own parts. */
export interface WorkDeps extends ClusterDeps {
  readonly schedules: Readonly<Record<Urgency, Schedule>>;
  /** Has the writer's own token. */
  readonly writer: VaultClient;
  /** Aborts when the writer stops. */
  readonly signal: AbortSignal;
}

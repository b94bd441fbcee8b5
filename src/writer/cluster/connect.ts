import type { Clock } from '../../shared/base/clock.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { serviceAccountCredentials } from '../../shared/kube/api/credentials.ts';
import { createKubeClient, type KubeClient } from '../../shared/kube/api/kube-client.ts';
import { KubePool } from '../../shared/kube/api/kube-pool.ts';
import { type Api, apiWith } from '../api.ts';
import { MAX_RUNNING } from '../schedule.ts';

/** Returns the clients for VaultSecrets and for Secrets, which share their connections. Closing `kube` closes them all. */
export function connectToCluster(
  environment: Environment,
  clock: Clock,
): { readonly kube: KubeClient; readonly api: Api } {
  const credentials = serviceAccountCredentials(environment, clock);
  const pool = new KubePool(MAX_RUNNING);
  const options = async () => pool.optionsFor(await credentials.access());
  return {
    kube: createKubeClient(credentials, clock, pool),
    api: apiWith({ options, refused: () => credentials.refused() }, environment, clock),
  };
}

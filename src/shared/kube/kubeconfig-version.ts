import type { Clock } from '../base/clock.ts';
import { createKubeClient } from './api/kube-client.ts';
import { readKubeconfig } from './api/kubeconfig.ts';
import { readVersion } from './versions.ts';

const DEADLINE_MS = 2_000;

/** A login plugin may prompt, or open a browser. Most API servers tell their version to anyone. */
const NO_PLUGINS = { exec: async () => ({}), providerToken: async () => undefined };

/**
 * Returns the version of the kubeconfig's cluster, for a command that must also work without one. So any failure gives
 * undefined. A pod's service account is not used, because a tool such as Argo CD often deploys to other clusters than its own.
 */
export async function versionInKubeconfig(
  environment: NodeJS.ProcessEnv,
  clock: Clock,
): Promise<string | undefined> {
  const access = () => readKubeconfig(environment, NO_PLUGINS);
  const client = createKubeClient({ access, refused: () => {} }, clock);
  try {
    return await readVersion(client, DEADLINE_MS);
  } catch {
    return undefined;
  } finally {
    client.close();
  }
}

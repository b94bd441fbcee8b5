/** Finds the controllers that the cluster already runs, under any name, and what they are configured with. */
import { type Fields, text, time } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import type { ConfigMap, Deployment, PodSpec } from '../../../shared/wire/kubernetes.ts';
import { CONTROLLERS_ACCOUNT, type Installed } from '../access/plan.ts';
import { parseValues, valueAt } from './values-files.ts';

export interface Installation {
  readonly deployment: Deployment;
  readonly settings: Installed;
  /** The controllers' whole configuration. */
  readonly config?: Fields | undefined;
}

const APP = 'kubernetes-vault';
/** The key of the configuration in the controllers' ConfigMap. */
export const CONFIG_FILE = 'kubernetes-vault.yml';

type OnError = (error: unknown) => undefined;

/**
 * Prefers the controllers in `namespace`. Returns `unknown` if it has found none, but was denied a request.
 * @param cluster finds only the controllers that log in at the mounts of this name
 */
export async function findInstallation(
  client: KubeClient,
  namespace: string,
  cluster?: string,
): Promise<Installation | 'unknown' | undefined> {
  let isDenied = false;
  const found = await search(client, namespace, cluster, (error) => {
    isDenied ||= isKubeError(error) && error.kind === 'forbidden';
    return ignoreUnreadable(error);
  });
  return found ?? (isDenied ? 'unknown' : undefined);
}

/** Kubernetes gives a new Deployment its conditions at once. No pod starts, becomes ready and fails again this soon. */
const FIRST_STATUS_MS = 3_000;

/**
 * A controller is ready only after it has logged in to Vault. The condition `Available` has the time of its last change,
 * so it tells controllers that have never been ready from those that are down.
 */
export function hasNeverBeenReady({ metadata, status }: Deployment): boolean {
  const available = status?.conditions?.find(({ type }) => type === 'Available');
  const [createdAt, changedAt] = [metadata?.creationTimestamp, available?.lastTransitionTime].map(
    time,
  );
  if (createdAt === undefined || changedAt === undefined) return false;
  const hasNeverChanged = Math.abs(changedAt - createdAt) <= FIRST_STATUS_MS;
  return available?.status === 'False' && hasNeverChanged && !status?.readyReplicas;
}

/** The name of the cluster whose JWT mount this is. */
export function clusterOfMount(loginMount: string | undefined): string | undefined {
  return loginMount?.match(/^(.+)-accounts$/)?.[1];
}

async function search(
  client: KubeClient,
  namespace: string,
  cluster: string | undefined,
  onError: OnError,
): Promise<Installation | undefined> {
  const list = async (path: string, selectors = {}) =>
    (await listAll(collectionAt<Deployment>(client, path), selectors).catch(onError)) ?? [];
  const withSettings = async (deployments: readonly Deployment[]) =>
    (await Promise.all(deployments.map((one) => readSettings(client, one, onError))))
      .filter((one) => one !== undefined)
      .filter(({ settings }) => cluster === undefined || settings.cluster === cluster);
  const hasSetup = ({ settings }: Installation) => settings.cluster !== undefined;

  // As a subchart with an alias, the chart has another label.
  const isOurs = ({ metadata, spec }: Deployment) =>
    metadata?.labels?.['app'] === APP ||
    spec?.template.spec?.serviceAccountName === CONTROLLERS_ACCOUNT;
  const here = await withSettings(
    (await list(`/apis/apps/v1/namespaces/${namespace}/deployments`)).filter(isOurs),
  );
  if (here.length > 0) return here.find(hasSetup) ?? here[0];
  return (
    await withSettings(await list('/apis/apps/v1/deployments', { labelSelector: `app=${APP}` }))
  ).find(hasSetup);
}

async function readSettings(
  client: KubeClient,
  deployment: Deployment,
  onError: OnError,
): Promise<Installation | undefined> {
  const namespace = deployment.metadata?.namespace ?? '';
  const name = configMapNameOf(deployment.spec?.template.spec);
  if (name === undefined) return undefined;
  const request = {
    name: `get the ConfigMap ${name}`,
    path: `/api/v1/namespaces/${namespace}/configmaps/${name}`,
  };
  const configMap = await client.json<ConfigMap>(request).catch(onError);
  const config = parseValues(configMap?.data?.[CONFIG_FILE] ?? '');
  const setting = (key: string) => text(valueAt(config, key)) || undefined;
  const [address, vaultNamespace] = [setting('vault.addr'), setting('vault.namespace')];
  // Only the controllers know the value of an environment variable.
  const isKnown = !`${address}${vaultNamespace}`.includes('$');
  const cluster = clusterOfMount(setting('namespaceRoles.loginMount'));
  return {
    deployment,
    config,
    settings: { namespace, cluster, ...(isKnown && { address, vaultNamespace }) },
  };
}

/** The ConfigMap with the configuration of a controller or of the doctor. */
export function configMapNameOf({ volumes = [] }: PodSpec = {}): string | undefined {
  return volumes.find((volume) => volume.name === 'config')?.configMap?.name;
}

export function ignoreUnreadable(error: unknown): undefined {
  if (isKubeError(error) && (error.kind === 'forbidden' || error.kind === 'notFound'))
    return undefined;
  throw error;
}

/** Finds the controllers that the cluster already runs, under any name, and what they are configured with. */
import { text } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import type { ConfigMap, Deployment, PodSpec } from '../../../shared/wire/kubernetes.ts';
import { CONTROLLERS_ACCOUNT, type Installed } from '../access/plan.ts';
import { parseValues, valueAt } from './values-files.ts';

export interface Installation {
  readonly deployment: Deployment;
  readonly settings: Installed;
}

const APP = 'kubernetes-vault';

type OnError = (error: unknown) => undefined;

/** Prefers the controllers in `namespace`. What the user may not read counts as missing, with a warning. */
export async function findInstallation(
  client: KubeClient,
  namespace: string,
  warn: (line: string) => void,
): Promise<Installation | undefined> {
  let isDenied = false;
  const found = await search(client, namespace, (error) => {
    isDenied ||= isKubeError(error) && error.kind === 'forbidden';
    return ignoreUnreadable(error);
  });
  if (found === undefined && isDenied) {
    warn(
      "cannot check whether the cluster already uses another Vault or name, because you may not list Deployments or get the controllers' ConfigMap",
    );
  }
  return found;
}

async function search(
  client: KubeClient,
  namespace: string,
  onError: OnError,
): Promise<Installation | undefined> {
  const list = async (path: string, selectors = {}) =>
    (await listAll(collectionAt<Deployment>(client, path), selectors).catch(onError)) ?? [];
  const withSettings = async (deployments: readonly Deployment[]) =>
    (await Promise.all(deployments.map((one) => readSettings(client, one, onError)))).filter(
      (one) => one !== undefined,
    );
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
  const config = parseValues(configMap?.data?.['kubernetes-vault.yml'] ?? '');
  const setting = (key: string) => text(valueAt(config, key)) || undefined;
  const [address, vaultNamespace] = [setting('vault.addr'), setting('vault.namespace')];
  // Only the controllers know the value of an environment variable.
  const isKnown = !`${address}${vaultNamespace}`.includes('$');
  const cluster = setting('namespaceRoles.loginMount')?.match(/^(.+)-accounts$/)?.[1];
  return {
    deployment,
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

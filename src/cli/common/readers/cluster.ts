/** Lists the objects that may read from Vault. The ClusterRole `view` allows all of it, except for the Secrets' metadata. */
import { fields, time } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, type KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { findBlockingSetting, isExempt } from '../../../shared/kube/workloads/blocking-setting.ts';
import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import type { KubeObject, Pod } from '../../../shared/wire/kubernetes.ts';
import { VAULT_SECRET, type VaultSecret } from '../../../shared/wire/vault-secret.ts';
import { BUILT_IN_KINDS, type Kind, listKind, ROLLED_OUT_KINDS } from '../model/kinds.ts';
import { configMapsIn, type PodModel } from '../model/pod-model.ts';
import { workloadsIn } from '../model/workloads.ts';
import { isClusterWriter, listVaultSecrets, writerConfigMapsOf } from './cluster-writer.ts';
import { listRealSecrets, type RealSecret } from './real-secrets.ts';

/** A pod that has not ended, or the pod template of a workload. */
export interface App extends PodModel {
  readonly owner: Owner;
  readonly pod: Pod;
  readonly isTemplate: boolean;
  /** Whether its workload's kind and settings let the controllers start a rollout. `exempt` stands for `vault-keep-pods`. */
  readonly rollouts: 'allowed' | 'blocked' | 'exempt';
}

type ServiceAccount = KubeObject & Pick<NonNullable<Pod['spec']>, 'imagePullSecrets'>;

export interface Cluster {
  readonly apps: readonly App[];
  /** Undefined if the caller may not list them. Their Secrets then stand in for them. */
  readonly vaultSecrets?: readonly VaultSecret[] | undefined;
  readonly secrets: readonly RealSecret[];
  /** Why `secrets` is empty. The search goes on without them, because `view` must be sufficient for it. */
  readonly secretsError: KubeError | undefined;
  /** The other resources that the caller may not list. */
  readonly forbidden: readonly string[];
}

/**
 * @param namespace undefined for all namespaces
 * @param configMapsOf names the ConfigMaps to keep, because a cluster can have gigabytes of others
 * @throws KubeError
 */
export async function readCluster(
  client: KubeClient,
  namespace: string | undefined,
  configMapsOf: (pod: Pod) => readonly string[],
): Promise<Cluster> {
  const forbidden: string[] = [];
  async function list<T extends KubeObject>(
    wanted: Kind,
    isWanted?: (one: T) => boolean,
  ): Promise<T[]> {
    try {
      return await listKind<T>(client, wanted, namespace || undefined, isWanted);
    } catch (error) {
      if (asKubeError(error).kind !== 'forbidden') throw error;
      forbidden.push(`${wanted.kind.toLowerCase()}s`);
      return [];
    }
  }
  let secretsError: KubeError | undefined;
  const vaultSecrets = await listVaultSecrets(client, namespace || undefined);
  const [secrets, accounts, ...lists] = await Promise.all([
    listRealSecrets(client, namespace || undefined, vaultSecrets !== undefined).catch(
      (error: unknown) => {
        secretsError = asKubeError(error);
        return [];
      },
    ),
    list<ServiceAccount>({ apiVersion: 'v1', kind: 'ServiceAccount' }),
    ...BUILT_IN_KINDS.map((kind) => list(kind)),
  ]);
  const found = appsAmong(lists.flat(), new Map(accounts.map((one) => [keyOf(one), one])));
  // Without a writer, the ClusterRole `view` doesn't include the kind, and there is nothing to miss.
  if (vaultSecrets === undefined && found.some(({ pod }) => isClusterWriter(pod)))
    forbidden.push(VAULT_SECRET.plural);
  const needed = new Set(
    found.flatMap(({ pod, owner }) =>
      [...configMapsOf(pod), ...writerConfigMapsOf(pod)].map(
        (name) => `${owner.namespace}/${name}`,
      ),
    ),
  );
  const configMaps = await list({ apiVersion: 'v1', kind: 'ConfigMap' }, (one) =>
    needed.has(keyOf(one)),
  );
  const grouped = Map.groupBy(configMaps, ({ metadata }) => metadata?.namespace ?? '');
  const byNamespace = new Map([...grouped].map(([name, some]) => [name, configMapsIn(some, name)]));
  const apps = found.map((app) => ({
    ...app,
    configMaps: byNamespace.get(app.owner.namespace) ?? new Map(),
  }));
  return { apps, vaultSecrets, secrets, secretsError, forbidden: forbidden.sort() };
}

function keyOf({ metadata }: KubeObject): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}

function rolloutsOf(workload: KubeObject): App['rollouts'] {
  if (isExempt(workload)) return 'exempt';
  const facts = kindOf({ kind: workload.kind ?? '' }).decode?.(workload);
  return facts && findBlockingSetting(workload, facts) ? 'blocked' : 'allowed';
}

/** Kubernetes gives a new pod the pull secrets of its service account, unless the pod has its own. */
function withPullSecrets(pod: Pod, account: ServiceAccount | undefined): Pod {
  if (pod.spec?.imagePullSecrets?.length || !account?.imagePullSecrets) return pod;
  return { ...pod, spec: { ...pod.spec, imagePullSecrets: account.imagePullSecrets } };
}

function controllerOf(object: KubeObject | undefined) {
  return object?.metadata?.ownerReferences?.find(({ controller }) => controller);
}

/** A custom resource such as an Argo Rollout isn't listed, so its ReplicaSets stand for it, except for its former ones. */
function withoutHistory(workloads: readonly KubeObject[]): KubeObject[] {
  const isIdle = ({ spec }: KubeObject & { spec?: unknown }) => fields(spec)['replicas'] === 0;
  const createdAt = ({ metadata }: KubeObject) => time(metadata?.creationTimestamp) ?? 0;
  const families = Map.groupBy(
    workloads,
    (one) => (one.kind === 'ReplicaSet' && controllerOf(one)?.uid) || one,
  );
  return [...families.values()].flatMap((family) => {
    const active = family.filter((one) => !isIdle(one));
    if (active.length > 0) return active;
    return family.toSorted((a, b) => createdAt(a) - createdAt(b)).slice(-1);
  });
}

function appsAmong(
  objects: readonly KubeObject[],
  accounts: ReadonlyMap<string, ServiceAccount>,
): Omit<App, 'configMaps'>[] {
  const workloads = objects.filter(({ kind }) => kind !== 'Pod');
  const byUid = new Map(workloads.map((one) => [one.metadata?.uid, one]));
  const ownerOf = (object: KubeObject): Owner => {
    const parent = controllerOf(object);
    // A Deployment or a CronJob is the grandparent of its pods.
    const top = controllerOf(byUid.get(parent?.uid)) ?? parent;
    const { namespace = '', name = '' } = object.metadata ?? {};
    return { namespace, kind: top?.kind ?? object.kind ?? '', name: top?.name ?? name };
  };
  const rolloutsFor = (object: KubeObject): App['rollouts'] => {
    const parent = byUid.get(controllerOf(object)?.uid);
    const chain = [object, parent, byUid.get(controllerOf(parent)?.uid)];
    const workload = chain.find((one) => ROLLED_OUT_KINDS.includes(one?.kind ?? ''));
    if (workload) return rolloutsOf(workload);
    // Custom resources are not listed, so only their kind and their pods' annotations are known.
    if (!ROLLED_OUT_KINDS.includes(ownerOf(object).kind)) return 'blocked';
    return isExempt(object) ? 'exempt' : 'allowed';
  };
  const pods = objects
    .filter((one): one is Pod => one.kind === 'Pod')
    .filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed');
  const topLevel = workloads.filter((one) => !byUid.has(controllerOf(one)?.uid));
  const templates = withoutHistory(topLevel).flatMap((object) => workloadsIn(object, () => ''));
  return [
    ...pods.map((pod) => ({
      owner: ownerOf(pod),
      pod,
      isTemplate: false,
      rollouts: rolloutsFor(pod),
    })),
    ...templates.map(({ object, pod }) => {
      const owner = ownerOf(object);
      const account = accounts.get(
        `${owner.namespace}/${pod.spec?.serviceAccountName || 'default'}`,
      );
      return {
        owner,
        pod: withPullSecrets(pod, account),
        isTemplate: true,
        rollouts: rolloutsFor(object),
      };
    }),
  ];
}

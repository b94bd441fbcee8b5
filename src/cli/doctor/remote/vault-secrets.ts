/** The controllers may not read VaultSecrets, so the user's client does. What the user may not read gets no finding. */
import { CLUSTER_WRITER_SELECTOR } from '../../../controller/pods/cluster-writer.ts';
import { WRITER_SELECTOR } from '../../../controller/pods/running-pod.ts';
import { counted } from '../../../controller/status/describe.ts';
import { advise, runnable } from '../../../shared/base/advice.ts';
import { MAX_MESSAGE_LENGTH } from '../../../shared/base/explanation.ts';
import { roundRobin } from '../../../shared/base/round-robin.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../../shared/kube/collections.ts';
import { namedSecrets } from '../../../shared/kube/named-secrets.ts';
import { decodePod } from '../../../shared/kube/pod-facts.ts';
import { ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import type { Deployment, Pod } from '../../../shared/wire/kubernetes.ts';
import { VAULT_SECRET, type VaultSecret } from '../../../shared/wire/vault-secret.ts';
import type { DoctorCommand } from '../deps.ts';
import { about, type Finding } from '../finding.ts';

type Connect = () => KubeClient;

const MAX_NAMED = 10;
const MOVE_GUIDE = 'docs/how-to/real-secrets.md#move-a-secret-between-writers';

/** Finds the VaultSecrets whose writer is gone, and the shared writers that the chart vault-secrets can no longer upgrade. */
export async function examineRealSecrets(connect: Connect): Promise<Finding[]> {
  const [objects = [], releases = []] = await Promise.all([
    listVaultSecrets(connect, ''),
    listDeployments(connect, WRITER_SELECTOR),
  ]);
  const shared = releases
    .filter(isSharedWriter)
    .map(({ metadata = {} }) =>
      about('writers.shared', `${metadata.namespace}/deployment/${metadata.name}`).warning(
        'it keeps its Secrets up to date, but its release cannot be upgraded, because the chart vault-secrets no longer has shared: true',
        `move its Secrets to the cluster's writer, which changes none of them (${MOVE_GUIDE})`,
      ),
    );
  return [...(await examineUnserved(connect, objects)), ...shared];
}

export interface PodsVaultSecrets {
  readonly findings: readonly Finding[];
  /** The pod uses VaultSecrets, and asks the controllers for nothing, so their checks don't apply to it. */
  readonly needsNothingElse: boolean;
}

/** Shows the state of the VaultSecrets whose Secrets the pod uses. */
export async function examineVaultSecretsOf(
  connect: Connect,
  { namespace, name }: NonNullable<DoctorCommand['pod']>,
): Promise<PodsVaultSecrets> {
  const place = `namespaces/${encodeURIComponent(namespace)}/`;
  const [[pod] = [], all = []] = await Promise.all([
    listIfAllowed<Pod>(connect, `/api/v1/${place}pods`, { fieldSelector: `metadata.name=${name}` }),
    listVaultSecrets(connect, place),
  ]);
  const pullSecrets = pod?.spec?.imagePullSecrets?.map((secret) => secret.name) ?? [];
  const names = [...namedSecrets(pod?.spec), ...pullSecrets];
  const used = all.filter((object) => names.includes(secretOf(object)));
  if (pod === undefined || used.length === 0) return { findings: [], needsNothingElse: false };
  const isWaiting = pod.status?.phase === 'Pending';
  const unserved = await examineUnserved(connect, used);
  const keys = Object.keys(pod.metadata?.annotations ?? {});
  const asksControllers =
    keys.some((key) => key.startsWith(ANNOTATION_PREFIX)) || decodePod(pod)?.unserved;
  return {
    findings: unserved.length > 0 ? unserved : used.map((object) => stateOf(object, isWaiting)),
    needsNothingElse: !asksControllers,
  };
}

function stateOf(object: VaultSecret, isWaiting: boolean): Finding {
  const { namespace, name } = object.metadata;
  const it = about('pod.secrets', `Secret ${sanitize(secretOf(object))}`);
  const ready = object.status?.conditions?.find(({ type }) => type === 'Ready');
  if (ready?.status === 'True') return it.ok(`the VaultSecret ${name} is ready`);
  const report = isWaiting ? it.failed : it.warning;
  if (ready === undefined) {
    const remedy = advise`if it isn't new, check the cluster's writer with ${runnable('kubernetes-vault status')}`;
    return report(`no writer has tried the VaultSecret ${name} yet`, remedy);
  }
  const describe = runnable(`kubectl describe vaultsecret ${name} -n ${namespace}`);
  return report(
    `the VaultSecret ${name} is failing: ${sanitize(ready.message, [], MAX_MESSAGE_LENGTH)}`,
    advise`follow that advice, and check the result with ${describe}`,
  );
}

/** Nothing updates the status of such an object, so it may still say Ready. */
async function examineUnserved(
  connect: Connect,
  objects: readonly VaultSecret[],
): Promise<Finding[]> {
  const writers = objects.length > 0 && (await listDeployments(connect, CLUSTER_WRITER_SELECTOR));
  if (!writers) return [];
  const homes = writers.map(({ metadata }) => metadata?.namespace);
  const unserved = objects.filter(({ status }) =>
    status?.writer ? !homes.includes(status.writer) : homes.length === 0,
  );
  if (unserved.length === 0) return [];
  const names = roundRobin(unserved, ({ metadata }) => metadata.namespace ?? '', MAX_NAMED).map(
    ({ metadata }) => `${metadata.namespace}/${metadata.name}`,
  );
  if (unserved.length > MAX_NAMED) names.push(`and ${unserved.length - MAX_NAMED} more`);
  const count = counted(unserved.length, 'VaultSecret has', 'VaultSecrets have');
  return [
    about('writers.unserved').warning(
      `${count} no writer, so no Secret is written or updated, even if the status says Ready: ${names.join(', ')}`,
      'set real-secrets: true in the access file and apply it, or delete the objects, which leaves their Secrets in place',
    ),
  ];
}

function secretOf({ metadata, spec }: VaultSecret): string {
  return spec?.name ?? metadata.name ?? '';
}

/** Only `shared: true` has ever set this probe. */
function isSharedWriter({ spec }: Deployment): boolean {
  const containers = spec?.template.spec?.containers ?? [];
  return containers.some(({ readinessProbe }) => readinessProbe?.httpGet?.path === '/livez/shared');
}

/** @param place `namespaces/NAME/`, or '' for all namespaces */
function listVaultSecrets(connect: Connect, place: string): Promise<VaultSecret[] | undefined> {
  return listIfAllowed(
    connect,
    `/apis/${VAULT_SECRET.apiVersion}/${place}${VAULT_SECRET.plural}`,
    {},
  );
}

function listDeployments(
  connect: Connect,
  labelSelector: string,
): Promise<Deployment[] | undefined> {
  return listIfAllowed(connect, '/apis/apps/v1/deployments', { labelSelector });
}

/** Most clusters don't have the kind VaultSecret, and the other checks report an API server that fails. */
async function listIfAllowed<T>(
  connect: Connect,
  path: string,
  query: Record<string, string>,
): Promise<T[] | undefined> {
  try {
    return await listAll(collectionAt<T>(connect(), path), query);
  } catch {
    return undefined;
  }
}

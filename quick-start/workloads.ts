import { join } from 'node:path';
import type { Choice } from './command-line.ts';
import { type Command, command, get, type Kubectl, type KubeObject, output } from './kubectl.ts';
import type { Step, Verdict } from './steps.ts';

/** The project's folder. */
export const ROOT = join(import.meta.dirname, '..');

/** `kubectl apply -k` with the chosen images, for all objects or a part of them. */
export function apply(choice: Choice, folder: string, part = (all: string) => all): Command[] {
  const { imagePrefix, vaultImage, cli } = choice;
  const byHand =
    imagePrefix === undefined && vaultImage === undefined && cli === 'bao'
      ? [`kubectl apply -k ${folder}`]
      : [`kubectl kustomize ${folder} | (put your images in) | kubectl apply -f -`];
  return [
    { args: ['kustomize', join(ROOT, folder)], byHand: [] },
    command('apply -f -', { input: (all) => part(withImages(all, choice)), byHand }),
  ];
}

/**
 * `kubectl kustomize` prints each `image:` on one line, so this needs no YAML parser. A temporary
 * kustomization would need a path to the manifests, which cannot always be written on Windows.
 */
export function withImages(manifests: string, { imagePrefix, vaultImage, cli }: Choice): string {
  const chosen = (image: string) => {
    if (image.startsWith('openbao/openbao:')) return vaultImage ?? image;
    return imagePrefix && image.startsWith('kubernetes-vault') ? `${imagePrefix}/${image}` : image;
  };
  return manifests
    .replace(/(?<=^[ -]*image: )\S+$|(?<=')kubernetes-vault-init:/gm, chosen)
    .replace(/(?<=^ *- )bao$/gm, cli);
}

/** On older clusters, the quick start has only the app with an init container of its own. */
export async function needsPolicies(kubectl: Kubectl): Promise<string | undefined> {
  const served = await output(kubectl, 'get --raw /apis/admissionregistration.k8s.io/v1');
  return served.includes('mutatingadmissionpolicies') ? undefined : 'it needs Kubernetes 1.36';
}

type Deployment = KubeObject & {
  readonly kind: 'Deployment';
  readonly spec: { replicas: number; template: { spec: { containers: { command?: string[] }[] } } };
  readonly status: {
    observedGeneration?: number;
    replicas?: number;
    updatedReplicas?: number;
    availableReplicas?: number;
  };
};

type Container = { name: string; image: string; state?: { waiting?: { reason?: string } } };

export type Pod = KubeObject & {
  readonly kind: 'Pod';
  readonly status: {
    phase: string;
    containerStatuses?: Container[];
    initContainerStatuses?: Container[];
  };
};

export interface Workload {
  readonly deployment: Deployment | undefined;
  /** Without those that are being deleted. */
  readonly pods: readonly Pod[];
}

/** Each Deployment has the same name as its label `app`. */
export async function getWorkload(
  kubectl: Kubectl,
  app: string,
  namespace = app,
): Promise<Workload> {
  const what = `deployments,pods -n ${namespace} -l app=${app}`;
  const items = await get<Deployment | Pod>(kubectl, what);
  const pods = items.filter((item) => item.kind === 'Pod');
  return {
    deployment: items.find((item) => item.kind === 'Deployment'),
    pods: pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined),
  };
}

export function rollout(app: string, title: string, why: string, namespace = app): Step {
  const look = async (kubectl: Kubectl) => judgeRollout(await getWorkload(kubectl, app, namespace));
  return { title, why, look, byHand: `kubectl rollout status -n ${namespace} deployment/${app}` };
}

/** As `kubectl rollout status` judges it, with a reason. */
export function judgeRollout({ deployment, pods }: Workload): Verdict {
  if (deployment === undefined) return { state: 'waiting', what: 'the Deployment is not there' };
  const { metadata, spec, status } = deployment;
  const { observedGeneration, replicas = 0, updatedReplicas = 0, availableReplicas = 0 } = status;
  const ready = Math.min(updatedReplicas, availableReplicas);
  const what = `${ready} of ${spec.replicas} are ready`;
  const isCurrent = observedGeneration === metadata.generation && replicas === updatedReplicas;
  if (isCurrent && ready >= spec.replicas) return { state: 'ready', what };
  const namespace = metadata.namespace ?? metadata.name;
  const stuck = pods.map((pod) => stuckContainer(pod, namespace)).find(Boolean);
  return stuck ?? refusedPods(deployment) ?? { state: 'waiting', what };
}

/** Reasons for waiting that do not end by themselves. */
const IMAGE_REASONS = ['ErrImagePull', 'ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName'];
const OTHER_REASONS = ['CrashLoopBackOff', 'CreateContainerConfigError', 'CreateContainerError'];

export function stuckContainer({ metadata, status }: Pod, namespace: string): Verdict | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = status;
  for (const { name, image, state } of [...initContainerStatuses, ...containerStatuses]) {
    const reason = state?.waiting?.reason ?? '';
    if (IMAGE_REASONS.includes(reason)) {
      const what = `the nodes can't pull the image ${image} (${reason})`;
      return { state: 'stuck', what, remedies: waysToGet(image) };
    }
    if (!OTHER_REASONS.includes(reason)) continue;
    const what = `container ${name} of pod ${metadata.name}: ${reason}`;
    const log = `its log: kubectl logs -n ${namespace} ${metadata.name} -c ${name} --previous`;
    const events = `its Events: kubectl describe pod -n ${namespace} ${metadata.name}`;
    return { state: 'stuck', what, remedies: [log, events] };
  }
  return undefined;
}

/** Our images are in no registry until someone pushes them. */
function waysToGet(image: string): readonly string[] {
  const name = /(kubernetes-vault[a-z-]*):/.exec(image)?.[1];
  if (name === undefined) {
    const other = 'or name another one that they can get: --vault-image IMAGE';
    return ['let the nodes reach its registry, or load it into them', other];
  }
  const file = `dist/images/${name}.tar`;
  return [
    'build it: make images (on Linux)',
    `load it into the cluster: kind load image-archive ${file}, or minikube image load ${file}`,
    'or push it to a registry of yours, and say where: --image-prefix REGISTRY/PATH',
    'then run this again',
  ];
}

/** Vault's image does not run as any user, so its pod sets one. Our images do. */
const SCC =
  'OpenShift: oc adm policy add-scc-to-user nonroot-v2 -n vault -z default -z vault, then run this again';

/** If the cluster has no pods to show, admission or a quota refuses them. */
function refusedPods({ metadata, status }: Deployment): Verdict | undefined {
  const failure = status.conditions?.find(({ type }) => type === 'ReplicaFailure');
  if (failure?.status !== 'True') return undefined;
  const what = `the cluster refuses the pods of ${metadata.name}: ${failure.message ?? 'no reason'}`;
  const look = `kubectl describe replicasets -n ${metadata.name} --show-events`;
  const remedies = what.includes('security context constraint') ? [SCC, look] : [look];
  return { state: 'stuck', what, remedies };
}

export const APP_LOGS = command(
  'logs -n sample-app -l app=sample-app -c sample-app --prefix --tail=-1 --ignore-errors=true',
);

/** The accessor of each pod's token, which the sample app prints. It is no secret. */
export function accessorsIn(appLogs: string): ReadonlyMap<string, string> {
  const lines = appLogs.matchAll(/^\[pod\/([^/]+)\/\S*\] Accessor: +(\S+)$/gm);
  return new Map([...lines].map(([, pod = '', accessor = '']) => [pod, accessor]));
}

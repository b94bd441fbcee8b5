import type { Kind } from './command-line.ts';
import { command, get, type Kubectl, type KubeObject, manifest, Trouble } from './kubectl.ts';
import type { Step } from './steps.ts';
import { needsPolicies } from './workloads.ts';

export const NAMESPACES = ['vault', 'kubernetes-vault', 'sample-app'] as const;

/** Everything that the manifests create outside of the namespaces. */
export const CLUSTER_WIDE = [
  'clusterrolebinding/kubernetes-vault-pods',
  'clusterrole/kubernetes-vault-pods',
  'clusterrolebinding/kubernetes-vault-nodes',
  'clusterrole/kubernetes-vault-nodes',
  'clusterrolebinding/vault-token-review',
  'clusterrole/vault-token-review',
] as const;

/** This label shows that this program created a namespace, and may remove it. */
const MARK = 'kubernetes-vault-quick-start';

export const THE_NAMESPACES = `namespaces ${NAMESPACES.join(' ')} --ignore-not-found`;
const THE_REST = `${CLUSTER_WIDE.join(' ')} --ignore-not-found`;
const POLICY_KINDS = ['mutating', 'validating'].flatMap((kind) => [
  `${kind}admissionpolicies`,
  `${kind}admissionpolicybindings`,
]);
const THE_POLICY = `${POLICY_KINDS.join(',')} -l ${MARK}`;

export const markOf = ({ metadata }: KubeObject) => metadata.labels?.[MARK];
const isLeaving = ({ metadata }: KubeObject) => metadata.deletionTimestamp !== undefined;
const isOfHelm = ({ metadata }: KubeObject) =>
  metadata.labels?.['app.kubernetes.io/managed-by'] === 'Helm';
const names = (objects: readonly KubeObject[], separator = ', ') =>
  objects.map(({ metadata }) => metadata.name).join(separator);

/** None of the namespaces may belong to someone else, because `down` removes everything in them. */
async function getOwnNamespaces(kubectl: Kubectl, kind: Kind): Promise<readonly KubeObject[]> {
  const found = await get(kubectl, THE_NAMESPACES);
  const foreign = found.filter((namespace) => markOf(namespace) === undefined);
  if (foreign.length === 0) return found;
  const mark = `kubectl label namespace ${names(foreign, ' ')} ${MARK}=${kind}`;
  throw new Trouble(
    `not created by this program: namespace ${names(foreign)}`,
    'use another cluster, such as a new kind or minikube cluster',
    `or, if \`down\` may remove everything in it: ${mark}`,
  );
}

export function* createNamespaces(kind: Kind): Iterable<Step> {
  yield {
    title: 'Check that the namespaces are free',
    why: '`down` removes them, so this program must have created them',
    byHand: `kubectl get ${THE_NAMESPACES} --show-labels`,
    async look(kubectl) {
      const found = await getOwnNamespaces(kubectl, kind);
      const leaving = names(found.filter(isLeaving));
      if (leaving !== '') return { state: 'waiting', what: `${leaving}: being removed` };
      const other = found.map(markOf).find((mark) => mark !== kind);
      if (other === undefined) return { state: 'ready', what: 'they are free' };
      const what = `this cluster has the ${other} quick start; the ${kind} one can't replace it`;
      throw new Trouble(what, 'remove it first with `down`');
    },
  };

  // Pod Security as in the manifests, because it must also apply to what is created before them.
  const labels = { [MARK]: kind, 'pod-security.kubernetes.io/enforce': 'restricted' };
  const objects = NAMESPACES.map((name) => ({ kind: 'Namespace', metadata: { name, labels } }));
  const input = () => manifest(...objects);
  const byHand = [
    ...NAMESPACES.map((name) => `kubectl create namespace ${name}`),
    `kubectl label namespace ${NAMESPACES.join(' ')} ${MARK}=${kind}`,
  ];
  yield {
    title: `Create the namespaces ${NAMESPACES.join(', ')}`,
    why: `their label ${MARK} says that \`down\` may remove them`,
    isDone: async (kubectl) => (await get(kubectl, THE_NAMESPACES)).length === NAMESPACES.length,
    // Server-side, so that `kubectl apply -k` keeps the labels.
    run: [command(`apply --server-side --field-manager=${MARK} -f -`, { input, byHand })],
  };
}

/** Removes whatever exists. The namespaces go last, because their label shows who created the rest. */
export function* down(): Iterable<Step> {
  yield {
    title: 'Check who created the namespaces',
    why: 'only what this program created is removed',
    byHand: `kubectl get ${THE_NAMESPACES} --show-labels`,
    async look(kubectl) {
      await getOwnNamespaces(kubectl, 'plain');
      const ofHelm = names((await get(kubectl, THE_REST)).filter(isOfHelm));
      if (ofHelm === '') return { state: 'ready', what: 'this program created them' };
      const what = `created by Helm, not by this program: ${ofHelm}`;
      throw new Trouble(what, 'find the release: helm list -A');
    },
  };
  yield {
    title: 'Remove the admission policy',
    why: 'it is outside of the namespaces',
    whySkip: needsPolicies,
    isDone: async (kubectl) => (await get(kubectl, THE_POLICY)).length === 0,
    run: [command(`delete ${THE_POLICY}`)],
  };
  yield {
    title: 'Remove the cluster roles and their bindings',
    why: 'they are outside of the namespaces',
    isDone: async (kubectl) => (await get(kubectl, THE_REST)).length === 0,
    run: [command(`delete ${THE_REST}`)],
  };
  const remove = `delete ${THE_NAMESPACES}`;
  yield {
    title: `Remove the namespaces ${NAMESPACES.join(', ')}`,
    why: 'with everything in them',
    isDone: async (kubectl) => (await get(kubectl, THE_NAMESPACES)).every(isLeaving),
    run: [command(`${remove} --wait=false`, { byHand: [`kubectl ${remove}`] })],
  };
  yield {
    title: 'Wait until they are gone',
    why: 'the cluster stops their pods first',
    byHand: `kubectl get namespaces ${NAMESPACES.join(' ')}`,
    async look(kubectl) {
      const left = await get(kubectl, THE_NAMESPACES);
      if (left.length === 0) return { state: 'ready', what: 'nothing is left' };
      const reasons = left
        .flatMap(({ status }) => status?.conditions ?? [])
        .flatMap(({ status, message }) => (status === 'True' && message ? [message] : []));
      return { state: 'waiting', what: [`${names(left)}: being removed`, ...reasons].join('; ') };
    },
  };
}

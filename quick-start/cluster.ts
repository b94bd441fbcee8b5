/** What the quick start finds in a cluster, and which of that it may touch. Nothing here changes the cluster. */
import { isTooOldFor } from '../src/shared/kube/versions.ts';
import type { Options } from './command-line.ts';
import { outputOf, succeeds, Trouble } from './shell.ts';

export const NAMESPACES = ['vault', 'kubernetes-vault', 'sample-app'];

/** The label of the namespaces and of the chart's objects. Its value is the kind of installation. */
export const MARK = 'kubernetes-vault-quick-start';

/** The secured example's ClusterRoles and their bindings, which don't have the label. */
const UNMARKED = 'kubernetes-vault-pods vault-token-review';

interface KubeObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
  readonly subjects?: readonly { readonly namespace?: string }[];
}

export function list<T = KubeObject>(kubectl: string, what: string): T[] {
  const json = outputOf(`${kubectl} get ${what} --ignore-not-found -o json`);
  return json === '' ? [] : JSON.parse(json).items;
}

const markOf = ({ metadata }: KubeObject) => metadata.labels?.[MARK];
const isOfHelm = ({ metadata }: KubeObject) =>
  metadata.labels?.['app.kubernetes.io/managed-by'] === 'Helm';
const namesOf = (objects: readonly KubeObject[]) => objects.map(({ metadata }) => metadata.name);
const bindsOnly = ({ subjects = [] }: KubeObject, namespaces: readonly string[]) =>
  subjects.every(({ namespace = '' }) => namespaces.includes(namespace));

const OTHER_CLUSTER = 'use another cluster, such as a new kind or minikube cluster';

/** @throws Trouble if a namespace or a Helm release is someone else's, because `down` would remove it */
export function ownNamespaces(kubectl: string): KubeObject[] {
  const namespaces = list(kubectl, `namespaces ${NAMESPACES.join(' ')}`);
  const foreign = namesOf(namespaces.filter((one) => !markOf(one))).join(' ');
  if (foreign)
    throw new Trouble(`not created by this program: namespace ${foreign}`, OTHER_CLUSTER);
  const controllers = list(kubectl, 'deployments -n kubernetes-vault -l app=kubernetes-vault');
  if (controllers.some((one) => isOfHelm(one) && !markOf(one))) {
    throw new Trouble(
      'not created by this program: the Helm release in the namespace kubernetes-vault',
      'find it: helm list -n kubernetes-vault',
    );
  }
  return namespaces;
}

/** The names of the roles and bindings without the label that serve only the quick start's namespaces. */
export function ownUnmarkedRoles(kubectl: string): string[] {
  const own = namesOf(ownNamespaces(kubectl));
  const bindings = list(kubectl, `clusterrolebindings ${UNMARKED}`);
  return namesOf(bindings.filter((one) => bindsOnly(one, own)));
}

export interface Abilities {
  readonly supportsApply: boolean;
  readonly hasAdmissionPolicies: boolean;
}

export function abilitiesOf(kubectl: string): Abilities {
  const { gitVersion } = JSON.parse(outputOf(`${kubectl} get --raw /version`));
  const kinds = outputOf(`${kubectl} get --raw /apis/admissionregistration.k8s.io/v1`);
  const hasKeys = succeeds(`${kubectl} get --raw /openid/v1/jwks`);
  return {
    supportsApply: hasKeys && !isTooOldFor('rollouts', gitVersion),
    hasAdmissionPolicies: kinds.includes('mutatingadmissionpolicies'),
  };
}

/** @throws Trouble if the cluster has something that `up` would disturb, or can't continue */
export function requireRoom(
  kubectl: string,
  { kind }: Options,
  { supportsApply }: Abilities,
): void {
  const namespaces = ownNamespaces(kubectl);
  const controllers = list(kubectl, 'deployments --all-namespaces -l app=kubernetes-vault');
  const other = controllers.find(({ metadata }) => metadata.namespace !== 'kubernetes-vault');
  if (other) {
    const where = `the namespace ${other.metadata.namespace}`;
    throw new Trouble(`kubernetes-vault is already installed in ${where}`, OTHER_CLUSTER);
  }
  const bindings = kind === 'secured' ? list(kubectl, `clusterrolebindings ${UNMARKED}`) : [];
  const [taken] = namesOf(bindings.filter((one) => !bindsOnly(one, NAMESPACES)));
  if (taken)
    throw new Trouble(`not created by this program: clusterrolebinding ${taken}`, OTHER_CLUSTER);

  const DOWN_FIRST = 'run `down` first';
  if (namespaces.some(({ metadata }) => metadata.deletionTimestamp))
    throw new Trouble('an earlier quick start is still being removed', DOWN_FIRST);
  if (namespaces.some((one) => markOf(one) !== kind))
    throw new Trouble(`this cluster has a quick start that isn't the ${kind} one`, DOWN_FIRST);
  if (supportsApply && !controllers.every(isOfHelm))
    throw new Trouble('this cluster has a quick start that was installed without Helm', DOWN_FIRST);
}

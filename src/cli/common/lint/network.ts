/** Asks the doctor's rules whether the chart's own NetworkPolicies let a pod get its secrets. */

import { fields, text } from '../../../shared/base/json.ts';
import { PLACEHOLDER } from '../../../shared/base/placeholder.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { KubeObject, PodTemplate } from '../../../shared/wire/kubernetes.ts';
import { DEFAULT_INIT_PORT, DEFAULT_REVERSE_PORT } from '../../../shared/wire/push.ts';
import { hasShape, objectsOfKind } from '../manifests/shapes.ts';
import type { Index, Scope } from '../model/scope.ts';
import { CONTROLLER_NAMESPACE, type Target } from '../model/target.ts';
import { annotationsOf } from '../model/workloads.ts';
import { CONTROLLER_LABELS, endpointOf } from '../network/endpoints.ts';
import { type Answer, all, any, type Endpoint, judge } from '../network/policy-rules.ts';
import { placesIn } from '../references/places.ts';

const UNKNOWN = { known: {}, isComplete: false };
/** Vault may run in any namespace, or outside the cluster. A rule with peers then gives `maybe`. */
const ANYWHERE: Endpoint = {
  ip: undefined,
  pod: {
    namespace: '',
    namespaceLabels: UNKNOWN,
    labels: UNKNOWN,
    hostNetwork: false,
    ports: undefined,
  },
};

export interface Lack {
  readonly connection: string;
  /** False if the answer depends on the cluster. */
  readonly isCertain: boolean;
}

export function lackedConnections(
  template: PodTemplate,
  namespace: string,
  scope: Scope,
  target: Target,
): Lack[] {
  const isReadable = !scope.has(bySelector, UNREADABLE);
  const candidates = isReadable ? policiesFor(template, namespace, scope) : [];
  const policies = objectsOfKind('NetworkPolicy', candidates).map((one) => ({
    ...one,
    metadata: { namespace: target.namespace, ...one.metadata },
  }));
  const home = target.controllerNamespace ?? CONTROLLER_NAMESPACE;
  const pod = endpointOf(template, namespace, undefined);
  const controllers = endpointOf(undefined, home, undefined, CONTROLLER_LABELS);
  const egress = (to: Endpoint, port: number, protocol: 'TCP' | 'UDP' = 'TCP') =>
    judge(policies, 'Egress', { from: pod, to, port, protocol }).allowed;
  // An open port that is less usual may be the right one in the user's cluster.
  const perhaps = (answer: Answer) => all([answer, 'maybe']);

  const dnsPods = endpointOf(undefined, 'kube-system', undefined, { 'k8s-app': 'kube-dns' });
  const dns = any([egress(dnsPods, 53, 'UDP'), perhaps(egress(ANYWHERE, 5353, 'UDP'))]);
  const vault = any([egress(ANYWHERE, 8200), perhaps(egress(ANYWHERE, 443))]);
  const annotations = annotationsOf(template);
  const port = Number(text(annotations[ANNOTATION.initPort]) ?? DEFAULT_INIT_PORT);
  const push = judge(policies, 'Ingress', { from: controllers, to: pod, port, protocol: 'TCP' });
  const ingress = `ingress to port ${port} from the controllers in ${sanitize(home)}`;
  const needs: (readonly [string, Answer])[] = [
    ['egress to DNS (port 53)', dns],
    ['egress to Vault (usually port 8200)', vault],
  ];
  // Only a pod with a namespace role opens a reverse connection, and a pod with an existing role needs no controller.
  if (ANNOTATION.approle in annotations) needs.push([ingress, push.allowed]);
  else if (!(ANNOTATION.role in annotations)) {
    const either = any([push.allowed, egress(controllers, DEFAULT_REVERSE_PORT)]);
    needs.push([`${ingress}, or egress to their port ${DEFAULT_REVERSE_PORT}`, either]);
  }
  return needs
    .filter(([, answer]) => answer !== 'yes' || !isReadable)
    .map(([connection, answer]) => ({ connection, isCertain: answer === 'no' }));
}

const UNREADABLE = 'unreadable';

/** As `KEY=VALUE`, sorted. */
function labelsIn(labels: unknown): string[] {
  return Object.entries(fields(labels))
    .flatMap(([key, value]) => (typeof value === 'string' ? `${key}=${value}` : []))
    .sort();
}

/**
 * The key is a policy's namespace, followed by its `matchLabels`. Each beginning of that key is listed with a trailing
 * comma, so that a search knows where to continue.
 */
const bySelector: Index = (object, namespace) => {
  if (object.kind !== 'NetworkPolicy' || object.apiVersion !== 'networking.k8s.io/v1') return [];
  if (!isFinal(object)) return [UNREADABLE];
  const labels = labelsIn(fields(fields(object['spec'])['podSelector'])['matchLabels']);
  const parts = [`${namespace}/`, ...labels];
  return [parts.join(), ...labels.map((_, index) => `${parts.slice(0, index + 1).join()},`)];
};

/** The policies whose `matchLabels` the pod has. A namespace can have one for each of thousands of apps. */
function policiesFor({ metadata }: PodTemplate, namespace: string, scope: Scope): KubeObject[] {
  const search = (key: string, labels: readonly string[]): KubeObject[] => [
    ...scope.all(bySelector, key),
    ...(scope.has(bySelector, `${key},`)
      ? labels.flatMap((label, index) => search(`${key},${label}`, labels.slice(index + 1)))
      : []),
  ];
  return search(`${namespace}/`, labelsIn(metadata?.labels));
}

/** False for a NetworkPolicy that another tool must still complete, so that it may allow or deny anything. */
function isFinal(object: KubeObject): boolean {
  // In a selector, a placeholder is compared as a text, like the same one in the pod's labels.
  const inPorts = placesIn(object).filter(({ path }) => path.includes('.ports[].'));
  return hasShape('NetworkPolicy', object) && !inPorts.some(({ value }) => PLACEHOLDER.test(value));
}

import { PAUSE } from '../../e2e/cluster/node-images.ts';
import { INJECTED } from '../../e2e/support/injector.ts';
import { kubectlWith } from '../../e2e/support/kubectl.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';

/** Which pods are started. The method of the scenario `peers` describes each kind. */
export type PodKind = 'sidecar' | 'rollout' | 'injector' | 'floor' | 'closed';

export const NAMESPACE = 'shop';
export const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
/** The pods may read the secrets below this path. */
export const FOLDER = `secret/data/apps/${NAMESPACE}`;
/** Each app gets the field `greeting` of this secret as a file. */
export const SECRET = `${FOLDER}/web`;
/** The role of the Kubernetes auth method that the Injector's agents log in with. */
export const LOGIN_ROLE = 'web';

/** An init container that exits reserves only what exceeds the app's request, so the app has a realistic one. */
export const APP = { name: 'app', image: PAUSE, resources: { requests: { memory: '128Mi' } } };

/** The path has no `data/`, as in the manual. */
export function ourPod(secret: string, annotations: object = {}): KubeObject {
  const line = `greeting = ${secret.replace('/data/', '/')}#greeting`;
  return podWith({ annotations: { 'pod.boostport.com/vault-secrets': line, ...annotations } });
}

/** The Injector's defaults would let a node of two cores run seven pods, and slow down each start. */
const LITTLE_CPU = {
  'vault.hashicorp.com/agent-requests-cpu': '10m',
  'vault.hashicorp.com/agent-limits-cpu': '',
};

export function injectedPod(secret: string, resources: object = LITTLE_CPU): KubeObject {
  const annotations = {
    'vault.hashicorp.com/agent-inject': 'true',
    'vault.hashicorp.com/role': LOGIN_ROLE,
    'vault.hashicorp.com/agent-inject-secret-greeting': secret,
    'vault.hashicorp.com/agent-inject-template-greeting': `{{ with secret "${secret}" }}{{ .Data.data.greeting }}{{ end }}`,
    ...resources,
  };
  return podWith({ labels: INJECTED, annotations });
}

export function podWithRealSecret(name: string): KubeObject {
  const env = [{ name: 'GREETING', valueFrom: { secretKeyRef: { name, key: 'greeting' } } }];
  return podWith({}, { containers: [{ ...APP, env }] });
}

/** The manifest of each kind, for the installation that is on the node. */
export async function podManifests(): Promise<Record<PodKind, KubeObject>> {
  const sidecar = ourPod(SECRET);
  const { spec } = await admitted(sidecar);
  const [{ image, resources, securityContext }] = spec.initContainers;
  const command = ['/usr/bin/node', '--version'];
  const empty = { name: 'empty', image, resources, securityContext, command };
  return {
    sidecar,
    closed: sidecar,
    rollout: ourPod(SECRET, { 'pod.boostport.com/vault-on-change': 'rollout' }),
    injector: injectedPod(SECRET),
    floor: podWith({}, { initContainers: [empty] }),
  };
}

/** The pod as the admission policies and the Injector leave it. It is not created. */
export async function admitted(pod: KubeObject): Promise<KubeObject> {
  const dryRun = ['create', '--dry-run=server', '--output=json', '--filename=-'];
  return JSON.parse(await kubectlWith(JSON.stringify(pod), ...dryRun));
}

/** The app does nothing, because whatever it did at its start would be measured too. */
function podWith(metadata: object, spec: object = {}): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { generateName: 'bench-', namespace: NAMESPACE, ...metadata },
    spec: {
      terminationGracePeriodSeconds: 1,
      // The app's image names no user.
      securityContext: { runAsUser: 65_532 },
      containers: [APP],
      ...spec,
    },
  };
}

import { copyFileSync, realpathSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import type { Output } from '../../support/execute.ts';
import { ourPod, SERVED } from '../../support/inject/pods.ts';
import type { Plane } from '../../support/real/plane.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { answeringServer, json } from '../../support/servers/answering-server.ts';
import { until } from '../../support/until.ts';
import { DEPLOY, kubectl } from '../manifests/kubectl.ts';

export function inNamespace(namespace: string, object: KubeObject): KubeObject {
  return { ...object, metadata: { ...object.metadata, namespace } };
}

/** Asks the API server what it makes of pods, without storing them. */
export function admissionOn(plane: Plane) {
  const admin = plane.laptop();

  async function admitted(pod: KubeObject, namespace = 'shop'): Promise<KubeObject> {
    const path = `/api/v1/namespaces/${namespace}/pods?dryRun=All`;
    const answer: KubeObject = await plane.request('POST', path, inNamespace(namespace, pod));
    return { annotations: answer.metadata.annotations, spec: answer.spec };
  }

  /** @throws Error that is also its `Output`, if one of them is denied */
  async function warningsOf(...items: KubeObject[]): Promise<string> {
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
    const create = ['create', '--dry-run=server', '--validate=false', '--filename=-'];
    return (await kubectl(create, admin, list)).stderr;
  }

  /** The same for workloads, which may be denied as well. */
  const warningsAndErrorsOf = (...items: KubeObject[]): Promise<string> =>
    warningsOf(...items).catch(({ stderr }: Output) => stderr);

  /** The API server loads new policies within a second or so. */
  async function inEffect(namespace: string): Promise<void> {
    await until(
      'pods are changed',
      async () => (await admitted(SERVED.token, namespace)).spec.initContainers,
    );
    // The API server has warnings of its own, which say nothing about the policy.
    await until('mistakes are reported', async () =>
      (await warningsOf(inNamespace(namespace, ourPod({ env: 'A' })))).includes(
        'ValidatingAdmissionPolicy',
      ),
    );
  }

  return { admin, admitted, warningsOf, warningsAndErrorsOf, inEffect };
}

/** A webhook that applies a JSON patch to each new pod with these labels. A function gets the pod, and returns the patch. */
export async function mutatingWebhook(
  plane: Plane,
  matchLabels: object,
  patch: readonly object[] | ((pod: KubeObject) => readonly object[]),
  { operations = ['CREATE'], reinvocationPolicy = 'Never' } = {},
): Promise<AsyncDisposable> {
  const server = await answeringServer(
    ({ body }) => {
      const { request, ...review } = JSON.parse(body);
      const steps = typeof patch === 'function' ? patch(request.object) : patch;
      const change = { patchType: 'JSONPatch', patch: btoa(JSON.stringify(steps)) };
      return json({ ...review, response: { uid: request.uid, allowed: true, ...change } });
    },
    { https: true },
  );
  const webhook = {
    name: 'patch.example.com',
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
    clientConfig: { url: server.origin, caBundle: btoa(server.ca ?? '') },
    reinvocationPolicy,
    objectSelector: { matchLabels },
    rules: [{ operations, apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] }],
  };
  const path = '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations';
  await plane.request('POST', path, { metadata: { generateName: 'patch-' }, webhooks: [webhook] });
  return server;
}

/**
 * The folder of a user's overlay with the component injection and a copy of its settings.
 * @param more other fields of its kustomization.yaml
 * @param components the names of the components that come after it
 * @param first a component in place of injection
 */
export function overlay(
  more: object = {},
  components: readonly string[] = [],
  deploy = DEPLOY,
  first = 'injection',
) {
  const folder = new ScratchFolder('overlay');
  copyFileSync(join(deploy, 'components/injection/settings.yaml'), folder.file('settings.yaml'));
  const kustomization = {
    resources: ['settings.yaml'],
    components: [first, ...components].map((name) =>
      relative(realpathSync(folder.path), join(deploy, 'components', name)),
    ),
    ...more,
  };
  folder.write('kustomization.yaml', JSON.stringify(kustomization));
  return folder.path;
}

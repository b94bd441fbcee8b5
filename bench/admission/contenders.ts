/** Gives our policies, and the Vault Agent Injector's webhook, each a namespace of its own in one API server. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { helmSucceeds } from '../../test/support/chart/helm.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { objectsIn } from '../../test/support/real/kube-objects.ts';
import type { Plane } from '../../test/support/real/plane.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { freePort } from '../../test/support/real/process/free-port.ts';
import { createTestCa } from '../../test/support/real/test-ca.ts';
import { until } from '../../test/support/until.ts';
import { type Program, startProgram } from '../rig/program.ts';
import { REQUESTS } from './requests.ts';

const API = '/apis/admissionregistration.k8s.io/v1';

export function admit(plane: Plane, namespace: string, object: KubeObject): Promise<KubeObject> {
  const [api, resource] = object.spec.template
    ? ['apis/apps/v1', 'deployments']
    : ['api/v1', 'pods'];
  return plane.request('POST', `/${api}/namespaces/${namespace}/${resource}?dryRun=All`, object);
}

/** @returns the selector that matches only that namespace */
export async function createNamespace(plane: Plane, name: string): Promise<object> {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
  return { matchLabels: { 'kubernetes.io/metadata.name': name } };
}

/** Creates a namespace, and a checkout's policies for it alone. Resolves when the API server has loaded them. */
export async function installPolicies(
  plane: Plane,
  namespace: string,
  checkout: string,
): Promise<void> {
  const namespaceSelector = await createNamespace(plane, namespace);
  const rendered = await helmSucceeds(
    'template',
    join(checkout, 'deploy/helm/kubernetes-vault'),
    `--values=${join(checkout, 'test/real/chart/values/logins.yaml')}`,
    '--set=watchNamespace=*',
    '--namespace=kubernetes-vault',
    '--kube-version=1.37.0',
    '--show-only=templates/injection.yaml',
  );
  const objects: KubeObject[] = objectsIn(rendered);
  for (const { kind, metadata, spec } of objects.flatMap((object) => object.items ?? object)) {
    const scope = spec.policyName
      ? { policyName: `${namespace}.${spec.policyName}` }
      : { matchConstraints: { ...spec.matchConstraints, namespaceSelector } };
    await plane.request('POST', `${API}/${kind.toLowerCase().replace(/y$/, 'ie')}s`, {
      metadata: { name: `${namespace}.${metadata.name}` },
      spec: { ...spec, ...scope },
    });
  }
  await untilInjected(plane, namespace, REQUESTS.asking.ours);
}

/** Within a second of any change to a binding, the API server puts its policies into a new random order. */
export async function shufflePolicies(plane: Plane): Promise<void> {
  const path = `${API}/mutatingadmissionpolicybindings`;
  const { items } = await plane.request<KubeObject>('GET', `${path}?limit=1`);
  const metadata = { labels: { shuffled: randomUUID() } };
  await plane.request('PATCH', `${path}/${items[0].metadata.name}`, { metadata });
}

/** The Injector reads a service account from the place where a pod has it, so it gets mounts of its own. */
const IN_POD = `at=/var/run/secrets/kubernetes.io/serviceaccount
mount -t tmpfs tmpfs /var/run && mkdir -p $at && cp "$0/token" "$0/ca.crt" "$0/namespace" $at && exec "$@"`;

/** Creates a namespace, and starts the Injector for it alone. Resolves when the API server calls the webhook. */
export async function startInjector(
  plane: Plane,
  namespace: string,
  folder: string,
  undo: AsyncDisposableStack,
): Promise<Program> {
  const namespaceSelector = await createNamespace(plane, namespace);
  const account = { metadata: { name: 'injector' } };
  await plane.request('POST', `/api/v1/namespaces/${namespace}/serviceaccounts`, account);
  await plane.writeServiceAccountDir(namespace, 'injector', folder);
  const ca = await createTestCa();
  const { certPem, keyPem } = await ca.issue('injector', ['127.0.0.1']);
  const [certFile, keyFile] = [join(folder, 'tls.crt'), join(folder, 'tls.key')];
  writeFileSync(certFile, certPem);
  writeFileSync(keyFile, keyPem, { mode: 0o600 });
  const address = `127.0.0.1:${await freePort()}`;
  const unshare = ['--map-root-user', '--mount', 'sh', '-c', IN_POD, folder];
  const injector = undo.use(
    startProgram({
      name: 'the Vault Agent Injector',
      command: 'unshare',
      args: [...unshare, findBinary('vault-k8s'), 'agent-inject'],
      env: {
        PATH: '/usr/bin:/bin',
        KUBERNETES_SERVICE_HOST: plane.address,
        KUBERNETES_SERVICE_PORT: String(plane.port),
        AGENT_INJECT_LISTEN: address,
        AGENT_INJECT_VAULT_ADDR: 'https://vault.vault:8200',
        AGENT_INJECT_TLS_CERT_FILE: certFile,
        AGENT_INJECT_TLS_KEY_FILE: keyFile,
      },
      log: join(folder, 'injector.log'),
    }),
  );
  const webhook = {
    name: 'vault.hashicorp.com',
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
    clientConfig: { url: `https://${address}/mutate`, caBundle: btoa(ca.caPem) },
    rules: [{ operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] }],
    namespaceSelector,
  };
  const configuration = { metadata: { name: namespace }, webhooks: [webhook] };
  await plane.request('POST', `${API}/mutatingwebhookconfigurations`, configuration);
  await Promise.race([untilInjected(plane, namespace, REQUESTS.asking.theirs), injector.died]);
  return injector;
}

function untilInjected(plane: Plane, namespace: string, pod: KubeObject): Promise<unknown> {
  return until(
    `pods in ${namespace} get an init container`,
    async () => (await admit(plane, namespace, pod)).spec.initContainers,
  );
}

import { eventually } from './eventually.ts';
import { AGENT_IMAGE, INJECTOR_IMAGE } from './injector-images.ts';
import { applyObjects, kubectl, kubectlWith } from './kubectl.ts';
import { rolledOut } from './users.ts';

/** Pods with this label are shown to the injector's webhook, so that it slows down no others. */
export const INJECTED = { 'vault-agent-injector': 'asked' } as const;

const NAMESPACE = 'vault-agent-injector';
const NAME = 'vault-agent-injector';
const WEBHOOK = 'vault-agent-injector-cfg';
const PORT = 8_080;
const RBAC = 'rbac.authorization.k8s.io';
const metadata = { name: NAME, namespace: NAMESPACE } as const;
const labels = { app: NAME } as const;

/**
 * The Vault Agent Injector with one replica, installed as its documentation says.
 * @param ca of Vault
 */
export async function installInjector(
  ca: string,
  addr = 'https://vault.vault:8200',
): Promise<void> {
  await applyObjects(...injectorObjects(ca, addr));
  await rolledOut(NAMESPACE, `deployment/${NAME}`);
  const authority = '--output=jsonpath={.webhooks[0].clientConfig.caBundle}';
  await eventually(
    'the API server can verify the injector',
    async () => (await kubectl('get', 'mutatingwebhookconfiguration', WEBHOOK, authority)) !== '',
  );
}

export async function removeInjector(): Promise<void> {
  const list = { apiVersion: 'v1', kind: 'List', items: injectorObjects('', '') };
  await kubectlWith(JSON.stringify(list), 'delete', '--filename=-', '--ignore-not-found');
}

function injectorObjects(ca: string, addr: string): object[] {
  const account = { kind: 'ServiceAccount', ...metadata };
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } },
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'ClusterRole',
      metadata: { name: NAME },
      rules: [
        {
          apiGroups: ['admissionregistration.k8s.io'],
          resources: ['mutatingwebhookconfigurations'],
          verbs: ['get', 'list', 'watch', 'patch'],
        },
        { apiGroups: [''], resources: ['nodes'], verbs: ['get'] },
      ],
    },
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'ClusterRoleBinding',
      metadata: { name: NAME },
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: NAME },
      subjects: [account],
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: 443, targetPort: PORT }] },
    },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: deployment(ca, addr) },
    { apiVersion: 'admissionregistration.k8s.io/v1', ...webhook() },
  ];
}

function deployment(ca: string, addr: string): object {
  const env = {
    AGENT_INJECT_LISTEN: `:${PORT}`,
    AGENT_INJECT_VAULT_ADDR: addr,
    AGENT_INJECT_VAULT_CACERT_BYTES: ca,
    AGENT_INJECT_VAULT_IMAGE: AGENT_IMAGE,
    AGENT_INJECT_TLS_AUTO: WEBHOOK,
    AGENT_INJECT_TLS_AUTO_HOSTS: `${NAME}.${NAMESPACE}.svc`,
  };
  const container = {
    name: 'injector',
    image: INJECTOR_IMAGE,
    args: ['agent-inject'],
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    readinessProbe: {
      httpGet: { path: '/health/ready', port: PORT, scheme: 'HTTPS' },
      periodSeconds: 2,
    },
  };
  return {
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: { serviceAccountName: NAME, containers: [container] },
    },
  };
}

/** The injector itself writes the certificate of its authority into this. */
function webhook(): object {
  const service = { ...metadata, path: '/mutate' };
  return {
    kind: 'MutatingWebhookConfiguration',
    metadata: { name: WEBHOOK },
    webhooks: [
      {
        name: 'vault.hashicorp.com',
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
        clientConfig: { service },
        rules: [
          { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] },
        ],
        objectSelector: { matchLabels: INJECTED },
        // A pod without its secret would count as served.
        failurePolicy: 'Fail',
      },
    ],
  };
}

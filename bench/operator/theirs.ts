/** Installs the External Secrets Operator, with a store in each namespace. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { createAll, objectsIn } from '../../test/support/real/kube-objects.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { until } from '../../test/support/until.ts';
import { servers } from '../../tools/servers/table.ts';
import {
  copyName,
  createNamespace,
  type Installed,
  REQUESTS_AT_ONCE,
  type Stage,
  signingKeys,
} from './stage.ts';
import { startTheirProgram, startWebhook, THEIR_NAMESPACE } from './their-programs.ts';

export const [THEIR_VERSION] = servers['external-secrets'].version.split('+');
/** By default, it refreshes one secret at a time, logs in to Vault for each, and throttles its requests to the API server. */
export const TUNING = [
  '--concurrent=20',
  '--client-qps=200',
  '--experimental-enable-vault-token-cache',
];
/** Its auth method, by which Vault's audit log tells its requests from ours. */
export const THEIR_MOUNT = 'external-secrets';

const API_VERSION = 'external-secrets.io/v1';
const ACCOUNT = 'external-secrets';
const STORE = 'vault';
const READY_WITHIN_MS = 120_000;

/** All three programs of its chart run. Each store has read access to its namespace's folder. */
export async function installTheirs(stage: Stage): Promise<Installed> {
  await prepareServers(stage);
  await createNamespace(stage, THEIR_NAMESPACE);
  const { webhook, certController } = await startWebhook(stage);
  await forEachAtOnce(stage.namespaces, REQUESTS_AT_ONCE, (namespace) =>
    createStore(stage, namespace),
  );
  await validateStores(stage);
  return {
    objectFor: ({ namespace, name }) => ({
      apiVersion: API_VERSION,
      kind: 'ExternalSecret',
      metadata: { namespace, name: copyName('theirs', name) },
      spec: {
        refreshInterval: `${stage.intervalSeconds}s`,
        secretStoreRef: { kind: 'SecretStore', name: STORE },
        dataFrom: [{ extract: { key: `apps/${namespace}/${name}` } }],
      },
    }),
    async start() {
      const controller = startTheirProgram(stage, 'controller', TUNING);
      return { theirs: [controller, webhook, certController], 'their-controller': [controller] };
    },
  };
}

/** Creates the CRDs and the auth method. */
async function prepareServers(stage: Stage): Promise<void> {
  const { plane, vault } = stage;
  const command = findBinary('external-secrets');
  const definitions = objectsIn(readFileSync(join(dirname(command), 'bundle.yaml'), 'utf8'));
  await createAll(plane, definitions);
  await allAre(stage, 'apiextensions.k8s.io/v1/customresourcedefinitions', 'Established');

  await vault.request('POST', `sys/auth/${THEIR_MOUNT}`, { type: 'jwt' });
  await vault.request('POST', `auth/${THEIR_MOUNT}/config`, {
    jwt_validation_pubkeys: await signingKeys(plane),
    jwt_supported_algs: ['ES256'],
  });
}

/** An ExternalSecret whose store isn't ready would fail and back off, so a first run of the controller makes them ready. */
async function validateStores(stage: Stage): Promise<void> {
  await using controller = startTheirProgram(stage, 'controller', TUNING);
  await Promise.race([allAre(stage, `${API_VERSION}/secretstores`, 'Ready'), controller.died]);
}

async function createStore({ plane, vault }: Stage, namespace: string): Promise<void> {
  const policy = `${THEIR_MOUNT}-${namespace}`;
  await vault.request('POST', `sys/policies/acl/${policy}`, {
    policy: `path "secret/data/apps/${namespace}/*" { capabilities = ["read"] }`,
  });
  await vault.request('POST', `auth/${THEIR_MOUNT}/role/${namespace}`, {
    role_type: 'jwt',
    bound_audiences: 'vault',
    bound_subject: `system:serviceaccount:${namespace}:${ACCOUNT}`,
    user_claim: 'sub',
    token_policies: policy,
    token_ttl: '24h',
  });
  const jwt = {
    path: THEIR_MOUNT,
    role: namespace,
    kubernetesServiceAccountToken: { serviceAccountRef: { namespace, name: ACCOUNT } },
  };
  const connection = { server: vault.addr, caBundle: btoa(vault.caPem ?? ''), auth: { jwt } };
  const spec = { provider: { vault: { ...connection, path: 'secret', version: 'v2' } } };
  await createAll(plane, [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { namespace, name: ACCOUNT } },
    { apiVersion: API_VERSION, kind: 'SecretStore', metadata: { namespace, name: STORE }, spec },
  ]);
}

interface WithConditions {
  readonly status?: { readonly conditions?: readonly { type: string; status: string }[] };
}

/** Waits until each object of a collection has the condition. */
async function allAre({ plane }: Stage, collection: string, condition: string): Promise<void> {
  const hasIt = ({ status }: WithConditions) =>
    status?.conditions?.some((one) => one.type === condition && one.status === 'True');
  const allHaveIt = async () => {
    const { items } = await plane.request<{ items: WithConditions[] }>(
      'GET',
      `/apis/${collection}`,
    );
    return items.every(hasIt);
  };
  await until(`all of ${collection} are ${condition}`, allHaveIt, READY_WITHIN_MS);
}

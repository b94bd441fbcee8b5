/** Installs the External Secrets Operator, with a store in each namespace or one for all. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { forEachAtOnce } from '../../test/support/for-each-at-once.ts';
import { createAll, objectsIn } from '../../test/support/real/kube-objects.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { until } from '../../test/support/until.ts';
import { servers } from '../../tools/servers/table.ts';
import type { Program } from '../rig/program.ts';
import type { Groups } from './measure.ts';
import {
  copyName,
  createNamespace,
  REQUESTS_AT_ONCE,
  type Stage,
  secretsOf,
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

type StoreKind = 'SecretStore' | 'ClusterSecretStore';

/** Only the controller runs. Each store has read access to its namespace's folder. */
export async function installStoreInEachNamespace(stage: Stage): Promise<Groups> {
  await prepareServers(stage);
  await forEachAtOnce(stage.namespaces, REQUESTS_AT_ONCE, (namespace) =>
    createStore(stage, 'SecretStore', namespace),
  );
  return { theirs: [await startCopying(stage, 'SecretStore')] };
}

/** All three programs of its chart run. Like a shared writer, the store has one identity for all namespaces. */
export async function installClusterStore(stage: Stage): Promise<Groups> {
  await prepareServers(stage);
  await createNamespace(stage, THEIR_NAMESPACE);
  const { webhook, certController } = await startWebhook(stage);
  await createStore(stage, 'ClusterSecretStore', THEIR_NAMESPACE);
  const controller = await startCopying(stage, 'ClusterSecretStore');
  return {
    theirs: [controller, webhook, certController],
    'their-controller': [controller],
    webhook: [webhook],
    'cert-controller': [certController],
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

/** Starts the controller, and creates an ExternalSecret for each secret. */
async function startCopying(stage: Stage, kind: StoreKind): Promise<Program> {
  const { plane, intervalSeconds } = stage;
  const controller = startTheirProgram(stage, 'controller', TUNING);
  const stores = `${API_VERSION}/${kind.toLowerCase()}s`;
  // An ExternalSecret that is older than its store's readiness would fail, and back off.
  await Promise.race([allAre(stage, stores, 'Ready'), controller.died]);
  await forEachAtOnce(secretsOf(stage), REQUESTS_AT_ONCE, ({ namespace, name }) => {
    const metadata = { namespace, name: copyName('theirs', name) };
    const spec = {
      refreshInterval: `${intervalSeconds}s`,
      secretStoreRef: { kind, name: STORE },
      dataFrom: [{ extract: { key: `apps/${namespace}/${name}` } }],
    };
    return createAll(plane, [{ apiVersion: API_VERSION, kind: 'ExternalSecret', metadata, spec }]);
  });
  return controller;
}

/** @param namespace that of the service account with which the store logs in */
async function createStore(
  { plane, vault }: Stage,
  kind: StoreKind,
  namespace: string,
): Promise<void> {
  const [folder, scope] =
    kind === 'SecretStore' ? [`apps/${namespace}`, { namespace }] : ['apps', {}];
  const policy = `${THEIR_MOUNT}-${namespace}`;
  await vault.request('POST', `sys/policies/acl/${policy}`, {
    policy: `path "secret/data/${folder}/*" { capabilities = ["read"] }`,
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
    { apiVersion: API_VERSION, kind, metadata: { ...scope, name: STORE }, spec },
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

/** The real External Secrets Operator, and what the Vault Secrets Operator leaves in a cluster. Only for long tests. */
import { dirname, join } from 'node:path';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { ServerProcess } from '../../test/support/real/process/server-process.ts';
import { replaceFile, ScratchFolder } from '../../test/support/real/scratch-folder.ts';
import { applyObjects, established, kubectl, kubectlJson } from './kubectl.ts';

const VSO = 'secrets.hashicorp.com';
const VSO_KINDS = [
  ...['VaultStaticSecret', 'VaultDynamicSecret', 'VaultPKISecret', 'SecretTransformation'],
  ...['VaultAuth', 'VaultAuthGlobal', 'VaultConnection'],
];

/** Installs the CRDs of both operators, and runs the External Secrets Operator as a process on the node. */
export async function startOperator(): Promise<ServerProcess> {
  const bundle = join(dirname(findBinary('external-secrets')), 'bundle.yaml');
  await kubectl('create', `--filename=${bundle}`);
  await applyObjects(...VSO_KINDS.map(definitionOf));
  const folder = new ScratchFolder('external-secrets');
  replaceFile(folder.file('.kube/config'), await kubectl('config', 'view', '--raw', '--flatten'));
  await established('crd', '--all');
  return ServerProcess.start('external-secrets', ['--metrics-addr=0'], folder, async () => true);
}

/** Deletes the CRDs of both operators, and with them all of their objects. */
export async function deleteDefinitions(): Promise<void> {
  const names = (await kubectl('get', 'crd', '--output=name')).split('\n');
  const theirs = names.filter((name) => name.endsWith('external-secrets.io') || name.endsWith(VSO));
  if (theirs.length > 0) await kubectl('delete', ...theirs);
}

/** A store of the External Secrets Operator for this Vault, and the Secret with its token. */
export function storeFor(vault: OpenBao, store: KubeObject, tokenNamespace: string): object[] {
  const { kind, name, namespace } = store;
  const token = { name: `token-of-${name}`, namespace: namespace ?? tokenNamespace };
  const auth = { tokenSecretRef: { ...token, key: 'token' } };
  const connection = { server: vault.addr, caBundle: btoa(vault.caPem ?? ''), auth };
  const spec = { provider: { vault: { ...store.vault, ...connection } } };
  return [
    { apiVersion: 'v1', kind: 'Secret', metadata: token, stringData: { token: vault.rootToken } },
    { apiVersion: 'external-secrets.io/v1', kind, metadata: { name, namespace }, spec },
  ];
}

/**
 * Creates a VaultStaticSecret for the secret `apps/NAMESPACE/NAME`. The Vault Secrets Operator doesn't run, so this
 * also creates the Secret as its helpers/secrets.go would: with an owner, a key for each field, and `_raw`.
 */
export async function imitateStaticSecret(
  vault: OpenBao,
  namespace: string,
  name: string,
): Promise<void> {
  const [apiVersion, kind, path] = [
    `${VSO}/v1beta1`,
    'VaultStaticSecret',
    `apps/${namespace}/${name}`,
  ];
  const object = (kind: string, name: string, spec: object) => ({
    apiVersion,
    kind,
    metadata: { name, namespace },
    spec,
  });
  const source = { vaultAuthRef: 'vault', type: 'kv-v2', mount: 'secret', path };
  await applyObjects(
    object('VaultConnection', 'vault', { address: vault.addr }),
    object('VaultAuth', 'vault', { vaultConnectionRef: 'vault', method: 'kubernetes' }),
    {
      ...object(kind, name, { ...source, refreshAfter: '1h', destination: { create: true, name } }),
      status: { lastGeneration: 1 },
    },
  );
  const { uid } = (await kubectlJson<KubeObject>('get', kind, name, `-n=${namespace}`)).metadata;
  const { data } = await vault.request<KubeObject>('GET', `secret/data/${path}`);
  const fields = Object.entries(data.data).map(([key, value]) => [key, String(value)]);
  // Vault's keys are sorted already. Go escapes the characters of HTML.
  const raw = JSON.stringify(data).replace(
    /[<>&]/g,
    (it) => `\\u00${it.charCodeAt(0).toString(16)}`,
  );
  await applyObjects({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace, ownerReferences: [{ apiVersion, kind, name, uid }] },
    stringData: { ...Object.fromEntries(fields), _raw: raw },
  });
}

function definitionOf(kind: string): object {
  const plural = `${kind.toLowerCase()}s`;
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  const versions = [{ name: 'v1beta1', served: true, storage: true, schema }];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${VSO}` },
    spec: { group: VSO, scope: 'Namespaced', names: { kind, plural }, versions },
  };
}

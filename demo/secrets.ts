import { randomBytes } from 'node:crypto';
import { AUDIENCES, namesInVault } from '../src/cli/common/access/plan.ts';
import { RequestFailed } from '../test/support/real/admin-client.ts';
import { until } from '../test/support/until.ts';
import { type PreparedVault, prepareLikeSetup } from '../test/support/vault/like-setup.ts';
import { NAMESPACES, TEAM_WITHOUT_ANNOTATIONS } from './cast.ts';
import type { Cluster } from './cluster.ts';

const CLUSTER = 'demo';
const { pods, accounts, ownFolder } = namesInVault(CLUSTER);

/** The setting of the controllers and of the admission policy. */
export const NAMESPACE_ROLES = {
  mount: pods,
  policy: ownFolder,
  folder: 'secret/apps',
  loginMount: accounts,
  audience: AUDIENCES.pods,
};

/** The annotations of a pod that asks for its password with one. */
export function annotationsOf(namespace: string): Record<string, string> {
  return { 'pod.boostport.com/vault-env': `DB_PASSWORD = secret/apps/${namespace}/db#password` };
}

/** The variable of a pod that names a Secret instead. No such Secret exists in the cluster. */
export const REFERENCE = {
  name: 'DB_PASSWORD',
  valueFrom: { secretKeyRef: { name: 'from-vault.db', key: 'password' } },
};

/** A pod of the namespace, as its team has written it. */
export function manifestOf(namespace: string): object {
  const hasReference = namespace === TEAM_WITHOUT_ANNOTATIONS;
  const app = { name: 'app', ...(hasReference && { env: [REFERENCE] }) };
  const annotations = hasReference ? undefined : annotationsOf(namespace);
  const metadata = { namespace, name: 'any', annotations };
  return { kind: 'Pod', metadata, spec: { containers: [app] } };
}

const apiPath = (namespace: string, name = 'db') => `secret/data/apps/${namespace}/${name}`;

/** Prepares Vault as `kubernetes-vault setup` does, and puts a secret into each namespace's folder. It creates no AppRole. */
export async function prepareVault(vault: Cluster['vault']): Promise<PreparedVault> {
  await vault.request('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  for (const namespace of NAMESPACES) await putSecret(vault, { namespace, name: 'db' }, 'password');
  return prepareLikeSetup(vault, CLUSTER);
}

/** Writes a new version of a secret in a namespace's folder. It has only this field, with a random value. */
export async function putSecret(
  vault: Cluster['vault'],
  { namespace, name }: { readonly namespace: string; readonly name: string },
  field: string,
): Promise<void> {
  const path = apiPath(namespace, name);
  const data = { [field]: randomBytes(16).toString('hex') };
  // OpenBao refuses to write for a moment after the mount.
  await until(`Vault has ${path}`, () => vault.request('POST', path, { data }));
}

/** Reads the password of a namespace, as Vault's administrator. */
export async function passwordOf({ vault }: Cluster, namespace: string): Promise<string> {
  type Answer = { data: { data: { password: string } } };
  return (await vault.request<Answer>('GET', apiPath(namespace))).data.data.password;
}

/** A request for the secret of a namespace. */
export interface Attempt {
  readonly by: string;
  readonly namespace: string;
  readonly shouldWork: boolean;
  readonly hasWorked: boolean;
}

/** Asks Vault for secrets with the token of a pod in `own`, and with the credential behind each key alone. */
export async function tryKeys(cluster: Cluster, own: string, podToken: string): Promise<Attempt[]> {
  const { vault, issuer, controllersToken } = cluster;
  const login = { role: 'role-id', jwt: issuer.token({ namespace: own }) };
  type Login = { auth: { client_token: string } };
  const { auth } = await vault.request<Login>('POST', `auth/${accounts}/login`, login);
  const attempt = async (by: string, token: string, namespace: string, shouldWork: boolean) => {
    const reading = vault.request('GET', apiPath(namespace), undefined, { 'x-vault-token': token });
    return { by, namespace, shouldWork, hasWorked: await reading.then(() => true, falseIfDenied) };
  };
  const other = NAMESPACES.find((namespace) => namespace !== own) ?? '';
  return Promise.all([
    attempt('both keys', podToken, own, true),
    attempt('both keys', podToken, other, false),
    attempt('the controllers’ token alone', controllersToken, own, false),
    attempt('the service account alone', auth.client_token, own, false),
  ]);
}

function falseIfDenied(error: unknown): false {
  if (error instanceof RequestFailed && error.status === 403) return false;
  throw error;
}

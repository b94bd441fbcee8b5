/** Looks at the cluster and at Vault's address, and prints the script. Changes nothing. */
import { rootCertificates } from 'node:tls';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { fields, text } from '../base/json.ts';
import { certificateBundle } from '../base/pem.ts';
import { sanitize } from '../base/sanitize.ts';
import type { Environment, ReadFile } from '../base/user-text.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { isKubeError } from '../kube/api/kube-error.ts';
import { contextCluster } from '../kube/api/kubeconfig.ts';
import { readSigningKeys } from '../kube/signing-keys.ts';
import { routesOf } from '../vault/client/http-agents.ts';
import { createVaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { parseMountPath, readVaultAddress, type VaultAddress } from '../wire/vault-address.ts';
import type { SetupPlan } from './plan.ts';
import { setupScript } from './script.ts';

/** The options of `kubernetes-vault setup`. */
export interface SetupCommand extends Omit<SetupPlan, 'cluster' | 'vault'> {
  readonly cluster?: string;
  readonly podVaultAddr?: string;
}

interface SetupDeps {
  readonly variables: Environment;
  readonly readFile: ReadFile;
  readonly connect: () => KubeClient;
  readonly clock: Clock;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

/** A mistake in what `setup` was given. The message says what to do. */
class SetupError extends Error {}

/** Returns the exit code. */
export async function runSetup(command: SetupCommand, deps: SetupDeps): Promise<number> {
  const { variables, print, complain } = deps;
  try {
    const vault = findVault(command, deps);
    const cluster = await readCluster(deps.connect());
    const name = command.cluster ?? shortClusterName(contextCluster(variables) ?? '', cluster.id);
    const warning = await checkTrust(vault, deps);
    if (warning !== undefined) complain(`kubernetes-vault: warning: ${warning}\n`);
    print(setupScript({ ...command, cluster: { ...cluster, name }, vault }));
    return 0;
  } catch (error) {
    complain(`kubernetes-vault: ${messageOf(error)}\n`);
    return error instanceof SetupError ? 2 : 1;
  }
}

const THIS_MACHINE = /^(?:(?:.+\.)?localhost\.?|127(?:\.\d+){3}|0\.0\.0\.0|\[::1?\])$/;

function findVault(command: SetupCommand, { variables, readFile }: SetupDeps): SetupPlan['vault'] {
  const variable = (name: string) => variables[`VAULT_${name}`] || variables[`BAO_${name}`];
  const written = variable('ADDR');
  if (!written) throw new SetupError("set VAULT_ADDR to Vault's address");
  const address = addressIn('VAULT_ADDR', written);
  const { podVaultAddr } = command;
  const forPods =
    podVaultAddr === undefined ? address : addressIn('--pod-vault-addr', podVaultAddr);
  if (THIS_MACHINE.test(forPods.url.hostname)) {
    throw new SetupError(
      `pods cannot reach Vault at ${forPods.text}: name the address that they use, as in --pod-vault-addr https://vault.vault:8200`,
    );
  }
  const namespace = variable('NAMESPACE');
  const caFile = variable('CACERT');
  const isSecure = forPods.url.protocol === 'https:';
  return {
    address: address.text,
    addressForPods: forPods.text,
    namespace: namespace ? namespaceIn(namespace) : undefined,
    ca: caFile && isSecure ? certificatesIn(caFile, readFile) : undefined,
  };
}

function addressIn(source: string, written: string): VaultAddress {
  const address = readVaultAddress(written);
  if ('wrong' in address) throw new SetupError(`${source} ${address.wrong}`);
  return address;
}

function namespaceIn(written: string): string {
  const namespace = parseMountPath(written);
  if (namespace === undefined)
    throw new SetupError('VAULT_NAMESPACE is not a path like admin/team');
  return namespace;
}

/** Only the certificates: the file may hold a private key too. */
function certificatesIn(file: string, readFile: ReadFile): string {
  try {
    return certificateBundle(readFile(file));
  } catch (error) {
    throw new SetupError(`cannot use VAULT_CACERT (${sanitize(file)}): ${messageOf(error)}`);
  }
}

/**
 * Connects as a pod will: a pod has neither this machine's CAs nor its VAULT_SKIP_VERIFY. A failure is only a
 * warning, since pods may take another way to Vault.
 */
async function checkTrust(
  { address, addressForPods, ca }: SetupPlan['vault'],
  { variables, clock }: SetupDeps,
): Promise<string | undefined> {
  const { protocol, hostname } = new URL(addressForPods);
  if (protocol === 'http:') return `pods will reach Vault without TLS, at ${addressForPods}`;
  // A port-forward ends at the listener that pods use, whatever its name on this machine.
  const serverName = THIS_MACHINE.test(new URL(address).hostname) ? hostname : undefined;
  const trust = { ca: ca ?? rootCertificates.join('\n'), serverName };
  const client = createVaultClient({ address, ...trust, routes: routesOf(variables) }, clock);
  const request = { name: 'ask Vault', method: 'GET', path: 'sys/seal-status' } as const;
  const answer = await client.send(request).catch(vaultFailure);
  client.close();
  if (!isVaultError(answer) || answer.kind !== 'unreachable') return undefined;
  const trusted = ca ? 'VAULT_CACERT' : 'public CAs, unless you set VAULT_CACERT';
  return `pods will connect to ${hostname} and trust only ${trusted}. From this machine, that fails: ${answer.detail}`;
}

async function readCluster(client: KubeClient): Promise<Omit<SetupPlan['cluster'], 'name'>> {
  const get = async (name: string, path: string) =>
    fields(await client.json({ name, path, deadlineMs: 10_000 }));
  const version = text((await get('get the version', '/version'))['gitVersion']) ?? '';
  if (Number(/^v1\.(\d+)/.exec(version)?.[1]) < 36) {
    throw new SetupError(
      `the cluster runs Kubernetes ${sanitize(version)}, and namespace roles need 1.36: use named AppRoles, as in docs/guide/vault-access.md`,
    );
  }
  const [system, discovery, keys] = await Promise.all([
    get('get the namespace kube-system', '/api/v1/namespaces/kube-system'),
    get("read the cluster's issuer", '/.well-known/openid-configuration').catch(explainNoKeys),
    readSigningKeys(client).catch(explainNoKeys),
  ]);
  const id = text(fields(system['metadata'])['uid']);
  const issuer = text(discovery['issuer']);
  if (id === undefined || issuer === undefined || keys.length === 0) {
    throw new Error('the API server names no issuer, no keys, or no UID of kube-system');
  }
  return { id, issuer, keys };
}

function explainNoKeys(error: unknown): never {
  if (!isKubeError(error) || error.kind !== 'notFound') throw error;
  throw new Error(
    'the API server does not publish the keys of its service account tokens: its --service-account-issuer must be an https URL, and a proxy before it must pass /.well-known/ and /openid/ on',
  );
}

/** What installers call every cluster. */
const COMMON_NAMES = ['', 'default', 'kubernetes', 'cluster', 'cluster-local', 'local'];

/** `prod` for the names that EKS, eksctl and GKE give such a cluster in a kubeconfig. */
export function shortClusterName(inKubeconfig: string, id: string): string {
  const name = inKubeconfig
    .replace(/^arn:.*\/|^gke_.*_|\.[^.]+\.eksctl\.io$/, '')
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replace(/^-|-$/g, '');
  return COMMON_NAMES.includes(name) ? `cluster-${id.replace(/[^a-f0-9]/g, '').slice(0, 8)}` : name;
}

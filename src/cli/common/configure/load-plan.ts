/** Combines the options with what the cluster and the shell say. This needs no token for Vault, and changes nothing. */

import type { Clock } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import type { Environment, ReadFile } from '../../../shared/base/user-text.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { choiceIn, ofCurrentContext } from '../../../shared/kube/api/kubeconfig.ts';
import { readSigningKeys } from '../../../shared/kube/signing-keys.ts';
import {
  FIRST_MINOR,
  findPolicyApi,
  isTooOldFor,
  readVersion,
} from '../../../shared/kube/versions.ts';
import { OLDER_CLUSTERS_GUIDE } from '../../../shared/wire/old-kubelet.ts';
import { readClusterId } from '../access/cluster-id.ts';
import { invocationOf } from '../access/invocation.ts';
import { type SetupCommand, SetupError, type SetupOptions } from '../access/options/options.ts';
import { optionWarnings } from '../access/options/rules.ts';
import type { SetupPlan } from '../access/plan.ts';
import { terraformSizeWarnings } from '../access/request-size.ts';
import { findServer } from '../caller/server.ts';
import { findInstallation, type Installation } from './installation.ts';
import { clusterLimits } from './next-steps.ts';
import { printable } from './refusal.ts';
import { checkPodConnection, findVault } from './vault-connection.ts';

export interface PlanDeps {
  readonly variables: Environment;
  readonly readFile: ReadFile;
  readonly connect: () => KubeClient;
  readonly clock: Clock;
  readonly complain: (text: string) => void;
}

/** @param flags as they were given, which Vault remembers */
export async function loadPlan(
  flags: SetupCommand,
  options: SetupOptions,
  deps: PlanDeps,
): Promise<{ plan: SetupPlan; installation: Installation | undefined }> {
  const { variables, readFile, clock, complain } = deps;
  const say = (line: string) => complain(printable([`kubernetes-vault: ${line}`]));
  const vault = findVault(options, findServer(variables), readFile);
  const client = options.remove ? undefined : deps.connect();
  const { version, ...cluster } = client
    ? await readCluster(client)
    : await clusterToRemove(options, deps, say);
  const warn = (line: string) => say(`warning: ${line}`);
  const installation = client && (await findInstallation(client, options.namespace, warn));
  const name =
    options.cluster ?? shortClusterName(ofCurrentContext(variables, 'cluster') ?? '', cluster.id);
  const plan = {
    ...options,
    invocation: invocationOf(flags, options),
    cluster: { ...cluster, name, choice: choiceIn(variables) },
    vault,
    installed: installation?.settings,
  };
  if (!options.remove) {
    const tooLarge = options.output === 'terraform' ? terraformSizeWarnings(plan) : [];
    for (const warning of [...optionWarnings(options), ...tooLarge]) warn(warning);
    for (const limit of clusterLimits(version, cluster.policyApi)) say(`note: ${limit}`);
    const finding = await checkPodConnection(vault, variables, clock);
    if (finding !== undefined) say(finding);
  }
  return { plan, installation };
}

type ClusterFacts = Omit<SetupPlan['cluster'], 'name'> & { readonly version: string };

/** A removal needs only the UID, and the cluster may have been deleted first. */
async function clusterToRemove(
  { cluster }: SetupOptions,
  { connect }: PlanDeps,
  say: (line: string) => void,
): Promise<ClusterFacts> {
  const unknown = { id: '', issuer: '', keys: [], version: '', policyApi: undefined };
  try {
    return { ...unknown, id: await readClusterId(connect()) };
  } catch (error) {
    const problem = `cannot read the cluster (${messageOf(error)})`;
    if (cluster === undefined) {
      throw new Error(
        `${problem}. If it is gone, pass --cluster NAME. To find the name, look for NAME-pods in: vault auth list`,
      );
    }
    say(
      `note: ${problem}. The script will remove the setup named ${cluster}, without checking which cluster it belongs to`,
    );
    return unknown;
  }
}

async function readCluster(client: KubeClient): Promise<ClusterFacts> {
  const version = await readVersion(client);
  if (isTooOldFor('rollouts', version)) {
    throw new SetupError(
      `the cluster runs Kubernetes ${version}, and setup needs 1.${FIRST_MINOR.rollouts}: use named AppRoles and inject, as in ${OLDER_CLUSTERS_GUIDE}#before-kubernetes-133`,
    );
  }
  const request = { name: "read the cluster's issuer", path: '/.well-known/openid-configuration' };
  const [id, { issuer }, keys] = await Promise.all([
    readClusterId(client),
    client.json<{ issuer?: string }>(request).catch(explainNoKeys),
    readSigningKeys(client).catch(explainNoKeys),
  ]);
  if (!issuer || keys.length === 0) {
    throw new Error('the API server names no issuer or no keys');
  }
  return { id, issuer, keys, version, policyApi: await findPolicyApi(client) };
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

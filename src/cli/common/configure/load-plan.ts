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
  type PolicyApi,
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
import {
  findInstallation,
  hasNeverBeenReady,
  type Installation,
  ignoreUnreadable,
} from './installation.ts';
import { findInstalledPolicies } from './installed-policies.ts';
import { clusterLimits } from './next-steps.ts';
import { serverTime } from './old-script.ts';
import { findFormerNamespaces } from './other-installations.ts';
import { printable, Refusal } from './refusal.ts';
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
  const warn = (line: string) => say(`warning: ${line}`);
  const { version, found, admissionPolicies, madeAt, ...cluster } = options.remove
    ? await clusterToRemove(options, deps, say)
    : await readCluster(deps.connect(), options.namespace, clock, warn);
  const installation = found === 'unknown' ? undefined : found;
  const name = clusterName(options, variables, cluster.id);
  const plan: SetupPlan = {
    ...options,
    invocation: invocationOf(flags, options),
    madeAt,
    cluster: { ...cluster, name, choice: choiceIn(variables) },
    vault,
    installed: installation?.settings,
    admissionPolicies,
  };
  if (options.remove) {
    const uninstalledAt = found === undefined ? clock.wallClock() : undefined;
    return { plan: { ...plan, uninstalledAt }, installation };
  }

  const tooLarge = options.output === 'terraform' ? terraformSizeWarnings(plan) : [];
  for (const warning of [...optionWarnings(options), ...tooLarge]) warn(warning);
  for (const limit of clusterLimits(version, cluster.policyApi)) say(`note: ${limit}`);
  const { message, isUntrusted } = await checkPodConnection(vault, variables, clock);
  if (message !== undefined) say(message);
  const hasNeverWorked = installation
    ? installation.settings.cluster === name && hasNeverBeenReady(installation.deployment)
    : found !== 'unknown';
  const formerNamespaces = admissionPolicies && findFormerNamespaces(plan);
  return {
    plan: { ...plan, vault: { ...vault, isUntrusted }, hasNeverWorked, formerNamespaces },
    installation,
  };
}

interface ClusterFacts
  extends Omit<SetupPlan['cluster'], 'name'>,
    Pick<SetupPlan, 'admissionPolicies' | 'madeAt'> {
  readonly version: string;
  readonly found: Installation | 'unknown' | undefined;
}

/** A removal needs only the UID and the installation, and the cluster may have been deleted first. */
async function clusterToRemove(
  options: SetupOptions,
  { connect, variables }: PlanDeps,
  say: (line: string) => void,
): Promise<ClusterFacts> {
  const { cluster, namespace } = options;
  const unknown: ClusterFacts = {
    id: '',
    issuer: '',
    keys: [],
    version: '',
    policyApi: undefined,
    found: 'unknown',
  };
  try {
    const client = connect();
    const id = await readClusterId(client);
    const name = clusterName(options, variables, id);
    // Without this answer, the script goes by Vault's tokens alone.
    const found = await findInstallation(client, namespace, name).catch(() => unknown.found);
    return { ...unknown, id, found };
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

async function readCluster(
  client: KubeClient,
  namespace: string,
  clock: Clock,
  warn: (line: string) => void,
): Promise<ClusterFacts> {
  const version = await readVersion(client);
  if (isTooOldFor('rollouts', version)) {
    throw new SetupError(
      `the cluster runs Kubernetes ${version}, and setup needs 1.${FIRST_MINOR.rollouts}: use named AppRoles and inject, as in ${OLDER_CLUSTERS_GUIDE}#before-kubernetes-133`,
    );
  }
  let madeAt: string | undefined;
  const request = {
    name: "read the cluster's issuer",
    path: '/.well-known/openid-configuration',
    onAccepted(date?: string) {
      madeAt = serverTime(date, clock.wallClock());
    },
  };
  const [id, { issuer }, keys] = await Promise.all([
    readClusterId(client),
    client.json<{ issuer?: string }>(request).catch(explainNoKeys),
    readSigningKeys(client).catch(explainNoKeys),
  ]);
  if (!issuer || keys.length === 0) {
    throw new Error('the API server names no issuer or no keys');
  }
  const policyApi = await findPolicyApi(client);
  const installations = await readInstallations(client, namespace, policyApi, warn);
  return { id, issuer, keys, version, policyApi, madeAt, ...installations };
}

/** What the user may not read counts as missing, with a warning. */
async function readInstallations(
  client: KubeClient,
  namespace: string,
  policyApi: PolicyApi | undefined,
  warn: (line: string) => void,
): Promise<Pick<ClusterFacts, 'found' | 'admissionPolicies'>> {
  const found = await findInstallation(client, namespace);
  const installation = found === 'unknown' ? undefined : found;
  if (found === 'unknown') {
    warn(
      "cannot check whether the cluster already uses another Vault or name, because you may not list Deployments or get the controllers' ConfigMap",
    );
  }
  const policies = await findInstalledPolicies(client, policyApi, installation).catch(
    (error: unknown) => {
      if (!isKubeError(error) || error.kind !== 'forbidden') return ignoreUnreadable(error);
      const problem = 'you may not list MutatingAdmissionPolicies and ValidatingAdmissionPolicies';
      const { namespace: elsewhere = namespace } = installation?.settings ?? {};
      if (elsewhere === namespace)
        return void warn(
          `cannot check whether the cluster has another installation, because ${problem}`,
        );
      throw new Refusal(
        `The cluster already has kubernetes-vault in the namespace ${elsewhere}, and ${problem}, which show whether both would change the same pods.`,
        `Get that permission. Or, if you meant that installation, write this in the access file: namespace: ${elsewhere}`,
      );
    },
  );
  const hasOthers = policies?.some((policy) => policy.namespace !== namespace);
  return { found, admissionPolicies: hasOthers ? policies : undefined };
}

function explainNoKeys(error: unknown): never {
  if (!isKubeError(error) || error.kind !== 'notFound') throw error;
  throw new Error(
    'the API server does not publish the keys of its service account tokens: its --service-account-issuer must be an https URL, and a proxy before it must pass /.well-known/ and /openid/ on',
  );
}

function clusterName({ cluster }: SetupOptions, variables: Environment, id: string): string {
  return cluster ?? shortClusterName(ofCurrentContext(variables, 'cluster') ?? '', id);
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

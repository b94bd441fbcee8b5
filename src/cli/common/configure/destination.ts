/** Notices a run that is aimed at the wrong Vault or cluster, as after a change of VAULT_ADDR or of the context. */
import { isDeepStrictEqual } from 'node:util';
import { text } from '../../../shared/base/json.ts';
import { choiceFlags } from '../../../shared/kube/api/kubeconfig-choice.ts';
import { clusterMark } from '../access/marks.ts';
import type { SetupPlan } from '../access/plan.ts';
import { sameAddress } from '../caller/server.ts';
import { hasCaElsewhere } from './decided-values.ts';
import type { Objection } from './refusal.ts';
import type { Situation } from './situation.ts';
import { lastValues, valueAt } from './values-files.ts';
import { otherClusters } from './vault-state.ts';

const CHECK_VAULT = 'Check VAULT_ADDR and VAULT_NAMESPACE, and the context of your kubeconfig.';
const CHECK_CLUSTER = 'If you meant another cluster, change the context of your kubeconfig.';

interface Connection {
  readonly address?: string | undefined;
  readonly vaultNamespace?: string | undefined;
}

/** What can be told without a token for Vault. */
export function installationObjections(plan: SetupPlan): Objection[] {
  const moved = plan.hasNeverWorked ? [] : otherVault(plan, [installedHere(plan)]);
  const former = installedHere(plan) ? [] : (plan.formerNamespaces ?? []);
  return [...moved, ...otherName(plan), ...former.map((from) => movingControllers(from, plan))];
}

export function destinationObjections(situation: Situation): Objection[] {
  const { plan, files } = situation;
  const connectionIn = (values: unknown): Connection => ({
    address: text(valueAt(values, 'vault.addr')),
    vaultNamespace: text(valueAt(values, 'config.vault.namespace')),
  });
  // An installation can differ from the last values on purpose, as by an override in a HelmRelease.
  const last = lastValues(situation);
  const earlier = [installedHere(plan), last && connectionIn(last)];
  const moved = isCorrection(situation)
    ? []
    : otherVault(plan, earlier, connectionIn(files.own?.values));
  const renamed = otherName(plan);
  return [
    ...(moved.length > 0 ? moved : emptyVault(situation)),
    ...(renamed.length > 0 ? renamed : secondName(situation)),
    ...untrustedVault(situation),
  ];
}

/** A pod's address and Vault namespace are in its spec. */
export function movedPodsNotes(plan: SetupPlan): string[] {
  const before = installedHere(plan);
  if (plan.hasNeverWorked || otherVault(plan, [before]).length === 0) return [];
  return [
    `Running pods keep using Vault at ${before?.address} until they are replaced. Once new pods get the new address, restart the apps that get secrets from Vault. This restarts a whole namespace:`,
    `  kubectl${choiceFlags(plan.cluster.choice ?? {})} -n NAMESPACE rollout restart deployments,statefulsets,daemonsets`,
  ];
}

/** Only a change is refused, because this machine may reach another listener at that address than the pods do. */
function untrustedVault(situation: Situation): Objection[] {
  const { plan, files, run } = situation;
  const { isUntrusted, addressForPods, ca, serverName } = plan.vault;
  if (!isUntrusted || run.triesConnection || !isInstalled(plan)) return [];
  const before = ['addr', 'ca.pem', 'tlsServerName'].map((key) =>
    valueAt(lastValues(situation), `vault.${key}`),
  );
  if (
    isDeepStrictEqual(before, [addressForPods, ca, serverName]) ||
    hasCaElsewhere(files.own?.values)
  )
    return [];
  const lines = [
    `This run would give new pods a CA or server name that has just failed to verify Vault at ${addressForPods}. They would not start.`,
    'Check pod-vault-cacert and pod-vault-server-name in the access file. Their defaults are your VAULT_CACERT and VAULT_TLS_SERVER_NAME.',
  ];
  return [{ risk: 'settings', lines }];
}

/** The earlier address has never worked, and this is still the Vault that was set up for the cluster. */
function isCorrection({ plan, names, vault }: Situation): boolean {
  const description = vault.mounts.get(names.accounts)?.description ?? '';
  return plan.hasNeverWorked === true && description.startsWith(clusterMark(plan.cluster));
}

function installedHere({ installed, namespace }: SetupPlan): SetupPlan['installed'] {
  return installed?.namespace === namespace ? installed : undefined;
}

/** @param own what the user's own values set, which this run doesn't change */
function otherVault(
  { vault }: SetupPlan,
  earlier: readonly (Connection | undefined)[],
  own: Connection = {},
): Objection[] {
  const known = earlier.flatMap((one) => (one?.address ? [{ ...one, address: one.address }] : []));
  const isSame = ({ address, vaultNamespace }: (typeof known)[number]) =>
    (own.address !== undefined || sameAddress(address, vault.addressForPods)) &&
    (own.vaultNamespace !== undefined || vaultNamespace === vault.namespace);
  if (known[0] === undefined || known.some(isSame)) return [];
  const describe = ({ address, vaultNamespace }: Connection) =>
    `${address}${vaultNamespace ? `, in the Vault namespace ${vaultNamespace}` : ''}`;
  const lines = [
    "This run would point the cluster's pods at another Vault.",
    `  now:   ${describe(known[0])}`,
    `  after: ${describe({ address: vault.addressForPods, vaultNamespace: vault.namespace })}`,
    `${CHECK_VAULT} Also check pod-vault-addr in the access file.`,
    "For a move, first copy the apps' secrets to that Vault, because new pods wait for a secret that is missing.",
  ];
  return [{ risk: 'vault', lines }];
}

/** With `pod-vault-addr`, the values stay the same whichever Vault the run configures. */
function emptyVault({ plan, names, vault }: Situation): Objection[] {
  const hasTraces =
    vault.mounts.has(names.accounts) ||
    vault.mounts.has(names.pods) ||
    vault.policyNames.has(names.controllers);
  if (hasTraces || !isInstalled(plan)) return [];
  const lines = [
    `The installed controllers use auth/${names.accounts}, which the Vault at ${plan.vault.address} doesn't have. This run would set up that Vault from scratch.`,
    CHECK_VAULT,
  ];
  return [{ risk: 'vault', lines }];
}

/** Whether the cluster has controllers that log in at this plan's mounts, or that this plan moves. */
export function isInstalled(plan: SetupPlan): boolean {
  const { cluster, formerNamespaces = [] } = plan;
  return installedHere(plan)?.cluster === cluster.name || formerNamespaces.length > 0;
}

export function movingControllers(from: string, { namespace }: SetupPlan): Objection {
  const lines = [
    `This run would move the controllers from the namespace ${from} to ${namespace}. Those in ${from} could no longer log in to Vault.`,
    `To keep them there, write this in the access file: namespace: ${from}`,
  ];
  return { risk: 'name', lines };
}

function otherName(plan: SetupPlan): Objection[] {
  const { installed, cluster, namespace } = plan;
  if (installed?.cluster === undefined) return [];
  if (installed.namespace !== namespace) {
    if (isInstalled(plan)) return [];
    const lines = [
      `The cluster already has kubernetes-vault in the namespace ${installed.namespace}, and this run would install a second one in ${namespace}.`,
      `${CHECK_CLUSTER} Otherwise, write this in the access file: namespace: ${installed.namespace}`,
    ];
    return [{ risk: 'name', lines }];
  }
  return installed.cluster === cluster.name ? [] : [renaming(installed.cluster, cluster.name)];
}

/** Vault knows the cluster by its UID, even if the installation couldn't be read. */
function secondName({ plan, names, vault }: Situation): Objection[] {
  if (vault.mounts.has(names.pods)) return [];
  return otherClusters(vault.mounts, plan)
    .filter((other) => {
      const description = `${vault.mounts.get(`${other}-pods`)?.description},`;
      return (
        description.startsWith(clusterMark(plan.cluster)) &&
        description.includes(`, controllers in ${plan.namespace},`)
      );
    })
    .map((other) => renaming(other, plan.cluster.name));
}

function renaming(before: string, after: string): Objection {
  const lines = [
    `The cluster in your kubeconfig is already set up as ${before}. This run would switch its pods to the name and folders of ${after}.`,
    `${CHECK_CLUSTER} Otherwise, write this in the access file: cluster: ${before}`,
  ];
  return { risk: 'name', lines };
}

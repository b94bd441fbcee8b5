/**
 * The installations in other namespaces. If two admission policies match a pod, the API server runs them in no fixed
 * order, and the first one decides which Vault the pod gets.
 */
import { quoted } from '../../../shared/base/shell-quote.ts';
import { choiceFlags } from '../../../shared/kube/api/kubeconfig-choice.ts';
import { displayAddress } from '../../../shared/kube/our-container.ts';
import {
  type InstalledPolicy,
  SEPARATE_INSTALLATIONS_GUIDE,
  type SetupPlan,
} from '../access/plan.ts';
import { sameAddress } from '../caller/server.ts';
import { mayOverlap, type Scope, scopeOf } from './namespace-scope.ts';
import { Refusal } from './refusal.ts';
import { FILE_NAMES, type ValuesFiles } from './values-files.ts';

/**
 * Controllers elsewhere that use the same mounts of the same Vault are no second installation. Vault has one role for
 * the controllers, so this run takes it over from them, or an earlier run has.
 */
export function findFormerNamespaces(plan: SetupPlan): string[] {
  const { cluster, vault, namespace, installed, admissionPolicies: all = [] } = plan;
  const addresses = [
    vault.addressForPods,
    ...all.filter((one) => one.namespace === namespace).map(({ address }) => address),
  ];
  const usesOurVault = (policy: InstalledPolicy) => {
    // The user's own values can give the pods another address than the controllers.
    const { address } = installed?.namespace === policy.namespace ? installed : policy;
    return (
      policy.vaultNamespace === vault.namespace &&
      addresses.some((ours) => ours && address && sameAddress(ours, address))
    );
  };
  const former = all.filter(
    (one) => one.namespace !== namespace && one.cluster === cluster.name && usesOurVault(one),
  );
  return [...new Set(former.map((one) => one.namespace))];
}

function isOurs(plan: SetupPlan, { namespace }: InstalledPolicy): boolean {
  return namespace === plan.namespace || (plan.formerNamespaces ?? []).includes(namespace);
}

/** The other installations that would match some of this one's pods after the run, outside of `except`. */
function rivals(plan: SetupPlan, { own }: ValuesFiles, except?: Scope[]): InstalledPolicy[] {
  const wanted = scopeOf(own?.values['watchNamespace'] ?? '*');
  return (plan.admissionPolicies ?? []).filter(
    (policy) => !isOurs(plan, policy) && mayOverlap(wanted, policy.watched, except),
  );
}

function describe({ name, namespace, address = '' }: InstalledPolicy): string {
  return `  the installation in the namespace ${namespace}, with the admission policy ${name} and Vault at ${displayAddress(address)}`;
}

/** No flag accepts this. An overlap that exists already stays allowed, so that both installations can be upgraded and narrowed. */
export function refuseSharedNamespaces(plan: SetupPlan, files: ValuesFiles): void {
  const current = (plan.admissionPolicies ?? []).filter((policy) => isOurs(plan, policy));
  const found = rivals(
    plan,
    files,
    current.map(({ watched }) => watched),
  );
  if (found[0] === undefined) return;
  throw new Refusal(
    `An installation in the namespace ${plan.namespace} would watch some of the same namespaces as:`,
    ...found.map(describe),
    "Both would change the same pods, and chance would decide which Vault's secrets a pod gets.",
    ...(current.length > 0
      ? []
      : [
          'If you meant another cluster, change the context of your kubeconfig.',
          `If you meant that installation, write this in the access file: namespace: ${found[0].namespace}`,
          "To move its controllers, keep its cluster's name and Vault's address, and change those in a later run.",
        ]),
    `To run both, give each its own namespaces in its ${FILE_NAMES.own}, as in watchNamespace: [shop, 'team-*']. Apply the other installation first: ${SEPARATE_INSTALLATIONS_GUIDE}`,
  );
}

export function sharedNamespaceWarnings(plan: SetupPlan, files: ValuesFiles): string[] {
  const found = rivals(plan, files);
  if (found.length === 0) return [];
  return [
    'Warning: this installation watches some of the same namespaces as:',
    ...found.map(describe),
    `Chance decides which Vault's secrets a new pod gets there. Uninstall one of them, or give each its own watchNamespace: ${SEPARATE_INSTALLATIONS_GUIDE}`,
  ];
}

/** Every run repeats this until the controllers that have moved are gone from their former namespace. */
export function formerReleaseNotes(plan: SetupPlan): string[] {
  const choice = plan.cluster.choice ?? {};
  const former = (plan.admissionPolicies ?? []).filter(({ namespace }) =>
    plan.formerNamespaces?.includes(namespace),
  );
  return former.flatMap(({ namespace, release, guards }) => {
    const situation = `The former installation in the namespace ${namespace} still changes new pods. When the controllers in ${plan.namespace} are ready, remove it`;
    // Both releases usually have the same labels, so only the names tell their guards apart.
    const kinds = 'validatingadmissionpolicybindings,validatingadmissionpolicies';
    const names = guards.map(asWord).join(' ');
    const deleteGuards = ` && kubectl${choiceFlags(choice)} delete ${kinds} ${names} --ignore-not-found`;
    if (release === undefined)
      return [
        `${situation} with the tool that installed it, together with its admission policies.`,
      ];
    return [
      `${situation}. Unless a GitOps tool or a parent chart manages it, run:`,
      `  helm uninstall ${asWord(release)} -n ${asWord(namespace)}${choiceFlags(choice, '--kube-context')}${names && deleteGuards}`,
    ];
  });
}

function asWord(name: string): string {
  return /^[\w.-]+$/.test(name) ? name : quoted(name);
}

/** The steps that remove the quick start of this or an earlier version. */
import { FILES } from './apply.ts';
import { MARK, NAMESPACES } from './cluster.ts';
import type { Options } from './command-line.ts';
import { commandsFor, type Step } from './shell.ts';

const POLICY_KINDS = [
  'mutatingadmissionpolicybindings',
  'mutatingadmissionpolicies',
  'validatingadmissionpolicybindings',
  'validatingadmissionpolicies',
];

/** @param unmarkedRoles the names of ClusterRoles and their bindings that don't have the label */
export function* down(options: Options, unmarkedRoles: readonly string[]): Iterable<Step> {
  const { kubectl } = commandsFor(options);
  if (unmarkedRoles.length > 0) {
    yield {
      title: "Remove the secured example's cluster roles",
      commands: `${kubectl} delete clusterroles,clusterrolebindings ${unmarkedRoles.join(' ')} --ignore-not-found`,
    };
  }
  // Unlike `helm uninstall`, this includes what the chart keeps on purpose. An older cluster lacks some of the kinds.
  yield {
    title: "Remove the cluster-wide objects that have the quick start's label",
    commands: `${kubectl} delete clusterrolebindings,clusterroles -l ${MARK}
served=$(${kubectl} get --raw /apis/admissionregistration.k8s.io/v1)
for kind in ${POLICY_KINDS.join(' ')}; do
  case $served in *$kind*) ${kubectl} delete $kind -l ${MARK} ;; esac
done`,
  };
  yield {
    title: 'Remove the namespaces, with Vault, the Helm release and the apps, and the access file',
    commands: `${kubectl} delete namespaces ${NAMESPACES.join(' ')} --ignore-not-found --timeout=${options.timeout}
rm -rf ${FILES}`,
    advice: [`see what they wait for: kubectl describe namespaces ${NAMESPACES.join(' ')}`],
  };
}

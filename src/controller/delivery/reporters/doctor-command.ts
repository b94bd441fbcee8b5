/** The controllers' Service, through which `kubectl exec` finds one of their pods. */
export interface ControllersService {
  readonly serviceNamespace: string;
  readonly service: string;
}

/**
 * The command that names the NetworkPolicies in a pod's way. The user's kubectl reads them, so that the
 * controllers need no right to.
 */
export function networkDoctorCommand(
  { serviceNamespace, service }: ControllersService,
  pod: { readonly namespace: string; readonly name: string },
): string {
  return [
    'kubectl get networkpolicies,namespaces,services -A -o json |',
    `kubectl -n ${serviceNamespace} exec -i service/${service} --`,
    `kubernetes-vault doctor pod ${pod.namespace}/${pod.name} --network-policies -`,
  ].join(' ');
}

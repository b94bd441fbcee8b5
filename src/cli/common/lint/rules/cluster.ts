/** The rules for what a pod needs around it. They only warn, because the cluster may have what the input lacks. */

import { text } from '../../../../shared/base/json.ts';
import { nearestName } from '../../../../shared/base/nearest-name.ts';
import { PLACEHOLDER } from '../../../../shared/base/placeholder.ts';
import { namedSecrets } from '../../../../shared/kube/named-secrets.ts';
import { ANNOTATION } from '../../../../shared/wire/annotations.ts';
import { FROM_VAULT_PREFIX } from '../../../../shared/wire/from-vault.ts';
import type { KubeObject } from '../../../../shared/wire/kubernetes.ts';
import { byName } from '../../model/scope.ts';
import { NEARLY_PREFIX } from '../../references/places.ts';
import { type Finding, warning } from '../finding.ts';
import { lackedConnections } from '../network.ts';
import { renamedConfigMaps } from '../template-configmap.ts';
import { asksOnlyByAnnotation, configMapOf, inNamespaceOf, type PlannedPod } from './rule.ts';

export function missingConfigMap(pod: PlannedPod): Finding[] {
  const { inputs, configMaps, namespace, scope, locate } = pod;
  const name = inputs.templates;
  if (!name || configMaps.has(name) || PLACEHOLDER.test(name)) return [];
  const renamed = [
    ...new Set(renamedConfigMaps(name, namespace, scope).map(({ metadata }) => metadata?.name)),
  ];
  const advice =
    renamed.length > 0
      ? `The input has ${renamed.join(' and ')}: if kustomize or Helm has renamed it, vault-templates needs the new name (docs/how-to/config-file.md#use-kustomizes-configmapgenerator)`
      : `The pod starts only if the namespace ${namespace} has it`;
  return [
    warning(
      'missing-configmap',
      inNamespaceOf(
        pod,
        `the ConfigMap ${name} is not in the input, so its templates were not checked. ${advice}`,
      ),
      locate.annotation(ANNOTATION.templates),
    ),
  ];
}

const HELM = { hook: 'helm.sh/hook', weight: 'helm.sh/hook-weight', main: '' };
/** Each tool creates objects phase by phase, and within a phase by weight. An object that is no hook is in `main`. */
const ORDERS = [
  { ...HELM, tool: 'helm install', phases: ['pre-install', '', 'post-install'] },
  { ...HELM, tool: 'helm upgrade', phases: ['pre-upgrade', '', 'post-upgrade'] },
  {
    tool: 'Argo CD',
    hook: 'argocd.argoproj.io/hook',
    weight: 'argocd.argoproj.io/sync-wave',
    main: 'Sync',
    phases: ['PreSync', 'Sync', 'PostSync'],
  },
];

function isCreatedLater(
  configMap: KubeObject,
  workload: KubeObject,
  order: (typeof ORDERS)[number],
): boolean {
  const positionOf = ({ metadata }: KubeObject) => {
    const hooks = (text(metadata?.annotations?.[order.hook]) ?? order.main)
      .split(',')
      .map((hook) => hook.trim());
    return {
      phase: order.phases.findIndex((phase) => hooks.includes(phase)),
      weight: Number(text(metadata?.annotations?.[order.weight])) || 0,
      name: text(metadata?.name) ?? '',
    };
  };
  const [needed, user] = [positionOf(configMap), positionOf(workload)];
  if (user.phase === -1) return false;
  // Only a first installation can't have the ConfigMap from an earlier run.
  if (needed.phase === -1) return order.tool === 'helm install';
  if (needed.phase !== user.phase) return needed.phase > user.phase;
  if (order.phases[user.phase] === HELM.main) return false;
  if (needed.weight !== user.weight) return needed.weight > user.weight;
  // Helm sorts hooks of the same weight by name, and Argo CD by kind.
  return order.hook === HELM.hook && needed.name > user.name;
}

export function lateConfigMap(pod: PlannedPod): Finding[] {
  const configMap = configMapOf(pod);
  const order = configMap && ORDERS.find((one) => isCreatedLater(configMap, pod.original, one));
  if (order === undefined) return [];
  return [
    warning(
      'late-configmap',
      `${order.tool} starts this pod before it applies the ConfigMap ${pod.inputs.templates}: give the ConfigMap the same ${order.hook}, and a lower ${order.weight}`,
      pod.locate.annotation(ANNOTATION.templates),
    ),
  ];
}

export function blockedConnections(planned: PlannedPod): Finding[] {
  if (!asksOnlyByAnnotation(planned)) return [];
  const { pod, namespace, scope, target } = planned;
  return lackedConnections(pod, namespace, scope, target).map(({ connection, isCertain }) =>
    warning(
      'network-policy',
      inNamespaceOf(
        planned,
        isCertain
          ? `the NetworkPolicies in the input allow no ${connection} (docs/how-to/network-policies.md#what-a-pod-needs)`
          : `the pod needs ${connection}. Make sure that the NetworkPolicies allow it in your cluster`,
      ),
    ),
  );
}

/** Such as `from-valut.db`. The verdicts already cover a prefix that only has the wrong case or punctuation. */
export function misspeltSecrets({ pod, scope }: PlannedPod): Finding[] {
  return namedSecrets(pod.spec).flatMap((name) => {
    const prefix = /^f[^.]{8,10}\./.exec(text(name) ?? '')?.[0];
    if (!prefix || prefix === FROM_VAULT_PREFIX || NEARLY_PREFIX.test(name)) return [];
    if (!nearestName(prefix, [FROM_VAULT_PREFIX])) return [];
    if (scope.has(byName, `Secret/${name}`)) return [];
    return warning(
      'misspelt-secret',
      `${name} names a real Secret, which is not in the input. For a virtual Secret, write ${name.replace(prefix, FROM_VAULT_PREFIX)}`,
    );
  });
}

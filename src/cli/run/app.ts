/** Works out what each container of a workload gets from Vault. */

import { parseReferences } from '../../pod/secrets/plan/references.ts';
import type { Volume, VolumeMount } from '../../shared/wire/kubernetes.ts';
import { admit } from '../common/admission/admit.ts';
import type { CheckedWorkload } from '../common/lint/checked-workload.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { configMapsIn } from '../common/model/pod-model.ts';
import { planOwnContainer } from './own-container.ts';
import type { VariableSources } from './variables.ts';

export interface App extends VariableSources {
  readonly title: string;
  readonly namespace: string;
  readonly volumes: readonly Volume[];
  /** Where the container mounts the files of the lines and templates. Empty if it doesn't get them. */
  readonly fileMounts: readonly VolumeMount[];
  readonly warnings: readonly string[];
}

/** These findings of `check` don't apply on a laptop. */
const ABOUT_THE_CLUSTER = [
  'needs-grant',
  'needs-role',
  'network-policy',
  'unserved-namespace',
  'late-configmap',
  'unreadable-file',
  'expiring-variable',
  'mounted-template',
];
const OUR_VOLUME = 'kubernetes-vault';

/**
 * Returns an app for each container, whether or not it gets anything.
 * @throws InputError
 */
export function appsOf(
  checked: CheckedWorkload,
  all: readonly ManifestObject[],
  inNamespace: Pick<App, 'objects' | 'realSecrets'>,
): App[] {
  const { workload, title, files, environment, inputs, layout } = checked;
  const refusal = (problems: readonly string[]): InputError =>
    new InputError(problems.map((problem) => `${title}: ${problem}`).join('\n'));
  if (inputs === undefined) throw refusal(checked.findings.map(({ message }) => message));
  const findings = checked.findings.filter(({ name }) => name && !ABOUT_THE_CLUSTER.includes(name));
  const { namespace, pod } = workload;
  const { policy } = admit(workload, layout);
  const configMaps = configMapsIn(all, namespace);
  const shared = {
    ...inNamespace,
    title,
    namespace,
    volumes: pod.spec?.volumes ?? [],
    files,
    environment,
    podFields: policy.podFields,
    references: parseReferences(environment['SECRET_REFERENCES'] ?? ''),
    warnings: findings.map(({ message }) => message),
  };
  const own = files.length === 0 ? planOwnContainer({ pod, configMaps }, shared) : undefined;
  const problems = [
    ...findings.filter(({ severity }) => severity === 'mistake').map(({ message }) => message),
    ...policy.referenceProblems,
    ...(own?.problems ?? []),
  ];
  if (inputs.templates && !configMaps.has(inputs.templates))
    problems.push(`its templates are in the ConfigMap ${inputs.templates}: add that to the input`);
  if (problems.length > 0) throw refusal([...new Set(problems)]);

  const annotated = policy.hasAnnotatedSecrets && files.length > 0 ? policy.apps : [];
  return [...(pod.spec?.containers ?? []), ...(pod.spec?.initContainers ?? [])]
    .filter((container) => container !== own?.container)
    .map((container) => {
      const isAnnotated = annotated.some(({ name }) => name === container.name);
      const mountsOf = (volume: string | undefined) =>
        container.volumeMounts?.filter(({ name }) => name === volume) ?? [];
      const fileMounts = isAnnotated
        ? [{ name: OUR_VOLUME, mountPath: policy.folder }, ...mountsOf(OUR_VOLUME)]
        : mountsOf(own?.volume);
      return { ...shared, ...own?.plan, container, isAnnotated, fileMounts };
    });
}

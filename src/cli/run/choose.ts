/** Picks the container whose variables and files the command gets. */
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import { parseReferences, type References } from '../../pod/secrets/plan/references.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import type { Container } from '../../shared/wire/kubernetes.ts';
import { LIST_KEY } from '../../writer/list.ts';
import { type CheckedWorkload, checkWorkloads } from '../common/lint/workloads.ts';
import { InputError } from '../common/manifests/input-error.ts';
import type { ManifestObject } from '../common/manifests/shapes.ts';
import { configMapsIn } from '../common/model/pod-model.ts';
import type { Target } from '../common/model/target.ts';
import { namesSecretFromVault } from '../common/model/workloads.ts';
import { isTestHook } from '../common/references/mentions.ts';

export interface Choice {
  /** `NAME`, `KIND/NAME`, or the title that `check` prints. */
  readonly workload?: string | undefined;
  readonly container?: string | undefined;
}

export interface App {
  readonly title: string;
  readonly namespace: string;
  readonly container: Container;
  /** The plan of the whole pod. */
  readonly files: readonly PlannedFile[];
  /** The variables of our init container, which templates see. */
  readonly environment: Environment;
  /** The pod's fields among those variables, such as `POD_IP: status.podIP`. */
  readonly podFields: Readonly<Record<string, string>>;
  readonly references: References | undefined;
  /** Whether the container gets the files and variables of the annotations. */
  readonly isAnnotated: boolean;
  /** The objects of the input that are in the pod's namespace. */
  readonly objects: readonly ManifestObject[];
  readonly warnings: readonly string[];
}

/** These warnings of `check` don't apply on a laptop. */
const ABOUT_THE_CLUSTER = [
  'needs-grant',
  'needs-role',
  'network-policy',
  'unserved-namespace',
  'late-configmap',
  'unreadable-file',
];

/** @throws InputError */
export function chooseApp(all: readonly ManifestObject[], options: Choice & Target): App {
  const checked = chooseWorkload(checkWorkloads(all, options), options.workload);
  const { workload, title, files, environment, findings, admission } = checked;
  const refusal = (problems: readonly string[]): InputError =>
    new InputError(problems.map((problem) => `${title}: ${problem}`).join('\n'));
  if (admission === undefined) throw refusal(findings.map(({ message }) => message));
  const { namespace, pod } = workload;
  const objects = all.filter(
    ({ metadata }) => (metadata?.namespace ?? options.namespace) === namespace,
  );
  const { policy, inputs } = admission;
  const templates = configMapsIn(all, namespace).get(inputs.templates);
  const problems = [
    ...findings.filter(({ severity }) => severity === 'mistake').map(({ message }) => message),
    ...policy.referenceProblems,
  ];
  if (inputs.templates && !templates)
    problems.push(`its templates are in the ConfigMap ${inputs.templates}: add that to the input`);
  if (templates?.data?.[LIST_KEY]) problems.push('it writes real Secrets, and runs no app');
  if (problems.length === 0 && files.length === 0)
    problems.push('it gets nothing from Vault: kubernetes-vault check says why');
  if (problems.length > 0) throw refusal(problems);

  const references = parseReferences(environment['SECRET_REFERENCES'] ?? '');
  const annotated = policy.hasAnnotatedSecrets ? policy.apps.map(({ name }) => name) : [];
  const referring = [...(references?.env ?? []), ...(references?.readers ?? [])];
  const served = [...annotated, ...referring.map(({ container }) => container)];
  const containers = [...(pod.spec?.containers ?? []), ...(pod.spec?.initContainers ?? [])];
  const container = chooseOne('container', options.container, {
    candidates: containers.filter(({ name }) => served.includes(name)),
    namesOf: ({ name }) => [name],
    isMain: (one) => !pod.spec?.initContainers?.includes(one),
  });
  return {
    title,
    namespace,
    container,
    files,
    environment,
    podFields: policy.podFields,
    references,
    isAnnotated: annotated.includes(container.name),
    objects,
    warnings: findings
      .filter(({ name }) => name && !ABOUT_THE_CLUSTER.includes(name))
      .map(({ message }) => message),
  };
}

function chooseWorkload(
  workloads: readonly CheckedWorkload[],
  wanted: string | undefined,
): CheckedWorkload {
  const served = workloads.filter(
    ({ isListed, files, workload }) =>
      isListed || files.length > 0 || namesSecretFromVault(workload.pod),
  );
  return chooseOne('workload', wanted, {
    // A chart's workloads are there once for each rendering. As with kubectl apply, the last one counts.
    candidates: [...new Map(served.map((one) => [one.title, one])).values()],
    namesOf: ({ title }) => [title.replace(/^.*?\//, ''), title.replace(/ .*?\//, '/'), title],
    isMain: ({ workload }) => !isTestHook(workload.object),
  });
}

interface Candidates<T> {
  readonly candidates: readonly T[];
  /** The shortest name comes first. */
  readonly namesOf: (candidate: T) => readonly string[];
  /** If there is only one main candidate, the user needn't choose. */
  readonly isMain: (candidate: T) => boolean;
}

function chooseOne<T>(
  flag: keyof Choice,
  wanted: string | undefined,
  { candidates, namesOf, isMain }: Candidates<T>,
): T {
  if (candidates.length === 0)
    throw new InputError(`no ${flag} asks for secrets: kubernetes-vault check says why`);
  const named = (name: string) =>
    candidates.filter((one) =>
      namesOf(one).some((other) => String(other).toLowerCase() === String(name).toLowerCase()),
    );
  const defaults = candidates.some(isMain) ? candidates.filter(isMain) : candidates;
  const [first, ...others] = wanted === undefined ? defaults : named(wanted);
  if (first !== undefined && others.length === 0) return first;
  const flags = candidates
    .map((one) => namesOf(one).find((name) => named(name).length === 1) ?? '')
    .map((name) => `  --${flag} ${/\s/.test(name) ? `'${name}'` : name}`);
  throw new InputError([`which ${flag}? These get secrets from Vault:`, ...flags].join('\n'));
}

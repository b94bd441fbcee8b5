/** Finds the mistakes in each workload's annotations, lines and templates. Whatever may still work is only a note. */
import { secretsRequestedBy } from '../../pod/secrets/plan/plan.ts';
import type { PlannedFile } from '../../pod/secrets/plan/planned-file.ts';
import { withoutDataSegment } from '../../pod/secrets/read/denial.ts';
import { text } from '../../shared/base/json.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { ANNOTATION, annotationsAskingFor } from '../../shared/wire/annotations.ts';
import { formatGrant, mergeGrants } from '../../shared/wire/grant.ts';
import { EXAMPLE_FOLDER, namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import { type Entry, LIST_KEY } from '../../writer/list.ts';
import { parseSources } from '../../writer/sources.ts';
import { InputError } from '../manifests/input-error.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { type ContainerInputs, configMapsIn, type PodModel, planPod } from '../model/pod-model.ts';
import { findTemplateError } from '../model/template-check.ts';
import { annotationsOf, type Workload, workloadsIn } from '../model/workloads.ts';
import { admit, UNKNOWN } from './admission.ts';
import { type Finding, mistake, note } from './finding.ts';
import { isTestHook } from './mentions.ts';
import { DEFAULT_LAYOUT, isLeftAlone, type Target } from './uses.ts';

interface PodPlan {
  readonly files: readonly PlannedFile[];
  readonly mistakes: readonly string[];
  readonly notes: readonly string[];
}

export interface CheckedWorkload {
  readonly workload: Workload;
  readonly files: readonly PlannedFile[];
  /** As they were found. The report applies the excuses and `--accept`. */
  readonly findings: readonly Finding[];
  readonly title: string;
  /** The namespace's folder in Vault. */
  readonly folder: string;
  /** The variables of our container. */
  readonly environment: Environment;
  /** Whether the report names the workload even without findings. The verdicts already cover a pod with only references. */
  readonly isListed: boolean;
}

export function checkWorkloads(
  given: readonly ManifestObject[],
  target: Target,
): CheckedWorkload[] {
  // The search changes the objects, so it gets copies. A chart's objects are there once for each rendering.
  const distinct = new Set(given.map((object) => JSON.stringify(object)));
  const objects = [...distinct].map((json): ManifestObject => JSON.parse(json));
  const workloads = objects.flatMap((object) => workloadsIn(object, () => target.namespace));
  return workloads.map((workload) => {
    const { title, namespace, pod } = workload;
    const folder = namespaceFolder(target.folder ?? DEFAULT_LAYOUT, namespace);
    const isListed = annotationsAskingFor('secrets').some((key) => key in annotationsOf(pod));
    const empty = { workload, title, folder, isListed, environment: {}, files: [] };
    try {
      return { ...empty, ...checkWorkload(workload, folder, objects, target) };
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      return {
        ...empty,
        findings: isListed ? [note(`not checked, because ${error.message}`)] : [],
      };
    }
  });
}

function checkWorkload(
  workload: Workload,
  folder: string,
  objects: readonly ManifestObject[],
  target: Target,
): Pick<CheckedWorkload, 'environment' | 'files' | 'findings'> {
  const { pod, namespace } = workload;
  const { policy, warnings, inputs } = admit(workload, target.folder ?? DEFAULT_LAYOUT, target.env);
  const annotations = annotationsOf(pod);
  const { environment } = inputs;
  const plan = checkPlan({ pod, configMaps: configMapsIn(objects, namespace) }, inputs, folder);

  // An ignored annotation does no harm if the pod is served anyway, unless the annotation has lines.
  const ignored = [...warnings.misplacedAnnotations, ...warnings.unknownAnnotations];
  const isHarmless =
    (policy.asksUs || ANNOTATION.initContainer in annotations) &&
    !warnings.misspelt.some((key) => text(annotations[key])?.includes('='));
  // The verdict on a virtual Secret explains what is wrong with a reference.
  const refusals = policy.asksUs
    ? policy.problems.filter((one) => !policy.referenceProblems.includes(one))
    : [];
  const mistakes = [...(isHarmless ? [] : ignored), ...refusals, ...plan.mistakes].map((one) =>
    one.replace(EXAMPLE_FOLDER, () => `${folder}/`),
  );
  const notes = [
    ...(isHarmless ? ignored : []),
    ...(mistakes.length === 0 ? warnings.ignoredRequest : []),
    ...warnings.remarks,
    ...plan.notes,
    ...templateNotes(plan.files),
    ...(policy.loginMethod === 'namespace' ? grantNotes(plan, namespace, folder) : []),
    ...(policy.hasAnnotatedSecrets && isLeftAlone({ ...target, namespace })
      ? [`pods in ${namespace} are not served`]
      : []),
  ];
  const findings = [...mistakes.map((one) => mistake('invalid', one)), ...notes.map(note)];
  return { files: plan.files, environment, findings };
}

/** @param folder the namespace's folder in Vault */
function checkPlan(model: PodModel, inputs: ContainerInputs, folder: string): PodPlan {
  const { ANNOTATIONS_PATH, TEMPLATES_PATH } = inputs.environment;
  if (!ANNOTATIONS_PATH) return { files: [], mistakes: [], notes: [] };
  const name = inputs.templates;
  const configMap = model.configMaps.get(name);
  const list = text(configMap?.data?.[LIST_KEY]);
  if (list !== undefined) return checkWriter(list, folder);

  // The probes are left out, because a placeholder may still stand for a port.
  const environment = {
    ...inputs.environment,
    TEMPLATES_PATH: configMap && TEMPLATES_PATH,
    RESTART_CONTAINERS: undefined,
    RESTART_PROBES: undefined,
  };
  const { files, problems } = planPod(model, { ...inputs, environment });
  return {
    files,
    // The annotations' folder is empty if the policy has refused the pod's references, which is reported already.
    mistakes: problems
      .filter(({ variable }) => variable !== 'ANNOTATIONS_PATH')
      .map(
        ({ variable, problem }) =>
          `${variable.replace(/^TEMPLATES_PATH.*/, `the ConfigMap ${name}:`)} ${problem}`,
      ),
    notes:
      name && !configMap
        ? [`the ConfigMap ${name} is not in the input, so its templates were not checked`]
        : [],
  };
}

/** Each key of a real Secret is planned as the file `SECRET/KEY`. */
function checkWriter(list: string, folder: string): PodPlan {
  const files: PlannedFile[] = [];
  const mistakes: string[] = [];
  try {
    for (const entry of JSON.parse(list) as Entry[]) {
      const sources = parseSources(entry, folder);
      if (sources instanceof Error) mistakes.push(`the entry ${entry.name}, ${sources.message}`);
      else
        files.push(...sources.map(({ file }) => ({ ...file, path: `${entry.name}/${file.path}` })));
    }
  } catch {
    mistakes.push(`${LIST_KEY} is not a list of entries: let the chart vault-secrets write it`);
  }
  return { files, mistakes, notes: [] };
}

/** Says why the app may work in spite of what looks like a mistake. */
export function doubtAbout(
  { object, pod, setAside }: Workload,
  environment: Environment,
): string | undefined {
  if (isTestHook(object)) return 'this is a test hook';
  const ours = Object.entries(annotationsOf(pod)).filter(([key]) =>
    key.startsWith('pod.boostport.com/'),
  );
  const json = JSON.stringify([
    ours,
    environment['SECRET_REFERENCES'],
    pod.spec?.volumes?.map((one) => one.secret ?? one.projected),
  ]);
  if (setAside.problems.length > 0 || /\$\{\w/.test(json))
    return 'another tool may still fill in a placeholder';
  // $(NAMESPACE) is taken for a misspelt $(POD_NAMESPACE).
  const unknown = json
    .match(/(?<=\$\()\w+(?=\))/g)
    ?.find((name) => !(name in environment || `POD_${name}` in environment));
  return unknown && `your installation may set ${unknown}: if so, add --env ${unknown}=VALUE`;
}

/** Such an error may be in a branch that never runs. */
function templateNotes(files: PodPlan['files']): string[] {
  return files.flatMap(({ path, source }) => {
    if (source.kind === 'variables') return templateNotes(source.variables);
    const error = source.kind === 'template' && findTemplateError(source.template.source);
    return error ? `the template for ${path} fails if it reaches ${error}` : [];
  });
}

export function isInFolder(path: string, folder: string): boolean {
  return [path, withoutDataSegment(path)].some((one) => one.startsWith(`${folder}/`));
}

function grantNotes({ files }: PodPlan, namespace: string, folder: string): string[] {
  const grant = mergeGrants(
    files.flatMap(secretsRequestedBy).flatMap(({ request: { path, args } }) => {
      if (isInFolder(path, folder) || path.includes(UNKNOWN)) return [];
      const access = { [args ? 'write' : 'read']: [withoutDataSegment(path)] };
      return { namespace, read: [], write: [], mayNeedEngine: false, ...access };
    }),
  );
  return grant
    ? [
        `a path outside ${folder} needs a grant. Ask your platform team whether access.yaml has: ${formatGrant(grant)}`,
      ]
    : [];
}

/** Plans each workload's secrets as its pod would, and applies the rules to it. */

import { TEMPLATES_CONFIG_MAP } from '../../../pod/secrets/plan/grammar.ts';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import { text } from '../../../shared/base/json.ts';
import type { Environment } from '../../../shared/base/user-text.ts';
import { ANNOTATION, annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { LIST_KEY } from '../../../writer/list.ts';
import { type Admission, admit } from '../admission/admit.ts';
import { InputError } from '../manifests/input-error.ts';
import type { Origin } from '../manifests/origins.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { type ContainerInputs, planPod } from '../model/pod-model.ts';
import { Scope } from '../model/scope.ts';
import { DEFAULT_LAYOUT, type Target } from '../model/target.ts';
import {
  annotationsOf,
  namesSecretFromVault,
  type Workload,
  workloadsIn,
} from '../model/workloads.ts';
import { type PlannedEntry, planEntries } from '../model/writer-entries.ts';
import { type Excuse, excusesFor } from './excuses.ts';
import { type Finding, mistake, warning } from './finding.ts';
import { Locator } from './locator.ts';
import type { OwnFolder } from './own-folder.ts';
import {
  expiringSecrets,
  ignoredAnnotations,
  injectorAnnotations,
  invalidAnnotations,
  misplacedAnnotations,
  mountedTemplates,
  notStrings,
  overriddenVariables,
  ownInitContainer,
  policyRemarks,
  unknownAnnotations,
  unusablePorts,
} from './rules/annotations.ts';
import {
  blockedConnections,
  lateConfigMap,
  missingConfigMap,
  misspeltSecrets,
  neededGrant,
  neededRole,
  unservedNamespace,
} from './rules/cluster.ts';
import {
  emptySubPaths,
  helmEscapes,
  helmExpressions,
  misspeltVariables,
  templateErrors,
  trailingComments,
  wildcards,
} from './rules/lines.ts';
import { isServed, type Plan, type Rule, type WrittenPod, withOwnExample } from './rules/rule.ts';
import { entriesOfSharedWriter } from './rules/shared-writer.ts';
import { outageByWrongValue } from './rules/wrong-value.ts';
import { templateConfigMap } from './template-configmap.ts';

export interface CheckedWorkload
  extends OwnFolder,
    Pick<WrittenPod, 'original' | 'locate'>,
    Pick<Plan, 'files' | 'entries'> {
  readonly workload: Workload;
  readonly title: string;
  /**
   * Undefined if the pod is invalid, or the policies can't be evaluated. A finding then says why. The evaluated
   * policies aren't kept, because they take about 100 kB for each workload.
   */
  readonly inputs?: Admission['inputs'];
  /** The variables of our container. */
  readonly environment: Environment;
  /** As they were found. The report applies the excuses and `--accept`. */
  readonly findings: readonly Finding[];
  readonly excuses: readonly Excuse[];
  /** Whether the report names the workload even without findings. The verdicts already cover a pod with only references. */
  readonly isListed: boolean;
  readonly isServed: boolean;
}

/** In the order of the report, which has a cause before its effects. */
const RULES: readonly Rule[] = [
  misplacedAnnotations,
  unknownAnnotations,
  helmExpressions,
  invalidAnnotations,
  unusablePorts,
  ({ mistakes }) => mistakes,
  ignoredAnnotations,
  injectorAnnotations,
  ownInitContainer,
  helmEscapes,
  trailingComments,
  misspeltVariables,
  wildcards,
  templateErrors,
  emptySubPaths,
  mountedTemplates,
  overriddenVariables,
  expiringSecrets,
  missingConfigMap,
  lateConfigMap,
  unservedNamespace,
  blockedConnections,
  entriesOfSharedWriter,
  neededGrant,
  neededRole,
  misspeltSecrets,
  policyRemarks,
  outageByWrongValue,
];

export function checkWorkloads(
  given: readonly ManifestObject[],
  target: Target,
  scope: Scope = Scope.of(given, target.namespace),
): CheckedWorkload[] {
  // The search changes the objects, so it gets copies. A chart's objects are there once for each rendering.
  const distinct = new Map(given.map((object) => [JSON.stringify(object), object]));
  const copies = [...distinct].map(([json, original]) => ({
    original,
    copy: JSON.parse(json) as ManifestObject,
  }));
  const together = new Set(given);
  return copies.flatMap(({ original, copy }) =>
    workloadsIn(copy, () => target.namespace).map((workload) => {
      const { title, namespace, pod } = workload;
      const layout = target.folder ?? DEFAULT_LAYOUT;
      const folder = namespaceFolder(layout, namespace);
      // A copy that is checked separately is for another cluster, which has its own ConfigMap.
      const isRepeated = scope.copiesOf(original).some((one) => !together.has(one));
      const configMaps = templateConfigMap(workload, scope, isRepeated ? original : undefined);
      const locate = new Locator(original, workload, configMaps.values().next().value);
      const written = { ...workload, original, scope, locate, configMaps, target, folder, layout };
      const isListed = annotationsAskingFor('secrets').some((key) => key in annotationsOf(pod));
      const result = applyRules(written, isListed);
      const excuses = excusesFor(written, result.environment);
      const findings = result.findings.map((one) => ({
        ...one,
        origin: one.origin ?? locate.annotationIn(one.message),
      }));
      return {
        workload,
        original,
        locate,
        title,
        folder,
        layout,
        isListed,
        excuses,
        ...result,
        findings,
      };
    }),
  );
}

function applyRules(
  written: WrittenPod,
  isListed: boolean,
): Pick<CheckedWorkload, 'inputs' | 'environment' | 'files' | 'entries' | 'findings' | 'isServed'> {
  const { target, folder, layout } = written;
  const findings = notStrings(written);
  const unplanned = { environment: {}, files: [], findings, isServed: false };
  // The API server refuses such a pod before any policy sees it.
  if (findings.some(({ severity }) => severity === 'mistake')) return unplanned;
  try {
    const admission = admit(written, layout, target.env);
    const planned = { ...written, ...admission, ...checkPlan(written, admission.inputs, folder) };
    // If a policy can't be evaluated, as with a placeholder for a number, the other rules' findings are unreliable too.
    findings.push(...RULES.flatMap((rule) => rule(planned)));
    const { inputs, files, entries } = planned;
    const { environment } = inputs;
    return { inputs, environment, files, entries, findings, isServed: isServed(planned) };
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    if (isListed || namesSecretFromVault(written.pod))
      findings.push(warning('not-checked', `not checked, because ${error.message}`));
    return unplanned;
  }
}

/** The name of the finding for a problem in this part of the init container's settings. */
function findingNameFor(origin: string): string {
  if (origin.includes(TEMPLATES_CONFIG_MAP) || origin.startsWith('the template'))
    return 'invalid-template';
  if (/^[A-Z_]+$/.test(origin)) return 'invalid-annotation';
  return origin.startsWith('a reference') ? 'invalid-reference' : 'invalid-line';
}

/** The init container begins a problem in a template or in a path with the name of its file or variable. */
function originOfProblem(setting: string, problem: string, locate: Locator): Origin | undefined {
  const [name = ''] = problem.replace(/^for /, '').split(/:? /, 1);
  if (setting.includes(TEMPLATES_CONFIG_MAP))
    return locate.template(name, problem) ?? locate.annotation(ANNOTATION.templates);
  return problem.startsWith('for ') ? locate.output(name) : undefined;
}

/** @param folder the namespace's folder in Vault */
function checkPlan(model: WrittenPod, inputs: ContainerInputs, folder: string): Plan {
  const { ANNOTATIONS_PATH, TEMPLATES_PATH } = inputs.environment;
  if (!ANNOTATIONS_PATH) return { files: [], mistakes: [] };
  const name = inputs.templates;
  const configMap = model.configMaps.get(name);
  const list = text(configMap?.data?.[LIST_KEY]);
  if (list !== undefined) {
    const { files, entries, mistakes } = checkWriter(list, folder, model.namespace);
    const origin = model.locate.template(LIST_KEY);
    return { files, entries, mistakes: mistakes.map((one) => ({ ...one, origin })) };
  }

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
      .map(({ variable, problem }) => {
        const subject = variable.includes(TEMPLATES_CONFIG_MAP)
          ? `the ConfigMap ${name}:`
          : variable;
        const message = withOwnExample(`${subject} ${problem}`, folder);
        return mistake(
          findingNameFor(variable),
          message,
          originOfProblem(variable, problem, model.locate),
        );
      }),
  };
}

/** Each key of a real Secret is planned as the file `ENTRY/KEY`, because Secrets in different namespaces can share a name. */
function checkWriter(list: string, folder: string, namespace: string): Plan {
  const entries: PlannedEntry[] = [];
  const files: PlannedFile[] = [];
  const mistakes: string[] = [];
  try {
    entries.push(...planEntries(list, folder, namespace));
    for (const { id, sources } of entries) {
      if (sources instanceof Error) mistakes.push(`the entry ${id}, ${sources.message}`);
      else files.push(...sources.map(({ file }) => file));
    }
  } catch {
    mistakes.push(`${LIST_KEY} is not a list of entries: let the chart vault-secrets write it`);
  }
  return {
    files,
    entries,
    mistakes: mistakes.map((one) => mistake('invalid-entry', withOwnExample(one, folder))),
  };
}

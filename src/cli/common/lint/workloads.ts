/** Plans each workload's secrets as its pod would, and applies the rules to it. */

import type { Environment } from '../../../shared/base/user-text.ts';
import { annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { type Admission, admit } from '../admission/admit.ts';
import { InputError } from '../manifests/input-error.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { Scope } from '../model/scope.ts';
import { DEFAULT_LAYOUT, type Target } from '../model/target.ts';
import {
  annotationsOf,
  namesRole,
  namesSecretFromVault,
  type Workload,
  workloadsIn,
} from '../model/workloads.ts';
import { type Excuse, excusesFor } from './excuses.ts';
import { type Finding, warning } from './finding.ts';
import { Locator } from './locator.ts';
import type { OwnFolder } from './own-folder.ts';
import { checkPlan } from './plan.ts';
import { neededGrant, neededRole, unservedNamespace } from './rules/access.ts';
import {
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
} from './rules/cluster.ts';
import { unreportedDenials } from './rules/denials.ts';
import { expiringSecrets } from './rules/expiry.ts';
import {
  emptySubPaths,
  helmEscapes,
  helmExpressions,
  misspeltVariables,
  templateErrors,
  trailingComments,
  wildcards,
} from './rules/lines.ts';
import { isServed, type Plan, type Rule, type WrittenPod } from './rules/rule.ts';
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
      const group = namesRole(pod) ? undefined : target.permissions?.homeOf(namespace).group;
      const folder = group?.folder ?? namespaceFolder(layout, namespace);
      // A copy that is checked separately is for another cluster, which has its own ConfigMap.
      const isRepeated = scope.copiesOf(original).some((one) => !together.has(one));
      const configMaps = templateConfigMap(workload, scope, isRepeated ? original : undefined);
      const locate = new Locator(original, workload, configMaps.values().next().value);
      const written = {
        ...workload,
        original,
        scope,
        locate,
        configMaps,
        target,
        folder,
        layout,
        group,
      };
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
  const { target, folder, layout, group } = written;
  const findings = notStrings(written);
  const unplanned = { environment: {}, files: [], findings, isServed: false };
  // The API server refuses such a pod before any policy sees it.
  if (findings.some(({ severity }) => severity === 'mistake')) return unplanned;
  try {
    const admission = admit(written, layout, { env: target.env, group });
    const planned = { ...written, ...admission, ...checkPlan(written, admission.inputs, folder) };
    // If a policy can't be evaluated, as with a placeholder for a number, the other rules' findings are unreliable too.
    findings.push(...RULES.flatMap((rule) => rule(planned)));
    findings.push(...unreportedDenials(planned, findings));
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

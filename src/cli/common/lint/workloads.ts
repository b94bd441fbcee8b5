/** Plans each workload's secrets as its pod would, and applies the rules to it. */

import { annotationsAskingFor } from '../../../shared/wire/annotations.ts';
import { namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { admit } from '../admission/admit.ts';
import { InputError } from '../manifests/input-error.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { Scope } from '../model/scope.ts';
import { DEFAULT_LAYOUT, type Target } from '../model/target.ts';
import { isVaultSecret } from '../model/vault-secrets.ts';
import { annotationsOf, namesRole, namesSecretFromVault, workloadsIn } from '../model/workloads.ts';
import type { CheckedWorkload } from './checked-workload.ts';
import { excusesFor } from './excuses.ts';
import { warning } from './finding.ts';
import { Locator } from './locator.ts';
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
  startupGracePeriod,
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
import { missingKeys, sharedWriter } from './rules/real-secrets.ts';
import { isServed, type Rule, type WrittenPod } from './rules/rule.ts';
import { outageByWrongValue } from './rules/wrong-value.ts';
import { templateConfigMap } from './template-configmap.ts';
import { checkVaultSecret } from './vault-secret.ts';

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
  startupGracePeriod,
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
  sharedWriter,
  neededGrant,
  neededRole,
  misspeltSecrets,
  missingKeys,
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
  return copies.flatMap(({ original, copy }) => {
    if (isVaultSecret(original)) return checkVaultSecret(original, target, scope);
    return workloadsIn(copy, () => target.namespace).map((workload) => {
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
    });
  });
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

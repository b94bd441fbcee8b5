/** Finds the errors that only the init container's own code knows, in a pod to which the policy has added that container. */

import { ownFolderOf } from '../../pod/secrets/plan/own-folder.ts';
import { text } from '../../shared/base/json.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import { namespaceFolder } from '../../shared/wire/namespace-folder.ts';
import { UNKNOWN } from '../common/admission/admit.ts';
import { excused, excusesFor } from '../common/lint/excuses.ts';
import { ANNOTATIONS_WITH_LINES, Locator } from '../common/lint/locator.ts';
import { checkPlan } from '../common/lint/plan.ts';
import { helmEscapes } from '../common/lint/rules/lines.ts';
import { ourContainer } from '../common/model/our-container.ts';
import { type ContainerInputs, configMapsIn } from '../common/model/pod-model.ts';
import { DEFAULT_LAYOUT } from '../common/model/target.ts';
import { annotationsOf, type Workload } from '../common/model/workloads.ts';

/**
 * As in `check`, nothing is an error that a placeholder may explain.
 * @param objects the input, which may have the ConfigMap of the pod's templates
 */
export function planErrors(workload: Workload, objects: readonly KubeObject[]): string[] {
  const { object, namespace } = workload;
  const inputs = inputsOf(workload);
  // An overlay may still fill a ConfigMap that is empty.
  const filled = inputs.templates ? objects.filter((one) => 'data' in one) : [];
  const configMaps = configMapsIn(filled, namespace);
  const pod = {
    ...workload,
    original: { ...object },
    configMaps,
    locate: new Locator(object, workload),
  };
  const folder = ownFolderOf(inputs.environment) ?? namespaceFolder(DEFAULT_LAYOUT, namespace);
  const { entries, mistakes } = checkPlan(pod, inputs, folder);
  // A writer of real Secrets starts in spite of an invalid entry.
  if (entries !== undefined) return [];
  return excused([...mistakes, ...helmEscapes(pod)], excusesFor(pod, inputs.environment))
    .filter(({ severity }) => severity === 'mistake')
    .map(({ message }) => message);
}

function inputsOf({ pod, namespace }: Workload): ContainerInputs {
  const variables = (ourContainer(pod)?.env ?? []).map(({ name, value, valueFrom }) => [
    name,
    valueFrom ? UNKNOWN : text(value),
  ]);
  const environment = { ...Object.fromEntries(variables), POD_NAMESPACE: namespace };
  const annotations = annotationsOf(pod);
  // The lines of vault-as-secret reach the container only if the pod refers to a Secret.
  const hasReferences = Boolean(environment.SECRET_REFERENCES);
  const projected = ANNOTATIONS_WITH_LINES.filter(
    (key) => key in annotations && (key !== ANNOTATION.asSecret || hasReferences),
  );
  const templates = text(annotations[ANNOTATION.templates])?.trim();
  return { environment, annotations: projected, templates };
}

/** Plans a pod's secrets with the init container's own code, and turns what that refuses into findings. */

import type { RequestPart } from '../../../pod/secrets/plan/annotations.ts';
import type { PlannedFile } from '../../../pod/secrets/plan/planned-file.ts';
import { text } from '../../../shared/base/json.ts';
import { ANNOTATION, ANNOTATION_PREFIX } from '../../../shared/wire/annotations.ts';
import { LIST_KEY } from '../../../writer/list.ts';
import type { Origin } from '../manifests/origins.ts';
import { type ContainerInputs, planPod } from '../model/pod-model.ts';
import { type PlannedEntry, planEntries } from '../model/writer-entries.ts';
import { mistake } from './finding.ts';
import type { Locator } from './locator.ts';
import { type LocatedPod, type Plan, withOwnExample } from './rules/rule.ts';

const FINDING_BY_PART: Readonly<Record<RequestPart['kind'], string>> = {
  line: 'invalid-line',
  template: 'invalid-template',
  'config-map': 'invalid-template',
  reference: 'invalid-reference',
};

/** @param folder the namespace's folder in Vault */
export function checkPlan(model: LocatedPod, inputs: ContainerInputs, folder: string): Plan {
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
      .map(({ variable, problem, part }) => {
        const subject = part?.kind === 'config-map' ? `the ConfigMap ${name}:` : variable;
        const message = withOwnExample(`${subject} ${problem}`, folder);
        return part
          ? mistake(FINDING_BY_PART[part.kind], message, originOfPart(part, model.locate))
          : mistake('invalid-annotation', message);
      }),
  };
}

function originOfPart(
  { kind, annotation, output, line }: RequestPart,
  locate: Locator,
): Origin | undefined {
  if (kind === 'config-map')
    return locate.template(output ?? '', line) ?? locate.annotation(ANNOTATION.templates);
  if (annotation !== undefined) return locate.annotation(ANNOTATION_PREFIX + annotation, line);
  return output === undefined ? undefined : locate.output(output);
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

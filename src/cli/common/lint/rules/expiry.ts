/** The rule on secrets that expire, by the shape of their paths. The admission policy has that rule, so this only asks it. */

import { secretsRequestedBy } from '../../../../pod/secrets/plan/plan.ts';
import { ANNOTATION } from '../../../../shared/wire/annotations.ts';
import { admit } from '../../admission/admit.ts';
import { annotationsOf, workloadsIn } from '../../model/workloads.ts';
import { type Finding, mistake, warning } from '../finding.ts';
import { ANNOTATIONS_WITH_LINES } from '../locator.ts';
import { configMapOf, type PlannedPod } from './rule.ts';

export function expiringSecrets(planned: PlannedPod): Finding[] {
  const { policy, warnings, object, locate, pod } = planned;
  if (!policy.asksUs) return [];
  // The API server never denies a bare pod.
  const toFinding = object.kind === 'Pod' ? warning : mistake;
  const report = (messages: readonly string[], key = ANNOTATION.env as string) =>
    messages.map((one) => toFinding('expiring-variable', one, locate.annotation(key)));
  if (warnings.expiryWarnings.length === 0)
    return report(expiryInConfigMap(planned), ANNOTATION.templates);
  const key = ANNOTATIONS_WITH_LINES.find((one) => one in annotationsOf(pod));
  return report(warnings.expiryWarnings, key);
}

/** The API server can't read the ConfigMap of templates. So the policy gets a pod that makes the same requests in lines. */
function expiryInConfigMap(planned: PlannedPod): readonly string[] {
  const { files, entries, object, namespace, layout } = planned;
  const templates = configMapOf(planned)?.data;
  if (templates === undefined || entries !== undefined) return [];
  const lines = files
    .filter(({ path }) => Object.hasOwn(templates, path))
    .flatMap((file) =>
      secretsRequestedBy(file).map(({ request }) => `${file.path} = ${request.path}`),
    );
  return workloadsIn(structuredClone(object), () => namespace).flatMap((copy) => {
    Object.assign(annotationsOf(copy.pod), { [ANNOTATION.secrets]: lines.join('\n') });
    return admit(copy, layout).warnings.expiryWarnings;
  });
}

import { allContainers } from '../../../shared/kube/containers.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { Container, PodTemplate } from '../../../shared/wire/kubernetes.ts';
import { annotationsOf } from './workloads.ts';

/** A container that logs in by itself needs no annotation, so its variables also identify it. */
export function ourContainer(pod: PodTemplate): Container | undefined {
  const named = annotationsOf(pod)[ANNOTATION.initContainer];
  return allContainers(pod.spec).find((one) => {
    const has = (pattern: RegExp) => one.env?.some(({ name }) => pattern.test(name));
    return (
      one.name === named ||
      (has(/^VAULT_ROLE/) && has(/^(VAULT_SECRETS|TEMPLATES_PATH|ANNOTATIONS_PATH)$/))
    );
  });
}

import { elements, type Fields, fields, text } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import { named } from '../../kube/pod-facts.ts';
import { about, type Finding } from '../finding.ts';

/** The init container of this name, if it has `restartPolicy: Always`. */
export function nativeSidecar(pod: unknown, container: string | undefined): Fields | undefined {
  const found = named(container, fields(fields(pod)['spec'])['initContainers']);
  return found?.['restartPolicy'] === 'Always' ? found : undefined;
}

/**
 * The containers that mount a part of a volume of the native sidecar by `subPath`. They keep seeing the first
 * files, also after the sidecar has replaced them.
 * @param pod as the API server has it
 */
export function containersWithSubPath(pod: unknown, sidecar: string | undefined): string[] {
  const spec = fields(fields(pod)['spec']);
  const volumes = mountsOf(nativeSidecar(pod, sidecar))
    .filter(({ readOnly }) => readOnly !== true)
    .map(({ name }) => name);
  const isPart = ({ name, subPath, subPathExpr }: Fields) =>
    volumes.includes(name) && (subPath ?? subPathExpr ?? '') !== '';
  return elements(spec['containers'])
    .map(fields)
    .filter((container) => mountsOf(container).some(isPart))
    .map(({ name }) => sanitize(text(name) ?? ''));
}

function mountsOf(container: Fields | undefined): Fields[] {
  return elements(container?.['volumeMounts']).map(fields);
}

/** No finding if all is well: it matters only for pods with the native sidecar. */
export function checkMounts(containers: readonly string[]): Finding[] {
  if (containers.length === 0) return [];
  const names = containers.join(', ');
  const reason = `${names}: mounts a part of the sidecar's volume by subPath, and never sees a renewed file`;
  return [about('pod.mounts').warning(reason, 'mount the whole volume, without subPath')];
}

import { type Fields, fields, listOf, text } from '../base/json.ts';

/**
 * Lists the Secrets that the kubelet reads for a pod's containers, with duplicates: those in `env` and `envFrom`, and
 * those of the volumes that a container mounts. Pull secrets are not among them.
 */
export function namedSecrets(spec: Fields): string[] {
  const containers = [...listOf(spec, 'initContainers'), ...listOf(spec, 'containers')];
  const inContainers = (key: string) => containers.flatMap((container) => listOf(container, key));
  const mounted = new Set(inContainers('volumeMounts').map(({ name }) => name));
  const volumes = listOf(spec, 'volumes').filter(({ name }) => mounted.has(name));
  return [
    ...inContainers('env').map(
      ({ valueFrom }) => fields(fields(valueFrom)['secretKeyRef'])['name'],
    ),
    ...inContainers('envFrom').map(({ secretRef }) => fields(secretRef)['name']),
    ...volumes.map(({ secret }) => fields(secret)['secretName']),
    ...volumes
      .flatMap(({ projected }) => listOf(fields(projected), 'sources'))
      .map(({ secret }) => fields(secret)['name']),
  ].flatMap((name) => text(name) ?? []);
}

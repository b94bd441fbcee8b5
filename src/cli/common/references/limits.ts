/** The limits on a pod in docs/reference/versions-and-limits.md. `check` has no admission policy that could apply them. */
import { text } from '../../../shared/base/json.ts';
import { allContainers } from '../../../shared/kube/containers.ts';
import { countEntries } from '../../../shared/kube/unserved-reference.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { PodTemplate } from '../../../shared/wire/kubernetes.ts';
import { annotationsOf } from '../model/workloads.ts';

/** Names the first limit that the pod exceeds. */
export function exceededLimit(
  pod: PodTemplate,
  isFromVault: (name?: string) => boolean,
): string | undefined {
  const containers = allContainers(pod.spec);
  const volumes = pod.spec?.volumes ?? [];
  const sources = volumes.flatMap(({ projected }) => projected?.sources ?? []);
  const variables = containers
    .flatMap(({ env }) => env ?? [])
    .map(({ valueFrom }) => valueFrom?.secretKeyRef)
    .filter((reference) => isFromVault(reference?.name));
  const files = [
    ...volumes.filter(({ secret }) => isFromVault(secret?.secretName)),
    ...sources.filter(({ secret }) => isFromVault(secret?.name)),
  ].map(({ secret }) => secret);
  // What each line has before its options or its source: one name, or in vault-env several.
  const names = (key: string): string[] =>
    text(annotationsOf(pod)[key])?.match(/^[ \t]*[^#\s][^=[\n]*/gm) ?? [];
  const counts: readonly (readonly [count: number, limit: number, what: string])[] = [
    [names(ANNOTATION.env).join().split(',').length, 100, 'variables in vault-env'],
    [names(ANNOTATION.secrets).length, 100, 'lines in vault-secrets'],
    [names(ANNOTATION.asSecret).length, 100, 'lines in vault-as-secret'],
    [variables.length, 500, 'variables from Vault'],
    // The policy's own description is somewhat longer, because it also names the containers.
    [JSON.stringify([variables, files]).length / 1024, 100, 'KiB of references to virtual Secrets'],
    [Math.max(containers.length, volumes.length), 1_000, 'containers or volumes'],
    [countEntries(pod.spec), 20_000, 'entries in env, envFrom and projected volumes'],
  ];
  const [, limit, what] = counts.find(([count, most]) => count > most) ?? [];
  return what && `the pod has more than ${limit?.toLocaleString('en')} ${what}`;
}

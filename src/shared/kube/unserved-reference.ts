/**
 * Finds a reference to a virtual Secret that is still in a pod's spec. The admission policy rewrites each one that it
 * serves: docs/how-to/charts.md.
 */

import { shortened } from '../base/bounded.ts';
import { ANNOTATION } from '../wire/annotations.ts';
import { FROM_VAULT_PREFIX, SEARCH_LIMITS } from '../wire/from-vault.ts';
import type { PodSpec, StringMap } from '../wire/kubernetes.ts';
import { allContainers } from './containers.ts';
import { namedSecrets } from './named-secrets.ts';

export interface UnservedReference {
  /** The Secret's name, not sanitised. If the pod names several, this is the first. */
  readonly secret: string;
  /** `defined` if the annotation vault-as-secret defines the Secret, and otherwise `from-vault`, for its name. */
  readonly kind: 'defined' | 'from-vault';
  /** What in the pod can keep a policy that is in effect from serving the reference. */
  readonly blocker?: 'too-large' | 'agent-annotations';
}

/** The longest name that Kubernetes allows for a Secret. */
const MAX_NAME_LENGTH = 253;

export function unservedReference(
  annotations: StringMap,
  spec: PodSpec,
): UnservedReference | undefined {
  const lines = `\n${annotations[ANNOTATION.asSecret] ?? ''}`;
  const starts = lines.match(/\n[ \t]*[a-z0-9][a-z0-9.-]*(?=\/)/g) ?? [];
  const defined = new Set(starts.map((start) => start.trim()));
  const name = namedSecrets(spec).find(
    (one) => defined.has(one) || one.startsWith(FROM_VAULT_PREFIX),
  );
  if (name === undefined) return undefined;
  return {
    secret: shortened(name, MAX_NAME_LENGTH),
    kind: defined.has(name) ? 'defined' : 'from-vault',
  };
}

/** Counts the entries in `env`, `envFrom` and projected volumes. */
export function countEntries(spec: PodSpec = {}): number {
  return [
    ...allContainers(spec).flatMap(({ env, envFrom }) => [env?.length, envFrom?.length]),
    ...(spec.volumes ?? []).map(({ projected }) => projected?.sources?.length),
  ].reduce((sum: number, length) => sum + (length ?? 0), 0);
}

export function isTooLargeToSearch(spec: PodSpec): boolean {
  return (
    allContainers(spec).length > SEARCH_LIMITS.containers ||
    (spec.volumes?.length ?? 0) > SEARCH_LIMITS.volumes ||
    countEntries(spec) > SEARCH_LIMITS.entries
  );
}

/** What Vault has of one workload's secrets. A tenant can edit its record, so a path from there is looked up only here. */

import type { GrantedVersion } from './granted-paths.ts';
import type { KvMetadata } from './kv-metadata.ts';
import type { LookUp, Mark } from './polled-path.ts';
import type { RolloutPod } from './rollout-pod.ts';

/** By the path that the pods report. A secret is undefined until it is polled, and missing if it can't be. */
export type VaultView = ReadonlyMap<string, KvMetadata | undefined>;

export interface SecretUser {
  readonly pods: readonly RolloutPod[];
  /** The secrets of its revisions, while none of its pods reports any. */
  readonly recordedSecrets?: readonly GrantedVersion[];
}

export function secretsOf({ pods, recordedSecrets = [] }: SecretUser): GrantedVersion[] {
  return [...recordedSecrets, ...pods.flatMap((pod) => pod.grantedVersions)];
}

/** The paths that the leader polls for the workload: its secrets' metadata, and the lists of its leases. */
export function polledPathsOf(workload: SecretUser): string[] {
  return [
    ...secretsOf(workload).map(({ metadataPath }) => metadataPath),
    ...workload.pods.flatMap((pod) => pod.grantedLeases).map(({ listPath }) => listPath),
  ];
}

/** Returns what the pods have got from a polled path. */
export function marksOf(pods: readonly RolloutPod[], path: string): Set<Mark> {
  const marks = new Set<Mark>();
  for (const { grantedVersions, grantedLeases } of pods.filter((pod) => !pod.isTerminating)) {
    for (const one of grantedVersions) if (one.metadataPath === path) marks.add(one.createdAt);
    for (const one of grantedLeases) if (one.listPath === path) marks.add(one.digest);
  }
  return marks;
}

export function viewOfVault(workload: SecretUser, lookUp: LookUp): VaultView {
  const view = new Map<string, KvMetadata | undefined>();
  for (const { path, metadataPath } of secretsOf(workload)) {
    const result = lookUp(metadataPath);
    if (result === undefined || result.kind === 'read') view.set(path, result);
  }
  return view;
}

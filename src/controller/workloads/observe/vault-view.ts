/** What Vault has of one workload's secrets. A tenant can edit its record, so a path from there is looked up only here. */

import type { GrantedVersion } from '../../pods/granted-paths.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { type KvMetadata, lacksNumber } from './kv-metadata.ts';
import type { LookUp, Mark } from './polled-path.ts';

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

export function namedVersionsOf(pods: readonly RolloutPod[]): GrantedVersion[] {
  return pods.flatMap((pod) => pod.namedVersions ?? []);
}

/** The metadata paths of the secrets that the pods read with `?version=`. */
export function namedPathsOf(pods: readonly RolloutPod[]): Set<string> {
  return new Set(namedVersionsOf(pods).map(({ metadataPath }) => metadataPath));
}

/** Returns the named versions without which these pods' replacements can't start, and which Vault no longer has. */
export function lostNamedVersions(pods: readonly RolloutPod[], vault: VaultView): GrantedVersion[] {
  return namedVersionsOf(pods).filter(
    (one) => !one.isOptional && lacksNumber(one, vault.get(one.path)),
  );
}

/** The paths that the leader polls for the workload: its secrets' metadata, and the lists of its leases. */
export function polledPathsOf(workload: SecretUser): string[] {
  return [
    ...secretsOf(workload).map(({ metadataPath }) => metadataPath),
    ...workload.pods.flatMap((pod) => pod.grantedLeases).map(({ listPath }) => listPath),
    ...namedPathsOf(workload.pods),
  ];
}

/** Returns what the pods have got from a polled path. */
export function marksOf(pods: readonly RolloutPod[], path: string): Set<Mark> {
  const marks = new Set<Mark>();
  for (const { grantedVersions, namedVersions = [], grantedLeases, isTerminating } of pods) {
    if (isTerminating) continue;
    for (const one of [...grantedVersions, ...namedVersions])
      if (one.metadataPath === path) marks.add(one.createdAt);
    for (const one of grantedLeases) if (one.listPath === path) marks.add(one.digest);
  }
  return marks;
}

export function viewOfVault(workload: SecretUser, lookUp: LookUp): VaultView {
  const view = new Map<string, KvMetadata | undefined>();
  for (const { path, metadataPath } of [
    ...secretsOf(workload),
    ...namedVersionsOf(workload.pods),
  ]) {
    const result = lookUp(metadataPath);
    if (result === undefined || result.kind === 'read') view.set(path, result);
  }
  return view;
}

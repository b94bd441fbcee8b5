/** The rules that decide which version of a secret a new pod gets. docs/adr/0030-revisions.md has the reasons. */
import type { RecordedVersion, Revision } from '../../../shared/wire/revision-record.ts';
import { isSameVersion } from '../../../shared/wire/versions.ts';
import { isReady } from '../../pods/replica.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { isLost } from '../observe/kv-metadata.ts';
import type { VaultView } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import {
  currentRevision,
  hasVersionsOf,
  isFromRecentRollout,
  isGood,
  isHeldBack,
} from './revisions.ts';

interface Situation {
  readonly pods: readonly RolloutPod[];
  readonly facts: WorkloadFacts;
  readonly vault: VaultView;
  /** The workload has no pods, and is not merely between two of them. */
  readonly isStopped: boolean;
  /** Versions that count as good without proof, because a tool takes their rollouts back before a pod is ready. */
  readonly reverted: readonly RecordedVersion[];
}

/**
 * Returns the revisions with their pins, which are the versions that their next pods read.
 *
 * 1. A revision that has never had a ready pod reads the latest versions.
 * 2. While a revision is being replaced, its pods keep their versions, unless those have broken a StatefulSet.
 * 3. Otherwise, it gets the newest versions that have worked in the workload, and have not failed since.
 * 4. A workload that has stopped starts again with the latest versions, unless they are held back.
 *
 * If Vault has lost a pinned version, the init container reads the latest one, and never an older one.
 */
export function pinVersions(revisions: readonly Revision[], situation: Situation): Revision[] {
  const { facts, vault, isStopped, reverted } = situation;
  const current = currentRevision(revisions, facts);
  if (isStopped && !mayHoldBack(revisions, facts, vault)) return [];

  const good = revisions.filter(isGood);
  // A StatefulSet with `type: RollingUpdate` and no field `rollingUpdate` recreates a deleted pod with its earlier revision.
  const awaitsCorrection = (one: Revision) =>
    facts.isOrdered &&
    !facts.blockedBy &&
    one !== current &&
    one.hasFailed &&
    isFromRecentRollout(one, revisions);
  const pinsOf = (revision: Revision): readonly RecordedVersion[] => {
    if (!revision.hasWorked) return [];
    const pods = situation.pods.filter(
      (pod) => pod.revision === revision.hash && !pod.isTerminating,
    );
    // An abort brings the stable revision back, even if a canary has replaced all of its pods.
    const isFallback = revision !== current && revision.hash === facts.argo?.stableRevision;
    if (pods.length === 0 && !isFallback)
      return newest(revision.versions, [...versionsOf(good), ...reverted]);

    if (awaitsCorrection(revision)) return [];

    // After a return to a revision, its pins are ahead of its versions until the first new pod is ready.
    const isProven = pods.some((pod) => isReady(pod) && hasVersionsOf(pod, revision.versions));
    const kept = isProven ? revision.versions : newest(revision.versions, revision.pins);
    if (revision !== current) return kept;

    // These pods serve, so what has worked only with another release reaches them through a rollout.
    const proven = versionsOf(good.filter(({ release }) => release === revision.release));
    const readable = proven.filter((one) => !isLost(one, vault.get(one.path)));
    return newest(kept, [...readable, ...reverted]);
  };
  return revisions.map((revision) => ({ ...revision, pins: pinsOf(revision) }));
}

function versionsOf(revisions: readonly Revision[]): RecordedVersion[] {
  return revisions.flatMap(({ versions }) => versions);
}

/** Replaces each of `versions` with the most recently written version of the same secret among `others`. */
function newest(
  versions: readonly RecordedVersion[],
  others: readonly RecordedVersion[],
): RecordedVersion[] {
  const byPath = Map.groupBy(others, ({ path }) => path);
  return versions.map((own) =>
    (byPath.get(own.path) ?? []).reduce((a, b) => (b.createdAt > a.createdAt ? b : a), own),
  );
}

/** Whether the latest versions are held back. A new leader can tell only after it has polled Vault. */
function mayHoldBack(
  revisions: readonly Revision[],
  { release }: WorkloadFacts,
  vault: VaultView,
): boolean {
  if ([...vault.values()].includes(undefined)) return revisions.some(({ hasFailed }) => hasFailed);
  const changed = (revisions.findLast(isGood)?.versions ?? []).flatMap((own) => {
    const latest = vault.get(own.path);
    return latest === undefined || isSameVersion(latest, own) ? [] : { ...latest, path: own.path };
  });
  return changed.length > 0 && isHeldBack(revisions, release, changed);
}

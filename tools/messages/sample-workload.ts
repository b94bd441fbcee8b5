import type { GrantedVersion } from '../../src/controller/pods/granted-paths.ts';
import type { RolloutPod } from '../../src/controller/pods/rollout-pod.ts';
import type { WorkloadStatus } from '../../src/controller/workloads/decide/workload-status.ts';
import type { KnownWorkload } from '../../src/controller/workloads/known-workload.ts';
import type { KvMetadata } from '../../src/controller/workloads/observe/kv-metadata.ts';
import type { WorkloadFacts } from '../../src/controller/workloads/observe/workload-facts.ts';
import { TrackedWorkload } from '../../src/controller/workloads/tracked-workload.ts';
import { versionChange } from '../../src/controller/workloads/versions-annotation.ts';
import type { Revision } from '../../src/shared/wire/revision-record.ts';

export interface Names {
  readonly namespace: string;
  readonly workload: string;
  /** Each begins with `secret/`. */
  readonly paths: readonly [string, ...string[]];
}

export interface Situation extends Partial<Pick<KnownWorkload, 'blocker' | 'recordProblem'>> {
  readonly status?: Partial<WorkloadStatus>;
  readonly facts?: Partial<Pick<WorkloadFacts, 'release' | 'syncedBy' | 'argo' | 'isOrdered'>>;
  readonly inVault?: Partial<KvMetadata>;
  /** The last good release has failed with version 3 too. */
  readonly hasFailedBefore?: boolean;
}

const MOUNT = 'secret/';
const LATEST: KvMetadata = {
  version: 3,
  createdAt: 3,
  isDeleted: false,
  ageMs: 0,
  canUndelete: false,
  readable: [2, 3],
  hasExpiringVersions: false,
  oldest: 2,
  deleted: [],
  nearDeletions: [],
  asOf: 4,
};

/** A Deployment that has worked with version 2 of its secrets, and whose next revision has failed with version 3. */
export function sampleWorkload(
  names: Names,
  { status, facts, inVault, hasFailedBefore, ...problems }: Situation = {},
): KnownWorkload {
  const kind = facts?.argo ? 'Rollout' : facts?.isOrdered ? 'StatefulSet' : 'Deployment';
  const owner = { namespace: names.namespace, kind, name: names.workload };
  const workload = { ...new TrackedWorkload(owner, 0).known, unchecked: undefined, ...problems };
  const { release = 'first', syncedBy, argo, isOrdered } = facts ?? {};
  const inUse = versionsOf(names, 2);
  const lastGood = sampleRevision(names, 2);
  const failed = { ...sampleRevision(names, 3), release, hasFailed: true };
  const between = hasFailedBefore ? [{ ...failed, hash: '6b7d9f4c8', release: 'first' }] : [];
  workload.revisions = [lastGood, ...between, failed];
  // The messages depend on no other fields of the workload and its pods.
  workload.facts = {
    uid: 'uid',
    template: failed.template,
    release,
    syncedBy,
    argo,
    isOrdered,
  } as WorkloadFacts;
  workload.pods = [
    {
      name: `${names.workload}-${lastGood.hash}-q7m4z`,
      isReady: true,
      grantedVersions: inUse,
    } as RolloutPod,
  ];
  if (isOrdered) {
    const pod = {
      name: `${names.workload}-2`,
      revision: failed.hash,
      grantedVersions: versionsOf(names, 3),
    };
    workload.pods = [...workload.pods, pod as RolloutPod];
  }
  workload.status = {
    ...workload.status,
    changes: inUse.map((secret) => versionChange(secret, LATEST, true)),
    vault: new Map(names.paths.map((path) => [path, { ...LATEST, ...inVault }])),
    comparison: { secrets: failed.versions, isSameRelease: release === lastGood.release, lastGood },
    ...status,
  };
  return workload;
}

export function sampleRevision(names: Names, version: number, pinned = version): Revision {
  const hash = `5f6c8d7b${version}`;
  return {
    hash,
    template: hash,
    release: 'first',
    versions: versionsOf(names, version),
    mounts: [MOUNT],
    pins: versionsOf(names, pinned),
    hasWorked: true,
    hasFailed: false,
    completedAt: 0,
  };
}

function versionsOf({ paths }: Names, version: number): readonly GrantedVersion[] {
  return paths.map((path) => {
    const name = path.slice(MOUNT.length);
    const metadataPath = `${MOUNT}metadata/${name}`;
    return {
      path,
      mount: MOUNT,
      name,
      metadataPath,
      version,
      createdAt: version,
      isOptional: false,
    };
  });
}

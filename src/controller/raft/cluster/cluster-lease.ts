import { text } from '../../../shared/base/json.ts';
import {
  type LeaseApi,
  type LeaseContent,
  type LeaseKind,
  leaseFields,
  microTime,
} from '../../../shared/kube/lease-api.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';

/** What the controllers read of the Lease (coordination.k8s.io/v1) that names the current cluster. */
export interface ClusterLease {
  readonly uid: string;
  /** metadata.resourceVersion. The greater of two is the newer one. */
  readonly version: string;
  /** Undefined if the Lease names none, or if someone has damaged it. */
  readonly cluster: ClusterName | undefined;
  /** The process that started this epoch or last repaired the Lease. Undefined: all servers have left in order. */
  readonly holder: string | undefined;
  /** The process that suspects the cluster is lost. It starts the next epoch unless the leader refutes that. */
  readonly suspectedBy: string | undefined;
}

/** What a write changes. Fields that are left out stay as they are. */
export interface ClusterLeaseChange {
  readonly cluster?: ClusterName;
  /** Null: all servers have left. */
  readonly holder?: string | null;
  /** Null: the leader refutes it, or the suspicion is over. */
  readonly suspectedBy?: string | null;
  /** Whether the epoch starts now. */
  readonly isNew?: true;
}

/** A Lease has no fields for these. */
const CLUSTER_ANNOTATION = {
  id: 'lease.boostport.com/cluster-id',
  epoch: 'lease.boostport.com/cluster-epoch',
  suspectedBy: 'lease.boostport.com/cluster-doubted-by',
} as const;

/**
 * Reads the JSON of a Lease. Values that make no sense count as missing: people can edit the Lease.
 * @throws MalformedJsonError if it has no UID or version, which compare-and-swap needs
 */
export function decodeClusterLease(value: unknown): ClusterLease {
  const { uid, version, annotations, spec } = leaseFields(value);
  return {
    uid,
    version,
    cluster: clusterName(
      text(annotations[CLUSTER_ANNOTATION.id]),
      text(annotations[CLUSTER_ANNOTATION.epoch]),
    ),
    holder: text(spec['holderIdentity']),
    suspectedBy: text(annotations[CLUSTER_ANNOTATION.suspectedBy]),
  };
}

/** The id is part of a folder's name. */
const ID = /^[\w-]{1,64}$/;
/** 15 digits: what a JavaScript number holds exactly. */
const EPOCH = /^[1-9]\d{0,14}$/;

function clusterName(id: string | undefined, epoch: string | undefined): ClusterName | undefined {
  if (id === undefined || epoch === undefined || !ID.test(id) || !EPOCH.test(epoch)) {
    return undefined;
  }
  return { id, epoch: Number(epoch) };
}

/** The annotations and the spec that a change writes. */
function clusterContent(change: ClusterLeaseChange, now: number): LeaseContent {
  const { cluster, holder, suspectedBy, isNew } = change;
  return {
    annotations: {
      ...(cluster && {
        [CLUSTER_ANNOTATION.id]: cluster.id,
        [CLUSTER_ANNOTATION.epoch]: String(cluster.epoch),
      }),
      ...(suspectedBy !== undefined && { [CLUSTER_ANNOTATION.suspectedBy]: suspectedBy }),
    },
    spec: {
      // Empty, as client-go writes it: other readers expect a string.
      ...(holder !== undefined && { holderIdentity: holder ?? '' }),
      ...(isNew && { acquireTime: microTime(now) }),
      renewTime: microTime(now),
    },
  };
}

/** The Lease that names the current cluster. */
export type ClusterLeasesApi = LeaseApi<ClusterLease, ClusterLeaseChange>;

export const CLUSTER_LEASE: LeaseKind<ClusterLease, ClusterLeaseChange> = {
  decode: decodeClusterLease,
  content: clusterContent,
  // This Lease rarely changes, so a silent watch is only replaced after half a minute.
  silenceMs: 30_000,
};

import type { KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { LeaseAnswer, LeaseRequest, LeaseSight } from '../../../shared/kube/lease-api.ts';
import type { ConfChange, RaftStatus } from '../consensus/core/raft-io.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';
import type { ClusterLease, ClusterLeaseChange } from './cluster-lease.ts';

/** Times are milliseconds on this machine's monotonic clock. */
export interface ClusterSettings {
  /** Unique to this process, so that it recognises its own writes in the Lease. */
  readonly identity: string;
  /** Our name in gossip. */
  readonly node: string;
  readonly podIp: string;
  /** The address of our Raft server, `host:port`. */
  readonly raftAddress: string;
  /** A random UUID. */
  readonly newClusterId: () => string;
  /** A controller that finds no cluster waits this long for the gossip to tell of one. */
  readonly meetMs: number;
  /** Without a Lease, a server with data waits this long for a leader before it starts a new cluster. */
  readonly vacantMs: number;
  /** A pod, or the majority of a cluster, counts as lost after it has been gone for this long. */
  readonly goneMs: number;
  /** The same for the data of a cluster, while some pods do not answer. */
  readonly noDataMs: number;
  /** The longest time that a cluster may have no leader. */
  readonly leaderlessMs: number;
  /** After a refutation, no other cluster starts for this long. */
  readonly refutedMs: number;
  /** How much of these times a leader has to refute the loss. */
  readonly refuteMs: number;
  /** The pause after a failed request. */
  readonly retryMs: number;
  /** The longest time that leaving in order may take. */
  readonly leaveMs: number;
}

export const DEFAULT_CLUSTER_TIMES = {
  meetMs: 1_000,
  vacantMs: 5_000,
  goneMs: 10_000,
  noDataMs: 30_000,
  leaderlessMs: 60_000,
  refutedMs: 30_000,
  refuteMs: 3_000,
  retryMs: 200,
  leaveMs: 2_000,
} as const;

/** The Lease as the API server showed it at one moment. */
export type ClusterSight = LeaseSight<ClusterLease>;

/** Another gossip member, as described by its tags. */
export interface ClusterMember {
  /** Its name in gossip. */
  readonly node: string;
  readonly podIp: string;
  readonly status: 'alive' | 'leaving' | 'left' | 'failed';
  /** Undefined if its tags are not those of a controller. */
  readonly server: MemberServer | undefined;
}

export interface MemberServer extends Description {
  readonly raftAddress: string;
}

/** What this process tells the others about itself. `describe` reports each change. */
export interface Description {
  /** Undefined until it has opened its folder. */
  readonly serverId: string | undefined;
  /** The cluster that it belongs to or waits to join. */
  readonly cluster: ClusterName | undefined;
  /** It has the list of servers, so the cluster can continue with its help. */
  readonly hasData: boolean;
  /** It is leaving, and should get no new role. */
  readonly isLeaving: boolean;
}

/** What has happened since the last step. `request` says which request it answers. */
export type ClusterInput =
  /** The time of `nextWake` has come. While a server runs, pass its status first. */
  | { readonly kind: 'wake' }
  /** From the watch or its first list. It may be older than the result of a write. */
  | { readonly kind: 'seen'; readonly sight: ClusterSight }
  | LeaseAnswer<ClusterLease>
  /** The addresses of all pods behind the Service, ready or not. Undefined: unknown. */
  | { readonly kind: 'pods'; readonly ips: readonly string[] | undefined }
  /** All gossip members. This process may be among them. */
  | { readonly kind: 'members'; readonly members: readonly ClusterMember[] }
  /**
   * The requested folder is open. `isEmpty`: it holds no list of servers yet. This also comes when the folder was
   * opened again after a disk failure; `run` follows again then.
   */
  | {
      readonly kind: 'opened';
      readonly cluster: ClusterName;
      readonly serverId: string;
      readonly isEmpty: boolean;
    }
  /** The status of the Raft server has changed. Undefined: it is not running. */
  | { readonly kind: 'raft'; readonly status: RaftStatus | undefined }
  /** Leave in order: `left` follows. */
  | { readonly kind: 'leave' };

/** What the caller must do, in this order. */
export type ClusterAction =
  | LeaseRequest<ClusterLeaseChange>
  /** Open or create the folder of this cluster, and delete all others. `opened` is the answer. */
  | { readonly kind: 'open'; readonly cluster: ClusterName }
  /** Run a Raft server on the open folder. `bootstrap`: as the first server and only voter. */
  | { readonly kind: 'run'; readonly cluster: ClusterName; readonly bootstrap: boolean }
  /** Stop the Raft server and close its folder. */
  | { readonly kind: 'stop' }
  /** Request this change from the Raft server. Its status shows the result. */
  | { readonly kind: 'change'; readonly change: ConfChange }
  | { readonly kind: 'transfer'; readonly to: string }
  | { readonly kind: 'describe'; readonly description: Description }
  /** The cluster can do without this server, or the time is up. Stop the server, then leave the gossip. */
  | { readonly kind: 'left' }
  | { readonly kind: 'report'; readonly report: ClusterReport };

/**
 * Why a new cluster starts. none: there was none · ended: all servers had left · leaderless: there is no Lease,
 * and no leader to write it again · quorum-lost: a majority of the voters is gone, or cannot elect a leader ·
 * data-lost: no server has the old cluster's data
 */
export type BootstrapCause = 'none' | 'ended' | 'leaderless' | 'quorum-lost' | 'data-lost';

/** What is logged and measured. */
export type ClusterReport =
  | {
      readonly kind: 'bootstrapping';
      readonly cluster: ClusterName;
      readonly cause: BootstrapCause;
    }
  /**
   * This process runs a server of the cluster: its first one, one with earlier data, or a new one. People query the log
   * for these words.
   */
  | {
      readonly kind: 'serving';
      readonly cluster: ClusterName;
      readonly as: 'founder' | 'returning' | 'new';
    }
  /** The Lease names another cluster, so the old data is deleted. */
  | { readonly kind: 'dropped'; readonly cluster: ClusterName }
  | { readonly kind: 'suspecting'; readonly cluster: ClusterName; readonly cause: BootstrapCause }
  /** Another process believes this cluster is lost, but this server leads it. */
  | { readonly kind: 'refuting'; readonly suspectedBy: string | undefined }
  /** The Lease does not name the cluster that this server leads, and is written again. */
  | { readonly kind: 'repairing'; readonly cluster: ClusterName }
  | { readonly kind: 'changing'; readonly change: ConfChange }
  /** The last server leaves, and marks the cluster as ended. */
  | { readonly kind: 'ending'; readonly cluster: ClusterName | undefined }
  /** Requests fail. Reported once for each kind of error. */
  | { readonly kind: 'failing'; readonly error: KubeError }
  | { readonly kind: 'recovered' };

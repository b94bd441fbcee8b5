import type { ClusterReport } from '../cluster/cluster-io.ts';
import type { RaftStatus } from '../consensus/core/raft-io.ts';
import type { SerfChange, SerfMember } from '../gossip/serf/serf-io.ts';

/** What is logged and measured, besides the reports of the Lease election. */
export type RaftElectionReport =
  | ClusterReport
  | LeaderReport
  | ShapeReport
  | { readonly kind: 'member'; readonly change: SerfChange; readonly member: SerfMember }
  /** This server leads, but cannot serve pods or write the Lease, so it hands the lead to another voter. */
  | { readonly kind: 'handing-on'; readonly to: string }
  /** Why no Raft server runs. Undefined: one runs again. */
  | { readonly kind: 'trouble'; readonly error: Error | undefined };

/** The leader has changed. Undefined: none is known. */
export interface LeaderReport {
  readonly kind: 'leader';
  readonly id: string | undefined;
}

/** The Raft cluster in numbers. */
export interface ShapeReport {
  readonly kind: 'shape';
  readonly epoch: number;
  readonly term: number;
  readonly servers: number;
  readonly voters: number;
  readonly isLeader: boolean;
}

/** Compares each status with the one before, and reports what has changed. */
export function statusNews(): (
  status: RaftStatus,
  epoch: number,
) => readonly (LeaderReport | ShapeReport)[] {
  let leader: LeaderReport = { kind: 'leader', id: undefined };
  let shape: ShapeReport | undefined;
  return (status, epoch) => {
    const before = { leader, shape };
    leader = { kind: 'leader', id: status.leader };
    shape = shapeOf(status, epoch);
    return [
      ...(leader.id === before.leader.id ? [] : [leader]),
      ...(isSame(before.shape, shape) ? [] : [shape]),
    ];
  };
}

function shapeOf(
  { term, role, configuration: { servers } }: RaftStatus,
  epoch: number,
): ShapeReport {
  const voters = servers.filter(({ suffrage }) => suffrage === 'voter').length;
  const isLeader = role === 'leader';
  return { kind: 'shape', epoch, term, servers: servers.length, voters, isLeader };
}

function isSame(before: ShapeReport | undefined, { epoch, term, ...now }: ShapeReport): boolean {
  return (
    before?.epoch === epoch &&
    before.term === term &&
    before.servers === now.servers &&
    before.voters === now.voters &&
    before.isLeader === now.isLeader
  );
}

import type { RaftStatus } from '../../../src/controller/raft/consensus/core/raft-io.ts';

/** The status of a Raft server that has just started, with the given differences. */
export function aRaftStatus(but: Partial<RaftStatus> = {}): RaftStatus {
  return {
    term: 1,
    role: 'follower',
    leader: undefined,
    heardAt: undefined,
    commit: 0,
    lastIndex: 0,
    snapshotIndex: 0,
    configuration: { servers: [] },
    configurationIndex: 0,
    canChange: false,
    transferTo: undefined,
    leadsUntil: undefined,
    peers: [],
    ...but,
  };
}

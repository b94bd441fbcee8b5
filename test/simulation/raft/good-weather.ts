import assert from 'node:assert/strict';
import { findServer } from '../../../src/controller/raft/consensus/core/configuration.ts';
import type { Cluster } from './cluster.ts';

/** Enough for two elections and the pending changes of the membership, one after the other. */
const SETTLED_WITHIN_MS = 15_000;

/** Soon there is a leader, its entries are committed everywhere, and all servers have the same state. */
export function assertRecovers(cluster: Cluster): void {
  cluster.becomeGood();
  cluster.until('one leads, of a tended cluster', SETTLED_WITHIN_MS, () => isSettled(cluster));
  cluster.isTended = false;
  const leader = cluster.leader() ?? assert.fail('there is no leader');
  const { term } = leader.raft?.status() ?? assert.fail();
  const before = cluster.judge.committed.length;
  for (let n = 0; n < 10; n += 1) cluster.propose(leader);
  // Requests that hang since the storm time out only now.
  cluster.until('all servers have it', 3_000, () => allHave(cluster, before + 10));
  assert.equal(new Set(cluster.intact().map(({ digest }) => digest)).size, 1, 'one state');
  cluster.world.advance(3_000);
  assert.equal(leader.raft?.status().term, term, 'the term stays the same without faults');
  assert.deepEqual(cluster.leaders(), [leader], 'the leader stays the same');
}

function isSettled(cluster: Cluster): boolean {
  const [leader, ...others] = cluster.leaders();
  const status = leader?.raft?.status();
  if (status === undefined || others.length > 0 || !status.canChange) return false;
  const { servers } = status.configuration;
  const isOfIntact = servers.every(({ id }) => cluster.intact().some((one) => one.id === id));
  const all = cluster.intact().every(({ id }) => findServer(status.configuration, id));
  return isOfIntact && all && status.peers.every(({ match }) => match === status.lastIndex);
}

function allHave(cluster: Cluster, index: number): boolean {
  return cluster.intact().every(({ appliedIndex }) => appliedIndex >= index);
}

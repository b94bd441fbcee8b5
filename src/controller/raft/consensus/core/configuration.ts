import type { Configuration, ServerInfo } from '../raft-messages.ts';
import type { KeptState } from '../storage/kept-state.ts';

export function findServer({ servers }: Configuration, id: string): ServerInfo | undefined {
  return servers.find((server) => server.id === id);
}

export function isVoter(configuration: Configuration, id: string): boolean {
  return findServer(configuration, id)?.suffrage === 'voter';
}

export function votersOf({ servers }: Configuration): ServerInfo[] {
  return servers.filter(({ suffrage }) => suffrage === 'voter');
}

/** Whether `ids` include a majority of the voters. */
export function isMajority(configuration: Configuration, ids: ReadonlySet<string>): boolean {
  const voters = votersOf(configuration);
  return voters.filter(({ id }) => ids.has(id)).length > voters.length / 2;
}

/** The greatest value that a majority of the voters has reached. 0 without voters. */
export function majorityReach(
  configuration: Configuration,
  reachOf: (id: string) => number,
): number {
  const reached = votersOf(configuration).map(({ id }) => reachOf(id));
  reached.sort((one, other) => other - one);
  return reached[Math.floor(reached.length / 2)] ?? 0;
}

/**
 * The first state of the first server of a cluster: a configuration with itself as the only voter. All other servers
 * start empty, and wait for the leader.
 */
export function bootstrapped(id: string, address: string): KeptState {
  const configuration = { servers: [{ id, address, suffrage: 'voter' }] } as const;
  return {
    hardState: { term: 1, votedFor: undefined },
    snapshot: undefined,
    entries: [{ kind: 'configuration', index: 1, term: 1, configuration }],
  };
}

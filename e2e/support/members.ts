import assert from 'node:assert/strict';
import { eventually } from './eventually.ts';
import type { Reader } from './reader.ts';

const GUIDE = { page: 'docs/explanation/elections.md', heading: 'Raft membership' };
/** The line of a voter: its pod, its state, and its role. */
const VOTER = /^(kubernetes-vault-\S+) .*?\balive +(?:leader(?:, active)?|voter) /gm;

/**
 * Waits until the guide's command lists three living voters, one of which is the leader.
 * @returns the names of their pods
 */
export async function threeMembers(reader: Reader): Promise<readonly string[]> {
  const said = await eventually('there are three members and a leader', async () => {
    const table = await reader.types(GUIDE).catch(() => '');
    return namesIn(table).length === 3 && /\balive +leader, active /.test(table) && table;
  });
  assert.match(said, /^cluster \S+, epoch \d+, term \d+\n/);
  return namesIn(said);
}

function namesIn(table: string): string[] {
  return [...table.matchAll(VOTER)].map(([, pod = '']) => pod);
}

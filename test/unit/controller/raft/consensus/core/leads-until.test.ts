import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createRaft,
  type Raft,
} from '../../../../../../src/controller/raft/consensus/core/raft-core.ts';
import {
  DEFAULT_SETTINGS,
  type RaftInput,
  type RaftOutput,
} from '../../../../../../src/controller/raft/consensus/core/raft-io.ts';
import type { Response } from '../../../../../../src/controller/raft/consensus/raft-messages.ts';
import { toConfiguration } from '../../../../../support/rules/raft.ts';

/** Server `a` among these voters. */
function aServer(voters: string, preVote: boolean): Raft {
  const configuration = toConfiguration(voters);
  const entries = [{ kind: 'configuration', index: 1, term: 1, configuration }] as const;
  const disk = { hardState: { term: 1, votedFor: undefined }, snapshot: undefined, entries };
  return createRaft({ ...DEFAULT_SETTINGS, id: 'a', preVote }, disk, 0, 0);
}

/** A leader that b elected at 500, with its first entry on the way to b and c. */
function aNewLeader() {
  const raft = aServer('a,b,c', false);
  const campaign = step(raft, { kind: 'wake' }, 500);
  const vote = { kind: 'request-vote', term: 2, granted: true } as const;
  const output = answer(raft, campaign, 'b', vote, 500);
  return { raft, output };
}

/** The same leader after it has committed this entry at 520: b has answered the append of 500. */
function aLeader(): Raft {
  const { raft, output } = aNewLeader();
  answer(raft, output, 'b', agreed(2), 520);
  return raft;
}

function agreed(lastIndex: number): Response {
  return { kind: 'append-entries', term: 2, lastIndex, success: true, noRetryBackoff: false };
}

function step(raft: Raft, input: RaftInput, now: number): RaftOutput {
  return raft.step(input, now, 0);
}

/** Answers the last request of that output to `from`. */
function answer(raft: Raft, { requests }: RaftOutput, from: string, response: Response, at = 0) {
  const id = requests.findLast(({ to }) => to === from)?.id ?? assert.fail(`nothing to ${from}`);
  return step(raft, { kind: 'answered', id, from, response }, at);
}

test('S40 a leader is confirmed only after it has committed an entry of its term', () => {
  const { raft, output } = aNewLeader();
  assert.equal(raft.status().role, 'leader');
  assert.equal(raft.status().leadsUntil, undefined);
  answer(raft, output, 'b', agreed(2), 520);
  assert.equal(raft.status().leadsUntil, 1_000);
});

test('S43 a term is valid for an election timeout after the last request that a majority answered', () => {
  const raft = aLeader();
  const beats = step(raft, { kind: 'wake' }, 650);
  assert.equal(raft.status().leadsUntil, 1_000);
  const heartbeat = beats.requests.find(({ to }) => to === 'c') ?? assert.fail('no heartbeat');
  const input = { kind: 'answered', id: heartbeat.id, from: 'c', response: agreed(0) } as const;
  step(raft, input, 690);
  assert.equal(raft.status().leadsUntil, 1_150);
});

test('S43 a leader steps down when that time is over', () => {
  const raft = aLeader();
  const until = raft.status().leadsUntil ?? assert.fail('it does not lead');
  step(raft, { kind: 'wake' }, until);
  assert.notEqual(raft.status().role, 'leader');
  assert.equal(raft.status().leadsUntil, undefined);
});

test('S40 a leader that has asked another server to take over is confirmed again only after that has failed', () => {
  const raft = aLeader();
  const asked = step(raft, { kind: 'transfer', to: 'b' }, 530);
  assert.deepEqual(asked.requests.at(-1)?.request, { kind: 'timeout-now' });
  assert.equal(raft.status().role, 'leader');
  assert.equal(raft.status().leadsUntil, undefined);
  step(raft, { kind: 'failed', id: asked.requests.at(-1)?.id ?? 0 }, 540);
  assert.equal(raft.status().leadsUntil, 1_000);
});

test('S40 a leader that hands over leads until the other server has caught up', () => {
  const raft = aLeader();
  step(raft, { kind: 'transfer', to: 'c' }, 530);
  assert.equal(raft.status().transferTo, 'c');
  assert.equal(raft.status().leadsUntil, 1_000);
});

test('S46 the only voter leads without an end', () => {
  const raft = aServer('a', true);
  step(raft, { kind: 'wake' }, 0);
  assert.equal(raft.status().leadsUntil, Number.POSITIVE_INFINITY);
});

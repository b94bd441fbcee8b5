import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type CampaignFacts,
  campaignPolicy,
} from '../../../../../src/controller/raft/election/campaign-policy.ts';
import { aRaftStatus } from '../../../../support/raft/raft-status.ts';

const CLUSTER = { id: 'c1', epoch: 2 };
const CANDIDATE = 'candidate';

/** A confirmed leader that knows another server which could take over. */
function leading(but: Partial<CampaignFacts> = {}): CampaignFacts {
  const peers = [{ id: CANDIDATE, match: 7, contactAt: 0 }];
  const status = aRaftStatus({ role: 'leader', term: 5, leadsUntil: 1e9, peers });
  return {
    canServe: true,
    cluster: CLUSTER,
    status,
    heldAt: undefined,
    candidates: [CANDIDATE],
    ...but,
  };
}

const CAMPAIGNS = { kind: 'campaign', claim: { cluster: 'c1', epoch: 2, term: 5 } };
const HANDS_OVER = { kind: 'transfer', to: CANDIDATE };

for (const [what, but] of [
  ['does not lead', { status: aRaftStatus({ role: 'follower' }) }],
  ['has no Raft server', { status: undefined }],
  ['belongs to no cluster', { cluster: undefined }],
  ['may have been replaced', { status: aRaftStatus({ role: 'leader', leadsUntil: 10 }) }],
  ['cannot serve pods, and knows no server that can', { canServe: false, candidates: [] }],
] as const) {
  test(`S40 a server that ${what} does not campaign`, () => {
    assert.deepEqual(campaignPolicy().decide(leading(but), 10), { kind: 'step-down' });
  });
}

test('S43 a leader that cannot write the Lease hands over', () => {
  const policy = campaignPolicy();
  assert.deepEqual(policy.decide(leading(), 0), CAMPAIGNS);
  const at = policy.nextWake() ?? Number.NaN;
  assert.deepEqual(policy.decide(leading(), at - 1), CAMPAIGNS);
  assert.deepEqual(policy.decide(leading(), at), HANDS_OVER);
});

test('S43 each renewal starts that time again', () => {
  const policy = campaignPolicy();
  policy.decide(leading(), 0);
  const first = policy.nextWake() ?? Number.NaN;
  assert.deepEqual(policy.decide(leading({ heldAt: first - 1 }), first), CAMPAIGNS);
  assert.equal(policy.nextWake(), 2 * first - 1);
});

test('S43 if no leader can write the Lease, the leader changes less and less often, until one can', () => {
  const policy = campaignPolicy();
  let now = 0;
  const gaps = Array.from({ length: 8 }, () => {
    const from = now;
    while (policy.decide(leading(), now).kind !== 'transfer') now = policy.nextWake() ?? now;
    return now - from;
  });
  assert.ok(gaps.every((gap, at) => at === 0 || gap >= (gaps[at - 1] ?? 0)));
  assert.equal(gaps.at(-1), gaps.at(-2));
  policy.decide(leading({ heldAt: now + 1 }), now + 1);
  assert.equal(policy.nextWake(), now + 1 + (gaps[0] ?? 0));
});

test('S43 a leader without a possible successor keeps trying', () => {
  const policy = campaignPolicy();
  const alone = leading({ candidates: [] });
  policy.decide(alone, 0);
  const at = policy.nextWake() ?? Number.NaN;
  assert.deepEqual(policy.decide(alone, at), CAMPAIGNS);
  assert.ok((policy.nextWake() ?? 0) > at);
});

test('S41 of several candidates, the one with the longest log becomes the leader', () => {
  const peers = [
    { id: 'far', match: 9, contactAt: 0 },
    { id: 'behind', match: 8, contactAt: 5 },
    { id: 'unable', match: 12, contactAt: 9 },
  ];
  const status = aRaftStatus({ role: 'leader', leadsUntil: 1e9, peers });
  const situation = leading({ canServe: false, status, candidates: ['behind', 'far'] });
  assert.deepEqual(campaignPolicy().decide(situation, 0), { kind: 'transfer', to: 'far' });
});

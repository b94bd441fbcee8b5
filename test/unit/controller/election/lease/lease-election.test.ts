import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CLAIM,
  electing,
  LEASE,
  leading,
  never,
  OTHERS,
  OURS,
} from '../../../../support/election/lease-election.ts';

test('S41 the Lease of a holder that is gone is taken, and its peer port is not watched any more', async () => {
  const { terms, watch, peers, election, clock, asked } = electing();
  watch.see(OTHERS);
  election.campaign();
  peers[0]?.gone();
  await clock.advanceAsync(0);
  assert.equal(terms.length, 1);
  assert.deepEqual(
    asked.map((request) => request.kind === 'update' && request.of),
    ['u 5'],
  );
  assert.deepEqual(
    peers.map(({ isOpen }) => isOpen),
    [false],
  );
});

test('S41 the Lease of a silent holder is taken after 5 s', async () => {
  const { terms, watch, election, clock } = electing();
  watch.see(OTHERS);
  election.campaign();
  await clock.advanceAsync(4_999);
  assert.equal(terms.length, 0);
  await clock.advanceAsync(1);
  assert.equal(terms.length, 1);
});

test('S41 a hand-over ends the term at once, and resolves when the Lease is released', async () => {
  const { election, term, asked, answers, clock, watch } = await leading();
  answers.next = () => Promise.resolve({ ...LEASE, version: '7' });
  let isDone = false;
  const done = election.handOver().then(() => {
    isDone = true;
  });
  assert.equal(term.signal.aborted, true);
  assert.deepEqual(asked.at(-1), {
    kind: 'update',
    of: 'u 6',
    change: { holder: null, peer: null },
  });
  assert.equal(isDone, false);
  await clock.advanceAsync(0);
  await done;
  assert.equal(watch.isOpen, false);
  assert.equal(election.leader(), undefined);
  await clock.advanceAsync(60_000);
  assert.equal(asked.length, 2);
});

test('S41 a controller that steps down releases the Lease at once, and has a new term when it campaigns again', async () => {
  const { election, term, terms, asked, answers, clock, watch } = await leading();
  answers.next = () => Promise.resolve({ ...LEASE, version: '7' });
  election.stepDown();
  assert.equal(term.signal.aborted, true);
  assert.deepEqual(asked.at(-1), {
    kind: 'update',
    of: 'u 6',
    change: { holder: null, peer: null },
  });
  await clock.advanceAsync(60_000);
  assert.deepEqual([asked.length, watch.isOpen], [2, true]);
  answers.next = () => Promise.resolve({ ...OURS, version: '8' });
  election.campaign('c/2/7');
  await clock.advanceAsync(0);
  const [request] = asked.slice(-1);
  assert.deepEqual(request?.kind === 'update' && request.change.claim, 'c/2/7');
  assert.deepEqual(
    terms.map(({ signal }) => signal.aborted),
    [true, false],
  );
});

test('S41 a controller that does not campaign knows the claim of the holder, and reports when its process is gone', () => {
  const gone: string[] = [];
  const { election, watch, peers } = electing({ onLeaderGone: (claim) => gone.push(claim) });
  assert.equal(election.claim(), undefined);
  watch.see({ ...OTHERS, claim: CLAIM });
  assert.deepEqual(election.claim(), CLAIM);
  peers[0]?.gone();
  assert.deepEqual(gone, [CLAIM]);
  watch.see({ ...LEASE, version: '6', claim: CLAIM });
  assert.equal(election.claim(), undefined);
});

test('S41 a hand-over without an answer ends after 2 s, and the request is aborted', async () => {
  const { election, answers, clock, signals } = await leading();
  answers.next = never;
  let isDone = false;
  const done = election.handOver().then(() => {
    isDone = true;
  });
  await clock.advanceAsync(1_999);
  assert.equal(isDone, false);
  await clock.advanceAsync(1);
  await done;
  assert.equal(signals.at(-1)?.aborted, true);
});

test('S41 a controller that never led hands over at once, each time', async () => {
  const { election, asked } = electing();
  await election.handOver();
  await election.handOver();
  assert.deepEqual(asked, []);
});

test('stop ends the term, the watches and the request in flight, and does not release the Lease', async () => {
  const { election, term, clock, asked, answers, signals, watch, reports } = await leading();
  answers.next = never;
  await clock.advanceAsync(1_000);
  const told = reports.length;
  election.stop();
  assert.equal(term.signal.aborted, true);
  assert.equal(watch.isOpen, false);
  assert.equal(signals.at(-1)?.aborted, true);
  watch.see({ ...OTHERS, version: '9' });
  await clock.advanceAsync(60_000);
  assert.equal(asked.length, 2);
  assert.equal(reports.length, told);
  await election.handOver();
});

test('stop ends the watch of the peer port', () => {
  const { election, watch, peers } = electing();
  watch.see(OTHERS);
  election.stop();
  assert.deepEqual(
    peers.map(({ isOpen }) => isOpen),
    [false],
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL_KINDS, peerFigures, peerValues } from '../../../bench/scenarios/peer-figures.ts';
import { roundsOf } from '../../../bench/scenarios/peers.ts';

const SIZE = { singles: 3, many: 10 };
const MS = {
  floor: 1_000,
  direct: 1_750,
  sidecar: 2_000,
  rollout: 2_000,
  closed: 2_500,
  injector: 4_000,
};
const REQUESTS = { floor: 0, direct: 6, sidecar: 6, rollout: 6, closed: 6, injector: 8 };

/** A run in which the controllers' routine adds one request a second to each pod's own. */
const values = peerValues(
  roundsOf(0, SIZE)
    .flat()
    .map(({ kind, count, withCosts }) => {
      const allRun = MS[kind] * count;
      const vaultRequests = REQUESTS[kind] + allRun / 1_000;
      const costs = { cpuMs: 1, staysMb: 1, vaultRequests, countedMs: allRun };
      return { kind, allRun, faulty: 0, ...(withCosts && { costs }) };
    }),
  { ours: 40, agent: 80 },
);

test('a run has a value for every figure', () => {
  for (const { id } of peerFigures(SIZE.many)) assert.ok(Number.isFinite(values[id]), id);
});

test("requests are counted without the floor's share, however long a wave takes", () => {
  const ids = [
    'floor-requests',
    'sidecar-requests',
    'injector-requests',
    'sidecar-requests/injector',
  ];
  assert.deepEqual(
    ids.map((id) => values[id]),
    [0, 6, 8, 0.75],
  );
});

test('the closed pod is compared with the default pod, and that with direct push only', () => {
  assert.deepEqual([values['closed-later'], values['sidecar-later']], [0.5, 0.25]);
});

test('each round of single pods has every kind, and begins with the next one', () => {
  const rounds = [0, 1].flatMap((run) => roundsOf(run, SIZE).slice(0, SIZE.singles));
  for (const round of rounds)
    assert.deepEqual(round.map(({ kind }) => kind).toSorted(), ALL_KINDS.toSorted());
  assert.deepEqual(
    rounds.map(([first]) => first?.kind),
    ALL_KINDS,
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requestsForPods } from '../../../bench/node/costs.ts';
import { reservationOf } from '../../../bench/node/reservation.ts';
import { summarise, valueIn } from '../../../bench/report/figure.ts';
import { ALL_KINDS, peerFigures, peerValues } from '../../../bench/scenarios/peer-figures.ts';
import { roundsOf } from '../../../bench/scenarios/peers.ts';

const SIZE = { singles: 5, many: 10 };
const MS = {
  floor: 1_000,
  sidecar: 2_000,
  rollout: 2_000,
  closed: 2_500,
  injector: 4_000,
};

const values = peerValues(
  roundsOf(0, SIZE)
    .flat()
    .map(({ kind, count, withCosts }) => {
      const allRun = MS[kind] * count;
      const costs = { cpuMs: 1, staysMb: 1, vaultRequests: 8, millicores: 10, mebibytes: 64 };
      return { kind, allRun, faulty: 0, ...(withCosts && { costs }) };
    }),
  { ours: 40, agent: 80 },
);

const figures = peerFigures(SIZE.many);
const figure = (id: string) => figures.find((one) => one.id === id) ?? assert.fail(id);

test('a run has a value for every figure', () => {
  for (const one of figures) assert.ok(Number.isFinite(valueIn([values], one)), one.id);
});

test('a ratio and its verdict follow from the two medians, even if most runs say otherwise', () => {
  const pairs = [
    [1, 2],
    [6, 4],
    [8, 10],
  ] as const;
  const ratio = { value: 1.5, least: 0.5, most: 1.5 };
  const ours = pairs.map(([own, other]) => ({ 'sidecar-all': own, 'injector-all': other }));
  const toInjector = summarise(figure('sidecar-all/injector'), { floor: [], ours });
  assert.deepEqual([toInjector.ours, toInjector.verdict], [ratio, 'missed']);
  const floor = pairs.map(([, other]) => ({ 'sidecar-all': other }));
  assert.deepEqual(summarise(figure('sidecar-all'), { floor, ours }).ratio, ratio);
});

test("the controllers' routine doesn't count as a pod's requests, but their work for the pod does", () => {
  const controller = 'prod-accounts-system:serviceaccount:kubernetes-vault:kubernetes-vault';
  const count = (path: string, display_name: string, type = 'request') =>
    requestsForPods(`${JSON.stringify({ type, request: { path }, auth: { display_name } })}\n{"ty`)
      .length;
  assert.equal(count('auth/token/lookup-self', controller), 0);
  assert.equal(count('auth/token/lookup-self', 'prod-pods'), 1);
  assert.equal(count('auth/token/lookup-self', 'prod-pods', 'response'), 0);
  assert.equal(count('auth/prod-pods/role/shop/secret-id', controller), 1);
});

test('the closed pod is compared with the default pod', () => {
  assert.equal(valueIn([values], figure('closed-later')), 0.5);
});

test('one pod’s difference from the Injector is negative if ours is faster', () => {
  assert.equal(valueIn([values], figure('sidecar-one-injector')), -2);
});

test('a pod reserves the most that its containers request at one time', () => {
  const requesting = (cpu: string, memory: string) => ({
    name: 'any',
    resources: { requests: { cpu, memory } },
  });
  const [ours, agent] = [requesting('10m', '64Mi'), requesting('250m', '64Mi')];
  const sidecar = { ...ours, restartPolicy: 'Always' };
  const app = { name: 'app', resources: {} };
  const pods = [
    [[sidecar], [app], 10, 64],
    [[ours], [app], 10, 64],
    [[agent], [app, agent], 250, 64],
    [[sidecar, agent], [app], 260, 128],
    [[sidecar], [requesting('1', '1Gi')], 1_010, 1_088],
  ] as const;
  for (const [init, apps, millicores, mebibytes] of pods) {
    const spec = { initContainers: [...init], containers: [...apps] };
    assert.deepEqual(reservationOf(spec), { millicores, mebibytes });
  }
});

test('each round of single pods has every kind, and begins with the next one', () => {
  const rounds = roundsOf(0, SIZE).slice(0, SIZE.singles);
  for (const round of rounds)
    assert.deepEqual(round.map(({ kind }) => kind).toSorted(), ALL_KINDS.toSorted());
  assert.deepEqual(
    rounds.map(([first]) => first?.kind),
    ALL_KINDS,
  );
});

/**
 * Rollouts and healing together, on a workload that has one reason after another to stop a pod. Each history also runs
 * in a twin world without controllers, to measure what the replacements cost. The rules are in expiry/rules.ts,
 * expiry/stops.ts and expiry/recovery.ts.
 */
import { test } from 'node:test';
import { type History, LEASED, play, randomHistory, type Step } from './expiry/history.ts';
import { ON_DELETE, RECREATE } from './expiry/leased-workload.ts';
import { forEachSeed } from './seeds.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 40);
const SHARES = {
  long: { Deployment: 0.75, StatefulSet: 0.5, DaemonSet: 0.25 },
  short: { Deployment: 1.5, StatefulSet: 2.5, DaemonSet: 0.75 },
};

for (const length of ['long', 'short'] as const) {
  for (const [kind, share] of Object.entries(SHARES[length])) {
    test(`in a ${length} storm, a ${kind} loses no pod that it should keep, keeps none that it should replace, and recovers or has an alert`, () =>
      forEachSeed(Math.ceil(SEEDS * share), (seed) => play(randomHistory(kind, length, seed))));
  }
}

const LONE = { kind: 'StatefulSet', replicas: 1 };
const BAD_RESTORE = 'a restore, after which Vault cannot create users';
const OLD_RESTORE = 'a restore that takes a version back, after which Vault cannot create users';
const MISSING_IMAGE = 'an upgrade to a missing init image';

/** Histories that a few seeds are unlikely to draw. */
const KNOWN: Record<string, readonly [History['spec'], ...Step[]]> = {
  'recovers from a typo': [LONE, ['a wrong value', 300]],
  'recovers from a value with which it never becomes ready': [LONE, ['a wrong value', 60, 1]],
  'that was missed survives a failed probe while its replacement would crash': [
    { ...LONE, replicas: 2 },
    ['a wrong value', 100],
    ['all pods were missed', 60],
    ['all probes fail briefly', 60],
  ],
  'recovers from a pair of values that are written minutes apart': [
    LONE,
    ['a password, and minutes later its user', 130],
  ],
  'keeps serving while the init image is missing': [
    LONE,
    [MISSING_IMAGE, 10],
    ['a good value', 600],
  ],
  'outlives its lease rather than go while the init image is missing': [
    { ...LONE, ...LEASED },
    [MISSING_IMAGE, 4_000],
  ],
  'that was the first to try a missing init image recovers': [
    LONE,
    [MISSING_IMAGE, 10, 3],
    ['a good value', 600],
  ],
  'that was given a wrong address recovers': [
    LONE,
    ['an upgrade to a wrong address', 10],
    ['a good value', 600],
  ],
  'gets a good value despite its budget': [
    { ...LONE, ...LEASED },
    ['the budget changes', 0],
    ['a good value', 0],
  ],
  'survives a restore that changes its secret': [{ ...LONE, ...LEASED }, [OLD_RESTORE, 200]],
  'survives that restore half an interval later, when the checks come in another order': [
    { ...LONE, ...LEASED },
    ['a repair', 30],
    [OLD_RESTORE, 200],
  ],
  'survives a restore and a brief failure of its probe': [
    { ...LONE, ...LEASED },
    [BAD_RESTORE, 200],
    ['all probes fail briefly', 60],
  ],
  'that was missed never runs twice under Recreate': [
    { replicas: 1, ...RECREATE },
    ['all pods were missed', 0],
  ],
  'that was missed stays while the quota is exceeded': [
    { replicas: 1 },
    ['the quota is exceeded', 0],
    ['all pods were missed', 100],
  ],
  'that was missed gets no deferred release': [
    { ...LONE, ...ON_DELETE },
    ['a good release', 10],
    ['all pods were missed', 0],
  ],
};

for (const [title, [spec, ...steps]] of Object.entries(KNOWN)) {
  test(`with healing, a last pod ${title}`, () => play({ spec, heals: true, steps }));
  if (!title.includes('missed'))
    test(`without healing, a last pod ${title}`, () => play({ spec, heals: false, steps }));
}

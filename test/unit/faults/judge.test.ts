import assert from 'node:assert/strict';
import { test } from 'node:test';
import { figuresOf } from '../../faults/rig/figures.ts';
import { judge } from '../../faults/rig/judge.ts';
import type { Entry } from '../../faults/rig/record.ts';

const SECOND = 1_000;

/** A record in which `by` writes the Lease at this time: for itself, for another holder, or for none. */
function writes(by: string, at: number, holder: string | undefined = `${by}_1`): Entry {
  return { kind: 'lease', at, by, holder, isMarked: false };
}

function releases(by: string, at: number): Entry {
  return { kind: 'lease', at, by, holder: undefined, isMarked: false };
}

function takesByProbe(by: string, at: number): Entry {
  return { kind: 'lease', at, by, holder: `${by}_1`, isMarked: true };
}

/** The same as the leader of a Raft term. */
function leads(by: string, at: number, claim: string): Entry {
  return { kind: 'lease', at, by, holder: `${by}_1`, isMarked: false, claim };
}

function mints(by: string, ...times: number[]): Entry[] {
  return times.map((at) => ({ kind: 'mint', at, by }));
}

/** A pod that waits from `at` on, and is served 100 ms later. */
function serves(by: string, pod: string, at: number): Entry[] {
  return [
    { kind: 'waits', at, pod },
    ...mints(by, at + 10),
    { kind: 'push', at: at + 50, by, pod },
    { kind: 'answer', at: at + 90, by, pod, status: 200 },
    { kind: 'ends', at: at + 100, pod, code: 0 },
  ];
}

/** The leader a renews each second. After it has been silent for 5 s, b takes over and serves. */
const expiry = [
  writes('a', 0),
  writes('a', SECOND),
  ...serves('a', 'p1', 1_500),
  writes('b', 6_100),
  ...serves('b', 'p2', 6_200),
];

test('a correct record has no violation', () => {
  assert.deepEqual(judge(expiry), []);
  assert.deepEqual(judge([]), []);
});

/** The record without entries of one kind. */
function without(kind: Entry['kind'], record: readonly Entry[]): Entry[] {
  return record.filter((entry) => entry.kind !== kind);
}

const planted: readonly (readonly [what: string, record: readonly Entry[], found: RegExp])[] = [
  [
    'a pod that was never served',
    [...expiry, { kind: 'waits', at: 6_300, pod: 'p3' }],
    /p3 was never served/,
  ],
  [
    'missing mints in the record',
    without('mint', expiry),
    /2 pods were served, and 0 mints were seen/,
  ],
  [
    'a missing push in the record',
    [...expiry, ...mints('b', 6_900), { kind: 'ends', at: 7_000, pod: 'p3', code: 0 }],
    /p3 succeeded, but the record has no push to it/,
  ],
  [
    'an init container that failed',
    [...expiry, { kind: 'waits', at: 1, pod: 'p3' }, { kind: 'ends', at: 2, pod: 'p3', code: 1 }],
    /p3 ended with 1/,
  ],
  [
    'a pod that was served twice',
    [...expiry, { kind: 'answer', at: 6_400, by: 'b', pod: 'p2', status: 200 }],
    /p2 was served twice/,
  ],
  [
    'a push by the one that had served the pod',
    [...expiry, { kind: 'push', at: 6_400, by: 'b', pod: 'p2' }],
    /b pushed to p2 again, which it had served/,
  ],
  [
    'a push to a pod that another served when no leader changed',
    [...expiry, writes('b', 19_000), { kind: 'push', at: 20_000, by: 'b', pod: 'p1' }],
    /b pushed to p1, which a had served long before/,
  ],
  [
    'a mint by one that never held the Lease',
    [...expiry, ...mints('c', 6_300)],
    /c minted .* never/,
  ],
  [
    'a mint long after the last renewal',
    [writes('a', 0), ...mints('a', 5_100)],
    /a minted .* 5100 ms after it last wrote the Lease/,
  ],
  [
    'a takeover before the Lease has expired',
    [writes('a', 0), writes('b', 4_900)],
    /b took the Lease 4900 ms after its holder wrote it/,
  ],
  [
    'a second takeover by probe',
    [writes('a', 0), takesByProbe('b', 100), writes('b', 20_000), takesByProbe('c', 20_100)],
    /c took over by probe 20000 ms after another had/,
  ],
  [
    'a takeover before expiry of a Lease that was taken by probe',
    [writes('a', 0), takesByProbe('b', 100), takesByProbe('c', 200)],
    /c took the Lease 100 ms after its holder wrote it/,
  ],
  [
    'a mint after the hand-over',
    [writes('a', 0), releases('a', 500), ...mints('a', 1_600)],
    /a minted .* after it had released the Lease/,
  ],
  [
    'a mint long after another Raft leader had superseded it',
    [leads('a', 0, 'x/1/1'), leads('b', 900, 'x/1/2'), ...mints('a', 3_000)],
    /a minted .* after b had superseded it/,
  ],
  [
    'a takeover by a later epoch before the Lease has expired',
    [leads('a', 0, 'x/1/1'), leads('b', 900, 'x/2/2')],
    /b took the Lease 900 ms after its holder wrote it/,
  ],
  [
    'a push long after the hand-over',
    [writes('a', 0), releases('a', 500), { kind: 'push', at: 6_600, by: 'a', pod: 'p1' }],
    /a pushed .* 1100 ms after it had to stop/,
  ],
  [
    'a push long after the last renewal',
    [writes('a', 0), { kind: 'push', at: 5_100, by: 'a', pod: 'p1' }],
    /a pushed .* 1100 ms after it had to stop/,
  ],
  [
    'a push by one that never held the Lease',
    [{ kind: 'push', at: 5_100, by: 'a', pod: 'p1' }],
    /a pushed .* never held the Lease/,
  ],
  [
    'a mint beyond the deadline of a leader that was taken over by probe',
    [writes('a', 0), takesByProbe('b', 100), ...mints('b', 200), ...mints('a', 5_100)],
    /a minted .* 5100 ms after it last wrote the Lease/,
  ],
];

for (const [what, record, found] of planted) {
  test(`the checker finds ${what}`, () => {
    const violations = judge(record);
    assert.equal(violations.length, 1, violations.join('\n'));
    assert.match(violations[0] ?? '', found);
  });
}

test('a machine that is cut off from pods does not excuse its mints, nor those of others before it is back', () => {
  const cut = { kind: 'cut', at: 100, machine: 'a' } as const;
  const repaired = { kind: 'repaired', at: 10_100, machine: 'a' } as const;
  const elsewhere = { of: 'push' } as const;
  const late = mints('a', 10_200);
  const before = mints('a', 10_000);
  const records: Entry[][] = [
    [writes('a', 0), { ...cut, ...elsewhere }, { ...repaired, ...elsewhere }, ...late],
    [writes('a', 0), { ...cut, of: 'mint' }, ...before, { ...repaired, of: 'mint' }],
  ];
  assert.deepEqual(
    records.map((record) => judge(record).length),
    [1, 1],
  );
});

test('delayed mints may arrive while a slow repair is still under way', () => {
  const record: Entry[] = [
    writes('a', 0),
    { kind: 'cut', at: 100, machine: 'a', of: 'mint' },
    ...mints('a', 9_800),
    { kind: 'repaired', at: 10_100, machine: 'a', of: 'mint', tookMs: 500 },
  ];
  assert.deepEqual(judge(record), []);
});

test('an old delay excuses nothing', () => {
  const record: Entry[] = [
    writes('a', 0),
    { kind: 'cut', at: 100, machine: 'a', of: 'mint' },
    { kind: 'repaired', at: 10_100, machine: 'a', of: 'mint' },
    ...mints('a', 21_200),
  ];
  assert.equal(judge(record).length, 1);
});

test('silence counts only while a pod without a push waits', () => {
  const record: Entry[] = [
    writes('a', 0),
    ...serves('a', 'p1', 1_000),
    // No pod waits for 10 s. Then one does for 2 s, and another one starts to wait in the meantime.
    { kind: 'waits', at: 11_000, pod: 'p2' },
    { kind: 'waits', at: 12_500, pod: 'p3' },
    { kind: 'push', at: 13_000, by: 'a', pod: 'p2' },
    { kind: 'push', at: 13_100, by: 'a', pod: 'p3' },
  ];
  assert.deepEqual(figuresOf(record).silence, { ms: 2_000, from: 11_000 });
});

test('a pod that refused a push waits again', () => {
  const record: Entry[] = [
    { kind: 'waits', at: 0, pod: 'p1' },
    { kind: 'push', at: 100, by: 'a', pod: 'p1' },
    { kind: 'answer', at: 200, by: 'a', pod: 'p1', status: 503 },
    { kind: 'push', at: 900, by: 'a', pod: 'p1' },
  ];
  assert.deepEqual(figuresOf(record).silence, { ms: 700, from: 200 });
});

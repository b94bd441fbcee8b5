import assert from 'node:assert/strict';
import { test } from 'node:test';
import { followPods } from '../../../../src/shared/kube/follow-pods.ts';
import { versionTooLarge } from '../../../embedded/api-server/api-error.ts';
import { KINDS } from '../../../embedded/api-server/kinds.ts';
import type { Fault, FaultPlan } from '../../../embedded/faults.ts';
import {
  answer,
  DROP,
  HANG,
  inMemoryKube,
  refusal,
  throttled,
} from '../../../support/kube/in-memory-kube.ts';
import { aPod } from '../../../support/kube/pods.ts';

const WATCH = /watch=true/;
const LIST = /limit=/;
const NEXT_PAGE = /continue=/;
const SLOW: Fault = { kind: 'delay', ms: 1_000 };
const SYNC = 'sync-started p q r pending-listed a b c sync-finished';
const GROWING = [150, 300, 600, 1_200, 2_400, 3_750, 3_750];

const pod = (name: string) => aPod({ name, uid: name }).annotated('web');

/** Follows the running pods a, b, c and the pending pods p, q, r, in pages of two. */
async function following(...orders: Parameters<FaultPlan['order']>[0][]) {
  const kube = inMemoryKube();
  for (const name of 'abc') kube.putPod(pod(name).running());
  for (const name of 'pqr') kube.putPod(pod(name).pending());
  kube.putPod(pod('ended').succeeded());
  for (const order of orders) kube.faults.order(order);
  const events: string[] = [];
  const reports: string[] = [];
  const follower = followPods({
    ...kube,
    pageLimit: 2,
    sink(event) {
      if (event.kind === 'pod') events.push(event.facts.uid);
      else events.push(event.kind === 'gone' ? `-${event.uid}` : event.kind);
    },
    report(report) {
      if (report.kind === 'failing') reports.push(`${report.verb} ${report.error.kind}`);
      if (report.kind === 'synced') reports.push(`${report.pods} pods`);
      if (report.kind === 'recovered' || report.kind === 'relisting') reports.push(report.kind);
    },
  });
  await kube.advanceMs(0);
  /** The events since the last call, after `ms` more milliseconds. */
  const seen = async (ms = 0) => {
    await kube.advanceMs(ms);
    return events.splice(0).join(' ');
  };
  return { ...kube, seen, reports, follower };
}

test('S1 S3 pods that have not ended are listed in pages, pending ones first, and then watched', async () => {
  const { seen, putPod, requests, reports } = await following();
  assert.equal(await seen(), SYNC);
  for (let count = 0; count < 1_000; count += 1) {
    putPod(pod(`new-${count}`));
    assert.equal(await seen(200), `new-${count}`);
  }
  // Four pages, and two watches of 105 s.
  assert.deepEqual([requests.length, reports], [4 + 2, ['6 pods']]);
});

test('a pod that had failed before the list is told apart from one that fails now', async () => {
  const { seen, putPod } = await following({ url: LIST, fault: DROP, times: 1 });
  putPod(pod('old').failed());
  assert.match(await seen(2_000), / failed-earlier sync-finished$/);
  putPod(pod('p').failed());
  assert.equal(await seen(200), 'p');
});

test('a list never replaces a pod’s state from the watch', async () => {
  const { seen, putPod, server, requests } = await following({ url: NEXT_PAGE, fault: SLOW });
  putPod(pod('a').running().labelled({ changed: 'yes' }));
  server.delete({ kind: KINDS.pods, namespace: 'default', name: 'r' }, { gracePeriodSeconds: 0 });
  assert.match(await seen(2_000), /^sync-started p q a (r )?-r pending-listed b c sync-finished$/);
  const exact = requests.find(({ query }) => query?.['resourceVersionMatch'] === 'Exact');
  assert.equal(exact?.query?.['resourceVersion'], String(server.version()));
});

test('the pods of a broken page are reported only if there is a watch already', async () => {
  const fault = answer({ items: [pod('x').build()] });
  assert.equal(await (await following({ fault })).seen(), 'sync-started');
  assert.equal(await (await following({ fault, url: NEXT_PAGE })).seen(), 'sync-started p q x');
});

for (const [how, pauseMs] of [
  ['closed', 0],
  ['broken', 150],
] as const) {
  test(`S2 a watch that has lasted and is ${how} is resumed from its bookmark after ${pauseMs} ms`, async () => {
    const { seen, server, putPod, pauses } = await following({ url: WATCH, fault: DROP, times: 2 });
    putPod(aPod({ namespace: 'kube-system' }));
    await seen(450 + 60_000);
    server.expireHistory();
    server.endWatches(how);
    putPod(pod('new'));
    assert.equal(await seen(pauseMs), 'new');
    assert.deepEqual(pauses('watch pods'), [150, 300, 60_000 + pauseMs]);
  });
}

const BOOKMARK = { type: 'BOOKMARK', object: { metadata: { resourceVersion: '9' } } };
const ADDED = { type: 'ADDED', object: pod('a').atVersion(9).build() };
const CIRCLE = { metadata: { resourceVersion: '9', continue: 'again' }, items: [] };

const PAUSES: readonly (readonly ['list' | 'watch', string, Fault, number[]])[] = [
  ['list', 'fails', DROP, GROWING],
  ['list', 'is forbidden', refusal(403), [1_500, 3_000, 6_000, 12_000, 22_500, 22_500]],
  ['list', 'is throttled', throttled(20), [20_150, 20_300]],
  ['list', 'leads to itself', answer(CIRCLE), [0, ...GROWING]],
  ['watch', 'fails', refusal(500), GROWING],
  ['watch', 'is throttled', throttled(5), [5_150, 5_300]],
  ['watch', 'ends at once', answer(), GROWING],
  ['watch', 'ends after a bookmark', answer(BOOKMARK), GROWING],
  ['watch', 'ends after a pod', answer(ADDED), [150, 150, 150]],
  ['watch', 'has expired', refusal(410), [0, ...GROWING]],
  ['watch', 'is silent', HANG, [135_150]],
];

for (const [verb, title, fault, expected] of PAUSES) {
  test(`S2 S7 the pauses when each ${verb} ${title}`, async () => {
    const { advanceMs, pauses } = await following({ url: verb === 'list' ? LIST : WATCH, fault });
    await advanceMs(expected.reduce((sum, ms) => sum + ms));
    assert.deepEqual(pauses(`${verb} pods`), expected);
  });
}

test('S7 a list continues at the page that failed, and a refusal after an outage is retried soon', async () => {
  const { seen, pauses, reports } = await following(
    { url: NEXT_PAGE, fault: DROP, times: GROWING.length },
    { url: NEXT_PAGE, fault: refusal(403), times: 2 },
    { url: NEXT_PAGE, fault: DROP, after: 1, times: 1 },
  );
  assert.equal(await seen(60_000), SYNC);
  assert.deepEqual(pauses('list pods').filter(Boolean), [...GROWING, 1_500, 3_000, 150]);
  assert.deepEqual(reports.slice(0, 3), ['list unreachable', 'list forbidden', 'recovered']);
});

test('S7 a watch has recovered when it gets an event or lasts, not when it is accepted', async () => {
  for (const hasEvent of [true, false]) {
    const { advanceMs, putPod, reports } = await following({
      url: WATCH,
      fault: answer(),
      times: 2,
    });
    await advanceMs(450 + 4_999);
    assert.deepEqual(reports.toSorted(), ['6 pods', 'watch unreachable']);
    if (hasEvent) putPod(pod('new'));
    await advanceMs(hasEvent ? 0 : 1);
    assert.deepEqual(reports.slice(2), ['recovered']);
  }
});

for (const code of [410, 400]) {
  test(`S2 after a ${code} for the version of a watch or a list, all pods are listed again at once`, async () => {
    for (const url of [WATCH, /Exact/]) {
      const { seen, server } = await following({ url, fault: refusal(code), times: 1 });
      assert.ok((await seen()).endsWith(` ${SYNC}`));
      assert.deepEqual([await seen(60_000), server.watchCount()], ['', 1]);
      server.endWatches('expired');
      assert.equal(await seen(), SYNC);
    }
  });
}

test('a new sync aborts the list that is under way', async () => {
  const { seen, server } = await following({ url: NEXT_PAGE, fault: SLOW, times: 1 });
  server.endWatches('expired');
  assert.equal(await seen(2_000), `sync-started p q ${SYNC}`);
});

test('S2 an expired continue token restarts only its list, after growing pauses', async () => {
  const { seen, pauses } = await following({ url: NEXT_PAGE, fault: refusal(410), times: 3 });
  assert.equal(await seen(5_000), SYNC.replace('p q', 'p q p q p q p q'));
  assert.deepEqual(pauses('list pods').filter(Boolean), [150, 300, 450]);
});

test('S2 a silent watch is resumed, and after a third one all pods are listed again', async () => {
  const { seen, server, pauses } = await following({ url: WATCH, fault: HANG, after: 1, times: 3 });
  await seen(60_000);
  server.endWatches('closed');
  assert.equal(await seen(405_450), SYNC);
  assert.deepEqual(pauses('watch pods'), [60_000, 135_150, 135_150, 135_000]);
});

test('S2 bookmarks may be missing for two whole watches; after a third, all pods are listed again', async () => {
  const { seen, server, reports, requests } = await following();
  await seen(60_000);
  // From now on, the server ends each watch as usual, but has sent nothing on it.
  const watch = server.watch.bind(server);
  server.watch = (kind, query, watcher) =>
    watch(kind, { ...query, allowWatchBookmarks: false }, watcher);
  server.endWatches('closed');
  assert.equal(await seen(3 * 105_000 - 1), '');
  assert.deepEqual(reports, ['6 pods']);
  assert.equal(await seen(1), SYNC);
  assert.equal(requests.filter(({ name }) => name === 'watch pods').length, 5);
});

test('S7 a watch that a load balancer cuts after 50 s is a failure only if the next one fails', async () => {
  const { seen, server, reports, faults } = await following();
  for (let cuts = 0; cuts < 3; cuts += 1) {
    await seen(50_000);
    server.endWatches('broken');
  }
  await seen(50_000);
  assert.deepEqual(reports, ['6 pods']);
  faults.order({ url: WATCH, fault: DROP });
  server.endWatches('broken');
  await seen(150);
  assert.deepEqual(reports, ['6 pods', 'watch unreachable']);
});

for (const [what, url] of [
  ['list', /resourceVersionMatch=Exact/],
  ['watch', WATCH],
] as const) {
  test(`S2 a ${what} at a version from the server's future is not repeated: all pods are listed again`, async () => {
    const fault = refusal(504, versionTooLarge(99, 9).status);
    const { seen, reports } = await following({ url, fault, times: 1 });
    assert.ok((await seen(5_000)).endsWith(SYNC));
    assert.deepEqual(reports.slice(-2), ['relisting', '6 pods']);
  });
}

test('after its disposal nothing is reported, and no watch or timer is left', async () => {
  for (const fault of [SLOW, DROP]) {
    const { seen, putPod, follower, server, clock } = await following({ url: NEXT_PAGE, fault });
    putPod(pod('late'));
    follower[Symbol.dispose]();
    assert.equal(await seen(), 'sync-started p q');
    assert.deepEqual([server.watchCount(), clock.nextWake()], [0, undefined]);
  }
});
